package provider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

// object holds the arguments and attributes of a resource as plain values.
type object struct {
	kind       kind
	name       string
	customKind string
	manifest   map[string]any
	ignore     []string
	takeOver   bool
	wait       bool
	deleteData bool
	// value holds a secret's value under its key in the API. Only the configuration has it.
	value        map[string]any
	valueVersion types.Int64
	// owner and version are set only in the state. The version is 0 during an import.
	owner   string
	version int64
}

// attributes is a configuration, a plan or a state.
type attributes interface {
	GetAttribute(ctx context.Context, path path.Path, target any) diag.Diagnostics
}

// load reads a configuration or a state. If an argument that the cluster needs is unknown, it returns
// manifest.ErrUnknown with the other arguments.
func (r *objectResource) load(ctx context.Context, source attributes) (object, error) {
	var (
		name, customKind, owner, value, valueBase64 types.String
		takeOver, wait, deleteData                  types.Bool
		version, valueVersion                       types.Int64
		written                                     types.Dynamic
		ignore                                      types.Set
		problems                                    diag.Diagnostics
	)
	get := func(exists bool, name string, target any) {
		if exists {
			problems.Append(source.GetAttribute(ctx, path.Root(name), target)...)
		}
	}
	get(true, "name", &name)
	get(true, "manifest", &written)
	get(true, "ignore", &ignore)
	get(true, "take_over", &takeOver)
	get(true, "owner", &owner)
	get(true, "version", &version)
	get(r.kind.wait != nil, "wait", &wait)
	get(r.kind.isCustom, "kind", &customKind)
	get(r.kind.hasValue, "value_wo", &value)
	get(r.kind.hasValue, "value_base64_wo", &valueBase64)
	get(r.kind.hasValue, "value_wo_version", &valueVersion)
	get(r.kind.hasData, "delete_data", &deleteData)
	if problems.HasError() {
		return object{}, errors.New(problems.Errors()[0].Detail())
	}
	found := object{
		kind: r.kind, name: name.ValueString(), customKind: customKind.ValueString(),
		takeOver: takeOver.ValueBool(), wait: wait.IsNull() || wait.ValueBool(), deleteData: deleteData.ValueBool(),
		value: map[string]any{}, valueVersion: valueVersion, owner: owner.ValueString(), version: version.ValueInt64(),
	}
	isUnknown := name.IsUnknown() || customKind.IsUnknown() || ignore.IsUnknown() || takeOver.IsUnknown() ||
		value.IsUnknown() || valueBase64.IsUnknown() || valueVersion.IsUnknown()
	for _, key := range ignore.Elements() {
		isUnknown = isUnknown || key.IsUnknown()
		found.ignore = append(found.ignore, key.(types.String).ValueString())
	}
	for key, given := range map[string]types.String{"value": value, "value_base64": valueBase64} {
		if !given.IsNull() {
			found.value[key] = given.ValueString()
		}
	}
	var err error
	if found.manifest, err = manifest.Decode(written); err != nil {
		return found, fmt.Errorf("manifest: %w", err)
	}
	if isUnknown {
		return found, manifest.ErrUnknown
	}
	return found, nil
}

// validate checks what the cluster cannot. It leaves the manifest's fields to the cluster.
func (o object) validate() error {
	isName := func(name string) bool { return strings.Trim(name, ".") != "" && !strings.Contains(name, "/") }
	if !isName(o.name) {
		return fmt.Errorf("name: %q is not a valid name", o.name)
	}
	if o.kind.isCustom && !isName(o.customKind) {
		return fmt.Errorf("kind: %q is not a valid name", o.customKind)
	}
	for _, key := range o.ignore {
		if key == "" || strings.ContainsAny(key, ".[") {
			return fmt.Errorf("ignore: %q is not a top-level key of the manifest, such as replicas", key)
		}
	}
	if o.kind.hasValue && (o.manifest["value"] != nil || o.manifest["value_base64"] != nil) {
		return errors.New("manifest: the state would contain the secret's value; use value_wo or value_base64_wo")
	}
	if len(o.value) > 1 {
		return errors.New("set only one of value_wo and value_base64_wo")
	}
	return nil
}

// checkIgnore finds misspelled keys, given a manifest that has all fields. Only a global service's
// lacks one.
func (o object) checkIgnore(complete map[string]any) error {
	for _, key := range o.ignore {
		if _, ok := complete[key]; !ok && key != "replicas" && !slices.Contains(o.kind.valueKeys, key) {
			return fmt.Errorf("ignore: %q is not a field of %s", key, o)
		}
	}
	return nil
}

func (o object) id() string { return strings.Join(o.segments(), "/") }

func (o object) path() string { return api.Path(o.kind.collection) + api.Path(o.segments()...) }

func (o object) String() string { return o.kind.noun() + " " + o.id() }

func (o object) segments() []string {
	if o.kind.isCustom {
		return []string{o.customKind, o.name}
	}
	return []string{o.name}
}

// body returns the manifest as the API takes it.
func (o object) body() map[string]any {
	body := manifest.WithoutNulls(o.manifest, o.kind.verbatim...)
	for key, value := range o.value {
		body[key] = value
	}
	return body
}

// ignored returns the keys of the manifest that keep the cluster's value.
func (o object) ignored() []string {
	if slices.ContainsFunc(o.kind.valueKeys, func(key string) bool { return slices.Contains(o.ignore, key) }) {
		return slices.Concat(o.ignore, o.kind.valueKeys)
	}
	return o.ignore
}

// updateBody returns the body that updates the existing object.
func (o object) updateBody(ctx context.Context, c *cluster, prior object) (map[string]any, error) {
	if !o.valueVersion.IsNull() && o.valueVersion.Equal(prior.valueVersion) {
		o.value = nil
	}
	if len(o.ignore) == 0 {
		return o.body(), nil
	}
	stored, err := c.Manifest(ctx, o.path())
	return manifest.WithKeys(o.body(), stored, o.ignored()), err
}
