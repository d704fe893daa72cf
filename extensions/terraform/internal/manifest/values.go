// Package manifest converts manifests between Terraform's values and JSON, and computes drift.
// It does no I/O.
package manifest

import (
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"reflect"

	"github.com/hashicorp/terraform-plugin-framework/attr"
	"github.com/hashicorp/terraform-plugin-framework/types"
)

// ErrUnknown means that a value is known only after other resources have been applied.
var ErrUnknown = errors.New("a value is not known yet")

// numberPrecision is the precision in bits with which Terraform parses numbers.
const numberPrecision = 512

// Decode returns the manifest as JSON data. A null value is an empty manifest.
func Decode(value attr.Value) (map[string]any, error) {
	data, err := decode(value)
	if err != nil {
		return nil, err
	}
	if data == nil {
		return map[string]any{}, nil
	}
	object, ok := data.(map[string]any)
	if !ok {
		return nil, errors.New("must be an object; for YAML, use manifest_yaml")
	}
	return object, nil
}

func decode(value attr.Value) (any, error) {
	if value.IsUnknown() {
		return nil, ErrUnknown
	}
	if value.IsNull() {
		return nil, nil
	}
	switch value := value.(type) {
	case types.Dynamic:
		return decode(value.UnderlyingValue())
	case types.String:
		return value.ValueString(), nil
	case types.Bool:
		return value.ValueBool(), nil
	case types.Number:
		return json.Number(value.ValueBigFloat().Text('f', -1)), nil
	case types.Object:
		return decodeEntries(value.Attributes())
	case types.Map:
		return decodeEntries(value.Elements())
	case interface{ Elements() []attr.Value }:
		items := make([]any, len(value.Elements()))
		for index, element := range value.Elements() {
			var err error
			if items[index], err = decode(element); err != nil {
				return nil, err
			}
		}
		return items, nil
	}
	return nil, errors.New("contains a value that has no JSON form")
}

func decodeEntries(entries map[string]attr.Value) (map[string]any, error) {
	object := make(map[string]any, len(entries))
	for key, entry := range entries {
		var err error
		if object[key], err = decode(entry); err != nil {
			return nil, err
		}
	}
	return object, nil
}

// Encode returns JSON data as a Terraform value. Where the data equals the prior value, which may
// be nil, it returns the prior value: Terraform would show a map that became an object as a change.
func Encode(data any, prior attr.Value) attr.Value {
	if dynamic, ok := prior.(types.Dynamic); ok {
		prior = dynamic.UnderlyingValue()
	}
	if prior != nil {
		if before, err := decode(prior); err == nil && reflect.DeepEqual(before, data) {
			return prior
		}
	}
	switch data := data.(type) {
	case string:
		return types.StringValue(data)
	case bool:
		return types.BoolValue(data)
	case json.Number:
		number, _, _ := big.ParseFloat(data.String(), 10, numberPrecision, big.ToNearestEven)
		return types.NumberValue(number)
	case []any:
		kinds, values := make([]attr.Type, len(data)), make([]attr.Value, len(data))
		for index, item := range data {
			values[index] = Encode(item, nil)
			kinds[index] = values[index].Type(context.Background())
		}
		return types.TupleValueMust(kinds, values)
	case map[string]any:
		return encodeEntries(data, prior)
	}
	return types.StringNull()
}

func encodeEntries(data map[string]any, prior attr.Value) attr.Value {
	var before map[string]attr.Value
	priorMap, wasMap := prior.(types.Map)
	if object, ok := prior.(types.Object); ok {
		before = object.Attributes()
	} else if wasMap {
		before = priorMap.Elements()
	}
	kinds, values := map[string]attr.Type{}, map[string]attr.Value{}
	for key, entry := range data {
		values[key] = Encode(entry, before[key])
		kinds[key] = values[key].Type(context.Background())
	}
	if wasMap {
		if value, problems := types.MapValue(priorMap.ElementType(context.Background()), values); !problems.HasError() {
			return value
		}
	}
	return types.ObjectValueMust(kinds, values)
}
