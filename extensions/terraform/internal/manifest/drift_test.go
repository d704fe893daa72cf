package manifest

import (
	"reflect"
	"testing"
)

func TestOverlayTakesOnlyTheChangedPaths(t *testing.T) {
	for _, test := range []struct{ name, written, stored, changed, want string }{
		{"spelling", `{"a": "60s", "b": 1}`, `{"a": "1m", "b": 2}`, "b", `{"a": "60s", "b": 2}`},
		{"nested", `{"r": {"a": "60s", "b": 1}}`, `{"r": {"a": "1m", "b": 2}}`, "r.b", `{"r": {"a": "60s", "b": 2}}`},
		{"added", `{}`, `{"env": {"A": "1"}}`, "env.A", `{"env": {"A": "1"}}`},
		{"reset to the default", `{"replicas": 3}`, `{}`, "replicas", `{}`},
		{"list", `{"ports": [80]}`, `{"ports": [{"target": 81}]}`, "ports[0].target", `{"ports": [{"target": 81}]}`},
		{"quoted key", `{"l": {"a.b": 1, "a": 1}}`, `{"l": {"a.b": 2, "a": "1"}}`, "l['a.b']", `{"l": {"a.b": 2, "a": 1}}`},
		{"common prefix", `{"env": 1, "env_x": 1}`, `{"env": 2, "env_x": 2}`, "env_x", `{"env": 1, "env_x": 2}`},
		{"whole object", `{"spec": {"a": 1}}`, `{"spec": {"a": 2}}`, "spec", `{"spec": {"a": 2}}`},
	} {
		written := parse(t, test.written)

		got := Overlay(written, parse(t, test.stored), []string{test.changed})

		if !reflect.DeepEqual(got, parse(t, test.want)) || !reflect.DeepEqual(written, parse(t, test.written)) {
			t.Errorf("%s: got %v, want %s, and the written manifest is now %v", test.name, got, test.want, written)
		}
	}
}

func TestWithKeysCopiesValuesAndAbsence(t *testing.T) {
	got := WithKeys(parse(t, `{"a": 1, "b": 1, "c": 1}`), parse(t, `{"a": 2, "c": 2}`), []string{"a", "b"})

	if want := parse(t, `{"a": 2, "c": 1}`); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
