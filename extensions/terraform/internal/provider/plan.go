package provider

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/types"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
	"github.com/cuemby/warren-ansible/extensions/terraform/internal/manifest"
)

// ModifyPlan checks the planned change with a dry run, and shows what the cluster would do.
//
// Terraform plans a replacement in two calls: one as an update, and one without a prior state. It
// shows only the warnings of the first.
func (r *objectResource) ModifyPlan(ctx context.Context, req resource.ModifyPlanRequest, resp *resource.ModifyPlanResponse) {
	var prior, config object
	var err error
	exists := !req.State.Raw.IsNull()
	if exists {
		prior, err = r.load(ctx, req.State)
	}
	if err == nil && !req.Plan.Raw.IsNull() {
		config, err = r.load(ctx, req.Config)
	}
	isUnknown := errors.Is(err, manifest.ErrUnknown)
	if err != nil && !isUnknown {
		resp.Diagnostics.AddError("Invalid "+r.kind.noun(), err.Error())
		return
	}
	if exists && (req.Plan.Raw.IsNull() || config.id() != prior.id()) {
		if err := r.checkDestroy(prior); err != nil {
			resp.Diagnostics.AddError("Cannot destroy "+prior.String(), err.Error())
		}
	}
	if req.Plan.Raw.IsNull() || resp.Diagnostics.HasError() {
		return
	}
	if exists && config.id() == prior.id() {
		config.createdAt = prior.createdAt
		resp.Diagnostics.Append(setPrivate(ctx, resp.Private, keyExisting, prior.id())...)
	}
	var result checked
	if r.cluster != nil && !isUnknown {
		result = r.check(ctx, req, config, prior, resp)
	}
	if (result.isChanged || isUnknown || !req.Plan.Raw.Equal(req.State.Raw)) && !resp.Diagnostics.HasError() {
		r.markChanged(ctx, config, result.digests, resp)
	}
}

// checked is what a dry run adds to a plan.
type checked struct {
	// isChanged means that the apply has something to do, even if no argument has changed.
	isChanged bool
	digests   map[string]string
}

// check reports the errors and effects of a change.
func (r *objectResource) check(
	ctx context.Context, req resource.ModifyPlanRequest, config, prior object, resp *resource.ModifyPlanResponse,
) checked {
	report := &resp.Diagnostics
	if config.id() != prior.id() {
		return r.checkCreate(ctx, config, resp)
	}
	if err := r.checkOwner(prior.owner, config); err != nil {
		report.AddError("Cannot change "+config.String(), err.Error())
		return checked{}
	}
	isNotReady := config.wait && getPrivate[bool](ctx, req.Private, keyNotReady)
	isAdopted := prior.owner != r.cluster.owner
	// The refresh has just made the same dry run, unless one of these holds.
	if req.Plan.Raw.Equal(req.State.Raw) && len(config.value) == 0 && !isAdopted && !isNotReady &&
		!getPrivate[bool](ctx, req.Private, keyDiffers) {
		return checked{}
	}
	var applied api.Applied
	var body map[string]any
	var digests map[string]string
	err := config.parse(ctx, r.cluster)
	if err == nil {
		body, err = config.updateBody(ctx, r.cluster, prior)
	}
	if err == nil {
		refreshed := getPrivate[map[string]string](ctx, req.Private, keyDigests)
		applied, digests, err = r.dryRun(ctx, config, body, r.dryRunOptions(config), refreshed)
	}
	r.describe(config, prior, applied, err, report)
	if isNotReady && !applied.Changed {
		report.AddWarning("The last apply of "+config.String()+" did not finish", "The next apply waits for it again.")
	}
	return checked{isChanged: err != nil || applied.Changed || isAdopted || isNotReady, digests: digests}
}

func (r *objectResource) checkCreate(ctx context.Context, config object, resp *resource.ModifyPlanResponse) checked {
	var applied api.Applied
	var planned replacement
	err := config.parse(ctx, r.cluster)
	if err == nil {
		applied, planned.Digests, err = r.dryRunCreate(ctx, config, &resp.Diagnostics)
	}
	r.describe(config, object{}, applied, err, &resp.Diagnostics)
	if api.IsDenied(err) {
		planned.Denial = config.explain(err)
		// Terraform would not show a warning of this call.
		if getPrivate[string](ctx, resp.Private, keyExisting) == config.id() && !resp.Diagnostics.HasError() {
			resp.Diagnostics.AddError("Cannot replace "+config.String(), planned.Denial)
		}
	} else if len(planned.Digests) > 0 {
		planned.Path, planned.Body = config.path(), config.body()
	}
	resp.Diagnostics.Append(setPrivate(ctx, resp.Private, keyReplacement, planned)...)
	return checked{isChanged: true, digests: planned.Digests}
}

