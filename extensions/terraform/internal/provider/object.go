package provider

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

var envPath = regexp.MustCompile(`(^|\.)env[.[]`)

// object holds the arguments and attributes of a resource as plain values.
type object struct {
	kind       kind
	name       string
	customKind string
	// manifest is nil while yaml has not been parsed.
	manifest   map[string]any
	yaml       *string
	ignore     []string
	takeOver   bool
	wait       bool
	deleteData bool
	// value holds a secret's value under its key in the API. Only the configuration has it.
	value        map[string]any
	valueVersion types.Int64
	// These are set only in the state. The version is 0 during an import, and a state of release 0.3.0
	// has no time of creation.
	createdAt string
	owner     string
	version   int64
}

// attributes is a configuration, a plan or a state.
type attributes interface {
	GetAttribute(ctx context.Context, path path.Path, target any) diag.Diagnostics
}

// load reads a configuration or a state. If an argument that the cluster needs is unknown, it returns
// manifest.ErrUnknown with the other arguments.
func (r *objectResource) load(ctx context.Context, source attributes) (object, error) {
	var (
		name, customKind, owner, createdAt types.String
		yaml, value, valueBase64           types.String
		takeOver, wait, deleteData         types.Bool
		version, valueVersion              types.Int64
		written                            types.Dynamic
		ignore                             types.Set
		problems                           diag.Diagnostics
	)
	get := func(exists bool, name string, target any) {
		if exists {
			problems.Append(source.GetAttribute(ctx, path.Root(name), target)...)
		}
	}
	get(true, "name", &name)
	get(true, "manifest", &written)
	get(true, "manifest_yaml", &yaml)
	get(true, "created_at", &createdAt)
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
		createdAt: createdAt.ValueString(), yaml: yaml.ValueStringPointer(),
	}
	isUnknown := name.IsUnknown() || customKind.IsUnknown() || ignore.IsUnknown() || takeOver.IsUnknown() ||
		yaml.IsUnknown() || value.IsUnknown() || valueBase64.IsUnknown() || valueVersion.IsUnknown()
	for _, key := range ignore.Elements() {
		isUnknown = isUnknown || key.IsUnknown()
		found.ignore = append(found.ignore, key.(types.String).ValueString())
	}
	for key, given := range map[string]types.String{"value": value, "value_base64": valueBase64} {
		if !given.IsNull() {
			found.value[key] = given.ValueString()
		}
	}
	if found.yaml == nil {
		var err error
		if found.manifest, err = manifest.Decode(written); err != nil {
			return found, fmt.Errorf("manifest: %w", err)
		}
	} else if isUnknown = isUnknown || written.IsUnknown(); !isUnknown && !written.IsNull() {
		return found, errors.New("set only one of manifest and manifest_yaml")
	}
	if isUnknown {
		return found, manifest.ErrUnknown
	}
	return found, nil
}

// parse has the cluster convert the YAML text, if there is one, to the manifest.
func (o *object) parse(ctx context.Context, c *cluster) (err error) {
	if o.manifest == nil {
		o.manifest, err = c.ParseYAML(ctx, o.kind.collection, *o.yaml, o.name, o.customKind)
	}
	return err
}

// isSameAs reports whether the cluster's object is the one in the state, and not a later one with its name.
//
// Without a time of creation, the owner is the only evidence. An object never loses its owner, and
// delete_data gets into the state only by an apply, which records one.
func (o object) isSameAs(found api.Metadata) bool {
	if o.createdAt != "" && found.CreatedAt != "" && o.createdAt != found.CreatedAt {
		return false
	}
	return found.Owner != "" || o.owner == "" && !o.deleteData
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

// body returns the manifest as the API takes it. A PUT resets omitted keys, so it needs no null for that.
func (o object) body() map[string]any {
	body := map[string]any{}
	maps.Copy(body, o.manifest)
	maps.DeleteFunc(body, func(_ string, value any) bool { return value == nil })
	maps.Copy(body, o.value)
	return body
}

func (o object) put(ctx context.Context, c *cluster, body map[string]any, options api.WriteOptions) (api.Applied, error) {
	return c.put(ctx, o.kind, o.path(), body, options)
}

// put writes a manifest with its nulls, because only the cluster knows where null is a value. Where it
// cannot parse one, the null has Terraform's meaning, and the key is omitted. A custom resource has no such place.
func (c *cluster) put(
	ctx context.Context, kind kind, path string, body map[string]any, options api.WriteOptions,
) (api.Applied, error) {
	for {
		applied, err := c.Put(ctx, path, body, options)
		if kind.isCustom || !api.IsUnparsable(err) {
			return applied, err
		}
		shorter := manifest.WithoutNulls(body, api.PathOf(err))
		if reflect.DeepEqual(shorter, body) {
			return applied, err
		}
		body = shorter
	}
}

// explain returns the text of an error without the values of this object and of its earlier states.
func (o object) explain(err error, earlier ...object) string {
	text, path := err.Error(), api.PathOf(err)
	if o.manifest == nil && o.yaml != nil && api.IsInvalid(err) {
		return manifest.RedactText(text, path, *o.yaml)
	}
	for _, each := range append([]object{o}, earlier...) {
		leaves := manifest.Leaves(each.body())
		maps.DeleteFunc(leaves, func(_ string, value any) bool { return value == o.name || value == o.customKind })
		text = manifest.Redact(text, path, leaves)
	}
	if api.IsAlreadyExists(err) {
		text += "\n\n" + o.importHint()
	}
	return text
}

// report joins lines of the cluster, such as a plan, without the values of environment variables.
func (o object) report(lines []string, separator string) string {
	leaves := manifest.Leaves(o.manifest)
	maps.DeleteFunc(leaves, func(path string, value any) bool { return !envPath.MatchString(path) || value == o.name })
	return manifest.Redact(strings.Join(lines, separator), "", leaves)
}

func (o object) importHint() string {
	return fmt.Sprintf("To manage the existing %s, import it with the ID %q.", o.kind.noun(), o.id())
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
