package manifest

import "testing"

func TestRedactReplacesValuesAndKeepsTheRest(t *testing.T) {
	leaves := Leaves(parse(t, `{"replicas": -1, "user": "x\nswordfish", "env": {"A": "a", "B": "long"}}`))
	for _, test := range []struct{ path, message, want string }{
		{"web.replicas", "web.replicas: -1 is not a count", "web.replicas: (value of replicas) is not a count"},
		{"web.user", `web.user: 'x\nSword... is bad`, `web.user: (value of user) is bad`},
		{"web.user", `web.user: the cluster's 'x\n!?', not 'root'`, `web.user: the cluster's (value of user), not 'root'`},
		{"web.user", `web.user: no swordfish`, `web.user: no (value of user)`},
		{"", "a long, or longer", "a (value of env.B), or longer"},
	} {
		if got := Redact(test.message, test.path, leaves); got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
