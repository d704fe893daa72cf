package manifest

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

func parse(t *testing.T, text string) map[string]any {
	var data map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&data); err != nil {
		t.Fatal(err)
	}
	return data
}

func TestValuesSurviveARoundTrip(t *testing.T) {
	data := parse(t, `{"a": [1, 0.1, -9007199254740993, "é", true, null, {}], "b": {"c": []}}`)

	got, err := Decode(types.DynamicValue(Encode(data, nil)))

	if err != nil || !reflect.DeepEqual(got, data) {
		t.Errorf("got %v and %v, want %v", got, err, data)
	}
}

func TestANestedUnknownValueIsReported(t *testing.T) {
	list := types.ListValueMust(types.StringType, []attr.Value{types.StringUnknown()})

	_, err := Decode(types.MapValueMust(list.Type(t.Context()), map[string]attr.Value{"a": list}))

	if !errors.Is(err, ErrUnknown) {
		t.Errorf("got %v", err)
	}
}

func TestAChangedMapStaysAMap(t *testing.T) {
	mapOf := func(text string) attr.Value {
		return types.MapValueMust(types.StringType, map[string]attr.Value{"a": types.StringValue(text)})
	}

	if got := Encode(parse(t, `{"a": "new"}`), mapOf("old")); !got.Equal(mapOf("new")) {
		t.Errorf("got %v", got)
	}
}
