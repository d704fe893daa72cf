package provider

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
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

// errSuperseded means that the object in the state is gone, and another one has its name.
var errSuperseded = errors.New("it was removed, and another object now has its name: plan again")

// observation is an object as the cluster has it.
type observation struct {
	api.Metadata
	// manifest is the written manifest, with the cluster's values where they differ.
	manifest map[string]any
	differs  bool
	// digests holds the digests that the written tags have now, by image.
	digests map[string]string
}

// lastApplied is an object in the state before the refresh.
type lastApplied struct {
	object
	// hasDrift means that an earlier refresh has replaced the applied manifest.
	hasDrift bool
}

// isEdited reports whether the user has added or changed the object since the last apply.
func (c *cluster) isEdited(config object) bool {
	found, _ := c.refreshed.Load(config.path())
	last, isKnown := found.(lastApplied)
	isSame := reflect.DeepEqual(last.yaml, config.yaml) && (config.yaml != nil || reflect.DeepEqual(last.manifest, config.manifest))
	return !isKnown || !isSame && !last.hasDrift
}

func (r *objectResource) Read(ctx context.Context, req resource.ReadRequest, resp *resource.ReadResponse) {
	if r.cluster == nil {
		return
	}
	prior, err := r.load(ctx, req.State)
	var seen observation
	if err == nil {
		r.cluster.refreshed.Store(prior.path(), lastApplied{prior, getPrivate[bool](ctx, req.Private, keyDiffers)})
		seen, err = r.observe(ctx, &prior)
	}
	if errors.Is(err, errSuperseded) {
		r.cluster.superseded.Store(prior.path(), true)
	}
	if isGone(err) {
		resp.State.RemoveResource(ctx)
		return
	}
	if err == nil && getPrivate[bool](ctx, req.Private, keyNotReady) {
		var isReady bool
		isReady, err = r.kind.isReady(ctx, r.cluster, prior)
		resp.Diagnostics.Append(setPrivate(ctx, resp.Private, keyNotReady, !isReady)...)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot read "+prior.String(), prior.explain(err))
		return
	}
	resp.Diagnostics.Append(seen.save(ctx, prior, &resp.State, resp.Private)...)
}

// metadata reads the version and owner of the object in the state, and never those of another one.
func (o object) metadata(ctx context.Context, c *cluster) (api.Metadata, error) {
	found, err := c.Metadata(ctx, o.path())
	if err == nil && !o.isSameAs(found) {
		return api.Metadata{}, errSuperseded
	}
	return found, err
}

func isGone(err error) bool { return api.IsNotFound(err) || errors.Is(err, errSuperseded) }

// observe compares the written manifest with the cluster. A dry run does that, because only the
// cluster knows which spellings of a value are equal.
func (r *objectResource) observe(ctx context.Context, written *object) (observation, error) {
	metadata, err := written.metadata(ctx, r.cluster)
	if err != nil {
		return observation{}, err
	}
	if err := written.parse(ctx, r.cluster); err != nil && !api.IsRejection(err) {
		return observation{}, err
	}
	seen := observation{Metadata: metadata, manifest: written.manifest}
	isComparable := written.version != 0 && written.manifest != nil
	var applied api.Applied
	if isComparable {
		body, err := written.updateBody(ctx, r.cluster, *written)
		if err != nil {
			return seen, err
		}
		applied, err = written.put(ctx, r.cluster, body, api.WriteOptions{DryRun: true})
		_, seen.digests = resolved(body, applied)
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

func (o observation) checksum() string {
	data, _ := json.Marshal(o.manifest)
	return fmt.Sprintf("%x", sha256.Sum256(data))
}

// save writes the observation to a state that holds the written manifest.
func (o observation) save(ctx context.Context, written object, state *tfsdk.State, private privateState) diag.Diagnostics {
	var problems diag.Diagnostics
	set := func(name string, value any) { problems.Append(state.SetAttribute(ctx, path.Root(name), value)...) }
	set("id", written.id())
	set("created_at", cmp.Or(written.createdAt, o.CreatedAt))
	set("owner", o.Owner)
	set("version", o.Version)
	if written.kind.isCustom {
		set("status", types.DynamicValue(manifest.Encode(o.Status, nil)))
	}
	problems.Append(setPrivate(ctx, private, keyDiffers, o.differs)...)
	problems.Append(setPrivate(ctx, private, keyDigests, o.digests)...)
	problems.Append(setPrivate(ctx, private, keyReplacement, nil)...)
	if written.yaml != nil {
		problems.Append(setPrivate(ctx, private, keyChecksum, o.checksum())...)
	} else if !reflect.DeepEqual(o.manifest, written.manifest) {
		var prior types.Dynamic
		problems.Append(state.GetAttribute(ctx, path.Root("manifest"), &prior)...)
		set("manifest", types.DynamicValue(manifest.Encode(o.manifest, prior)))
	}
	return problems
}