func (r *objectResource) dryRunCreate(
	ctx context.Context, config object, report *diag.Diagnostics,
) (api.Applied, map[string]string, error) {
	options := r.dryRunOptions(config)
	options.CreateOnly = true
	applied, digests, err := r.dryRun(ctx, config, config.body(), options, nil)
	if _, isSuperseded := r.cluster.superseded.Load(config.path()); isSuperseded || !api.IsAlreadyExists(err) {
		return applied, digests, err
	}
	// Terraform does not say whether it destroys the object first, as it does with a tainted one. That
	// is possible only if the object is ours.
	if existing, readErr := r.cluster.Metadata(ctx, config.path()); readErr != nil || existing.Owner != r.cluster.owner {
		return applied, digests, err
	}
	report.AddWarning(fmt.Sprintf("The %s exists already", config),
		"Unless this plan destroys it first, the apply will fail. "+config.importHint())
	applied, digests, err = r.dryRun(ctx, config, config.body(), r.dryRunOptions(config), nil)
	if err == nil && !applied.Changed {
		err = r.checkPolicies(ctx, config, applied)
	}
	return api.Applied{}, digests, err
}

func (r *objectResource) dryRunOptions(config object) api.WriteOptions {
	return api.WriteOptions{Owner: r.cluster.owner, TakeOver: config.takeOver, DryRun: true}
}

// describe reports the result of a dry run. It names the changed fields without their values, since
// only Terraform knows which values are sensitive.
func (r *objectResource) describe(config, prior object, applied api.Applied, err error, report *diag.Diagnostics) {
	if err == nil && applied.After != nil {
		err = config.checkIgnore(applied.After)
	}
	switch {
	case err != nil && r.mayBeResolved(config, err):
		report.AddWarning("The cluster would reject "+config.String()+" now",
			config.explain(err, prior)+"\n\nThe apply will fail unless another change in this plan resolves that first.")
	case api.IsDenied(err):
		report.AddError("Cannot apply "+config.String(),
			config.explain(err, prior)+"\n\nIf this is the plan before a destroy, add -refresh=false to skip it.")
	case err != nil:
		report.AddError("Cannot apply "+config.String(), config.explain(err, prior))
	case applied.Changed:
		var lines []string
		if config.yaml != nil && prior.name != "" && len(applied.Changes) > 0 { // Terraform cannot show drift in the text.
			lines = append(lines, "change "+strings.Join(applied.Paths(), ", "))
		}
		lines = slices.Concat(lines, applied.Plan, applied.Warnings)
		for _, service := range sortedKeys(applied.Rollouts) {
			lines = append(lines, "roll out service "+service)
		}
		if config.kind.hasValue && slices.Contains(applied.Paths(), "value") {
			lines = append(lines, "store a new value")
		}
		if len(lines) > 0 {
			report.AddWarning("Plan for "+config.String(), "  "+config.report(lines, "\n  "))
		}
	}
}

// mayBeResolved reports whether an error can go away when other resources are applied. Each dry run
// sees the cluster as it is now, so a port that moves between two services is still taken.
//
// A destroy starts with a plan that a provider cannot tell from a normal one. So what happens to the
// cluster after an apply, such as a new policy, must not become an error here.
func (r *objectResource) mayBeResolved(config object, err error) bool {
	if api.IsDenied(err) {
		return !r.cluster.isEdited(config)
	}
	if api.IsAlreadyExists(err) {
		_, isSuperseded := r.cluster.superseded.Load(config.path())
		return isSuperseded
	}
	if api.IsInvalid(err) && r.kind.isCustom {
		_, isSchemaChanging := r.cluster.planned.Load(api.Path(definitions, config.customKind))
		return isSchemaChanging
	}
	return api.IsPrecondition(err)
}

// markChanged makes Terraform plan an update even if no argument has changed.
func (r *objectResource) markChanged(
	ctx context.Context, config object, digests map[string]string, resp *resource.ModifyPlanResponse,
) {
	set := func(name string, value any) {
		resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root(name), value)...)
	}
	set("version", types.Int64Unknown())
	set("created_at", types.StringUnknown())
	if config.createdAt != "" {
		set("created_at", config.createdAt)
	}
	if len(digests) > 0 {
		set("digests", digests)
	} else if r.kind.hasImages {
		set("digests", types.MapUnknown(types.StringType))
	}
	if r.kind.isCustom {
		set("status", types.DynamicUnknown())
	}
	if !slices.Contains(config.segments(), "") {
		set("id", config.id())
	}
	if r.cluster == nil {
		set("owner", types.StringUnknown())
		return
	}
	set("owner", r.cluster.owner)
	r.cluster.planned.Store(config.path(), true)
}

func (r *objectResource) checkOwner(owner string, config object) error {
	if owner == "" || owner == r.cluster.owner || config.takeOver {
		return nil
	}
	return fmt.Errorf("%s is owned by %s, not by %s: set take_over = true, or remove it from the state",
		config, owner, r.cluster.owner)
}

func (r *objectResource) checkDestroy(prior object) error {
	if r.kind.hasData && !prior.deleteData {
		return fmt.Errorf("destroying %s deletes its data: apply delete_data = true first, "+
			"or remove the volume from the state to keep it", prior)
	}
	if r.cluster != nil && prior.owner != "" && prior.owner != r.cluster.owner {
		return fmt.Errorf("%s is owned by %s, not by %s: remove it from the state", prior, prior.owner, r.cluster.owner)
	}
	return nil
}
