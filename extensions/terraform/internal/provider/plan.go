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
	isChanged := isUnknown || !req.Plan.Raw.Equal(req.State.Raw)
	if r.cluster != nil && !isUnknown {
		isChanged = r.check(ctx, req, config, prior, &resp.Diagnostics) || isChanged
	}
	if isChanged && !resp.Diagnostics.HasError() {
		r.markChanged(ctx, config, resp)
	}
}

// check reports the errors and effects of a change, and whether the apply has anything to do.
func (r *objectResource) check(
	ctx context.Context, req resource.ModifyPlanRequest, config, prior object, report *diag.Diagnostics,
) bool {
	if config.id() != prior.id() {
		applied, err := r.dryRunCreate(ctx, config, report)
		r.describe(config, applied, err, report)
		return true
	}
	if err := r.checkOwner(prior.owner, config); err != nil {
		report.AddError("Cannot change "+config.String(), err.Error())
		return false
	}
	isNotReady := config.wait && hasFlag(ctx, req.Private, flagNotReady)
	isAdopted := prior.owner != r.cluster.owner
	// The refresh has just made the same dry run, unless one of these holds.
	if req.Plan.Raw.Equal(req.State.Raw) && len(config.value) == 0 && !isAdopted && !isNotReady &&
		!hasFlag(ctx, req.Private, flagDiffers) {
		return false
	}
	var applied api.Applied
	body, err := config.updateBody(ctx, r.cluster, prior)
	if err == nil {
		applied, err = r.cluster.Put(ctx, config.path(), body, r.dryRunOptions(config))
	}
	r.describe(config, applied, err, report)
	if isNotReady && !applied.Changed {
		report.AddWarning("The last apply of "+config.String()+" did not finish", "The next apply waits for it again.")
	}
	return err != nil || applied.Changed || isAdopted || isNotReady
}

func (r *objectResource) dryRunCreate(ctx context.Context, config object, report *diag.Diagnostics) (api.Applied, error) {
	options := r.dryRunOptions(config)
	options.CreateOnly = true
	applied, err := r.cluster.Put(ctx, config.path(), config.body(), options)
	if !api.IsAlreadyExists(err) {
		return applied, err
	}
	// Terraform does not say whether it destroys the object first, as it does with a tainted one. That
	// is possible only if the object is ours.
	if existing, readErr := r.cluster.Metadata(ctx, config.path()); readErr != nil || existing.Owner != r.cluster.owner {
		return applied, err
	}
	report.AddWarning(fmt.Sprintf("The %s exists already", config),
		"Unless this plan destroys it first, the apply will fail. "+importHint(config))
	_, err = r.cluster.Put(ctx, config.path(), config.body(), r.dryRunOptions(config))
	return api.Applied{}, err
}

func (r *objectResource) dryRunOptions(config object) api.WriteOptions {
	return api.WriteOptions{Owner: r.cluster.owner, TakeOver: config.takeOver, DryRun: true}
}

// describe reports the result of a dry run. It names the changed fields without their values, since
// only Terraform knows which values are sensitive.
func (r *objectResource) describe(config object, applied api.Applied, err error, report *diag.Diagnostics) {
	if err == nil && applied.After != nil {
		err = config.checkIgnore(applied.After)
	}
	switch {
	case err != nil && r.mayBeResolved(config, err):
		report.AddWarning("The cluster would reject "+config.String()+" now",
			err.Error()+"\n\nThe apply will fail unless another change in this plan resolves that first.")
	case err != nil:
		report.AddError("Cannot apply "+config.String(), explain(config, err))
	case applied.Changed:
		lines := slices.Concat(applied.Plan, applied.Warnings)
		for _, service := range sortedKeys(applied.Rollouts) {
			lines = append(lines, "roll out service "+service)
		}
		if config.kind.hasValue && slices.Contains(applied.Paths(), "value") {
			lines = append(lines, "store a new value")
		}
		if len(lines) > 0 {
			report.AddWarning("Plan for "+config.String(), "  "+strings.Join(lines, "\n  "))
		}
	}
}

// mayBeResolved reports whether an error can go away when other resources are applied. Each dry run
// sees the cluster as it is now, so a port that moves between two services is still taken.
func (r *objectResource) mayBeResolved(config object, err error) bool {
	if api.IsInvalid(err) && r.kind.isCustom {
		_, isSchemaChanging := r.cluster.planned.Load(api.Path(definitions, config.customKind))
		return isSchemaChanging
	}
	return api.IsPrecondition(err)
}

// markChanged makes Terraform plan an update even if no argument has changed.
func (r *objectResource) markChanged(ctx context.Context, config object, resp *resource.ModifyPlanResponse) {
	set := func(name string, value any) {
		resp.Diagnostics.Append(resp.Plan.SetAttribute(ctx, path.Root(name), value)...)
	}
	set("version", types.Int64Unknown())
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

// explain adds to an error of the cluster what a user of Terraform can do about it.
func explain(config object, err error) string {
	if api.IsAlreadyExists(err) {
		return err.Error() + "\n\n" + importHint(config)
	}
	return err.Error()
}

func importHint(config object) string {
	return fmt.Sprintf("To manage the existing %s, import it with the ID %q.", config.kind.noun(), config.id())
}
