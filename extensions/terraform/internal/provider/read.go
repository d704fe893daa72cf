package provider

import (
	"context"
	"reflect"
	"slices"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

// These flags in the private state tell the next plan what the attributes cannot.
const (
	// flagDiffers means that applying the manifest would change the object. That includes changes
	// that no manifest shows, such as the version of a secret that the service follows.
	flagDiffers = "differs"
	// flagNotReady means that the last apply failed while waiting, and the object is still not ready.
	flagNotReady = "not_ready"
)

type privateState interface {
	GetKey(ctx context.Context, key string) ([]byte, diag.Diagnostics)
	SetKey(ctx context.Context, key string, value []byte) diag.Diagnostics
}

// observation is an object as the cluster has it.
type observation struct {
	api.Metadata
	// manifest is the written manifest, with the cluster's values where they differ.
	manifest map[string]any
	differs  bool
}

func (r *objectResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	if r.cluster == nil {
		return
	}
	prior, err := r.load(ctx, req.State)
	var seen observation
	if err == nil {
		seen, err = r.observe(ctx, prior)
	}
	if api.IsNotFound(err) {
		resp.State.RemoveResource(ctx)
		return
	}
	if err == nil && hasFlag(ctx, req.Private, flagNotReady) {
		var isReady bool
		isReady, err = r.kind.isReady(ctx, r.cluster, prior)
		resp.Diagnostics.Append(setFlag(ctx, resp.Private, flagNotReady, !isReady)...)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot read "+prior.String(), err.Error())
		return
	}
	resp.Diagnostics.Append(seen.save(ctx, prior, &resp.State)...)
	resp.Diagnostics.Append(setFlag(ctx, resp.Private, flagDiffers, seen.differs)...)
}

// observe compares the written manifest with the cluster. A dry run does that, because only the
// cluster knows which spellings of a value are equal.
func (r *objectResource) observe(ctx context.Context, written object) (observation, error) {
	metadata, err := r.cluster.Metadata(ctx, written.path())
	if err != nil {
		return observation{}, err
	}
	seen := observation{Metadata: metadata, manifest: written.manifest}
	isComparable := written.version != 0
	var applied api.Applied
	if isComparable {
		body, err := written.updateBody(ctx, r.cluster, written)
		if err != nil {
			return seen, err
		}
		applied, err = r.cluster.Put(ctx, written.path(), body, api.WriteOptions{DryRun: true})
		if err == nil && !applied.Changed || err != nil && !api.IsRejection(err) {
			return seen, err
		}
		// A manifest that the cluster no longer accepts must not block the plan that fixes it.
		isComparable = err == nil
	}
	stored, err := r.cluster.Manifest(ctx, written.path())
	if err != nil {
		return seen, err
	}
	seen.differs = true
	if isComparable {
		changed := applied.Paths()
		if slices.Contains(changed, "value") {
			changed = append(changed, r.kind.valueKeys...)
		}
		stored = manifest.Overlay(written.manifest, stored, changed)
	}
	seen.manifest = manifest.WithKeys(stored, written.manifest, append([]string{"name", "kind"}, written.ignored()...))
	return seen, nil
}

// save writes the observation to a state that holds the written manifest.
func (o observation) save(ctx context.Context, written object, state *tfsdk.State) diag.Diagnostics {
	var problems diag.Diagnostics
	set := func(name string, value any) { problems.Append(state.SetAttribute(ctx, path.Root(name), value)...) }
	set("id", written.id())
	set("owner", o.Owner)
	set("version", o.Version)
	if written.kind.isCustom {
		set("status", types.DynamicValue(manifest.Encode(o.Status, nil)))
	}
	if !reflect.DeepEqual(o.manifest, written.manifest) {
		var prior types.Dynamic
		problems.Append(state.GetAttribute(ctx, path.Root("manifest"), &prior)...)
		set("manifest", types.DynamicValue(manifest.Encode(o.manifest, prior)))
	}
	return problems
}

func hasFlag(ctx context.Context, private privateState, flag string) bool {
	value, _ := private.GetKey(ctx, flag)
	return len(value) > 0
}

func setFlag(ctx context.Context, private privateState, flag string, isSet bool) diag.Diagnostics {
	if isSet {
		return private.SetKey(ctx, flag, []byte("true"))
	}
	return private.SetKey(ctx, flag, nil)
}
