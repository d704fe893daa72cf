package provider

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/hashicorp/terraform-plugin-framework-timeouts/resource/timeouts"
	"github.com/hashicorp/terraform-plugin-framework/diag"
	"github.com/hashicorp/terraform-plugin-framework/path"
	"github.com/hashicorp/terraform-plugin-framework/resource"
	"github.com/hashicorp/terraform-plugin-framework/tfsdk"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
)

const (
	defaultTimeout = 5 * time.Minute
	// observeTimeout limits the read after a failed wait, which also runs after an interrupt.
	observeTimeout = 10 * time.Second
	// inUseTimeout gives the old tasks of a finished rollout the time to stop using an object.
	inUseTimeout = 20 * time.Second
	// conflictAttempts limits the retries when a version changes between a read and the write.
	conflictAttempts = 3
)

var errModified = errors.New("it was changed after the plan was made: plan again")

func (r *objectResource) Create(ctx context.Context, req resource.CreateRequest, resp *resource.CreateResponse) {
	ctx, cancel := withTimeout(ctx, req.Plan, timeouts.Value.Create, &resp.Diagnostics)
	defer cancel()
	config, err := r.load(ctx, req.Config)
	if err == nil {
		err = config.parse(ctx, r.cluster)
	}
	var applied api.Applied
	if err == nil {
		body := pinned(config.body(), r.plannedDigests(ctx, req.Plan))
		options := api.WriteOptions{Owner: r.cluster.owner, CreateOnly: true}
		// If an interrupt ended this request, the object could exist without being in the state.
		applied, err = config.put(context.WithoutCancel(ctx), r.cluster, body, options)
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot create "+config.String(), config.explain(err))
		return
	}
	resp.State.Raw = req.Plan.Raw
	resp.Diagnostics.Append(r.finish(ctx, config, applied, &resp.State, resp.Private)...)
}

func (r *objectResource) Update(ctx context.Context, req resource.UpdateRequest, resp *resource.UpdateResponse) {
	ctx, cancel := withTimeout(ctx, req.Plan, timeouts.Value.Update, &resp.Diagnostics)
	defer cancel()
	prior, priorErr := r.load(ctx, req.State)
	config, err := r.load(ctx, req.Config)
	if err = errors.Join(priorErr, err); err == nil {
		err = config.parse(ctx, r.cluster)
	}
	var applied api.Applied
	if err == nil {
		config.createdAt = prior.createdAt
		err = r.withVersion(ctx, prior, req.Private, func(version int64) error {
			body, err := config.updateBody(ctx, r.cluster, prior)
			if err == nil {
				options := api.WriteOptions{Owner: r.cluster.owner, TakeOver: config.takeOver, ExpectedVersion: version}
				applied, err = config.put(ctx, r.cluster, pinned(body, r.plannedDigests(ctx, req.Plan)), options)
			}
			return err
		})
	}
	if err != nil {
		resp.Diagnostics.AddError("Cannot change "+config.String(), config.explain(err, prior))
		return
	}
	resp.State.Raw = req.Plan.Raw
	resp.Diagnostics.Append(r.finish(ctx, config, applied, &resp.State, resp.Private)...)
}

func (r *objectResource) Delete(ctx context.Context, req resource.DeleteRequest, resp *resource.DeleteResponse) {
	ctx, cancel := withTimeout(ctx, req.State, timeouts.Value.Delete, &resp.Diagnostics)
	defer cancel()
	prior, err := r.load(ctx, req.State)
	if err == nil {
		err = r.checkDestroy(prior)
	}
	if err == nil {
		err = r.checkReplacement(ctx, getPrivate[replacement](ctx, req.Private, keyReplacement))
		resp.Diagnostics.Append(setPrivate(ctx, resp.Private, keyReplacement, nil)...)
	}
	if err == nil {
		err = r.remove(ctx, prior, req.Private)
	}
	if err == nil {
		err = waitGone(ctx, r.cluster, prior)
	}
	if err != nil && !isGone(err) {
		resp.Diagnostics.AddError("Cannot destroy "+prior.String(), prior.explain(err))
	}
}

func (r *objectResource) remove(ctx context.Context, prior object, private privateState) error {
	for deadline := time.Now().Add(inUseTimeout); ; {
		err := r.withVersion(ctx, prior, private, func(version int64) error {
			return r.cluster.Delete(ctx, prior.path(), api.WriteOptions{Owner: r.cluster.owner, ExpectedVersion: version})
		})
		if !api.IsPrecondition(err) || time.Now().After(deadline) || api.Sleep(ctx, time.Second) != nil {
			return err
		}
	}
}

// withVersion calls write with the version that the plan saw, so that nobody's later change is lost. An
// object that is created later with the same name never has that version.
//
// The version also grows when the autoscaler acts, when an ignored key changes, or when the same
// apply rotates one of the service's secrets. So a newer version is accepted if the manifest is
// still what the plan saw. A secret's value cannot be compared that way.
func (r *objectResource) withVersion(
	ctx context.Context, prior object, private privateState, write func(version int64) error,
) error {
	err := write(prior.version)
	for attempt := 1; api.IsConflict(err) && attempt <= conflictAttempts; attempt++ {
		var seen observation
		if seen, err = r.observe(ctx, &prior); err != nil {
			return err
		}
		isAsPlanned := reflect.DeepEqual(seen.manifest, prior.manifest)
		if checksum := getPrivate[string](ctx, private, keyChecksum); prior.yaml != nil && checksum != "" {
			isAsPlanned = seen.checksum() == checksum
		}
		if r.kind.hasValue || !isAsPlanned {
			return fmt.Errorf("%s: %w", prior, errModified)
		}
		err = write(seen.Version)
	}
	return err
}

// finish waits for a write to take effect, and completes the state. If the wait fails, the state gets
// what the cluster has now, which after a rollback is the old manifest.
func (r *objectResource) finish(
	ctx context.Context, config object, applied api.Applied, state *tfsdk.State, private privateState,
) diag.Diagnostics {
	var report diag.Diagnostics
	var waitErr error
	config.owner, config.version, config.value = r.cluster.owner, applied.Version, nil
	if config.createdAt == "" {
		config.createdAt = r.creationTime(ctx, config)
	}
	warnings := applied.Warnings
	if r.kind.wait != nil && config.wait {
		var more []string
		more, waitErr = r.kind.wait(ctx, r.cluster, config, applied)
		warnings = append(warnings, more...)
	}
	if len(warnings) > 0 {
		report.AddWarning("Warnings for "+config.String(), config.report(warnings, "\n"))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), observeTimeout)
	defer cancel()
	seen := observation{Metadata: api.Metadata{Version: applied.Version, Owner: r.cluster.owner}, manifest: config.manifest}
	// The write is done, so a failed read below must not keep it out of the state.
	if waitErr != nil {
		report.AddError("The change of "+config.String()+" failed", config.explain(waitErr))
		if current, err := r.observe(ctx, &config); err == nil {
			seen = current
		}
	} else if r.kind.isCustom {
		current, _ := config.metadata(ctx, r.cluster)
		seen.Status = current.Status
	}
	if r.kind.hasImages && len(r.plannedDigests(ctx, state)) == 0 {
		digests, _ := resolved(config.body(), applied)
		report.Append(state.SetAttribute(ctx, path.Root("digests"), digests)...)
	}
	report.Append(seen.save(ctx, config, state, private)...)
	report.Append(setPrivate(ctx, private, keyNotReady, waitErr != nil && r.kind.isReady != nil)...)
	return report
}

// creationTime returns that of an object which was just written. If it is empty, the next refresh sets it.
func (r *objectResource) creationTime(ctx context.Context, written object) string {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), observeTimeout)
	defer cancel()
	found, _ := written.metadata(ctx, r.cluster)
	return found.CreatedAt
}

// withTimeout returns a context that ends after one of the durations of the `timeouts` block.
func withTimeout(
	ctx context.Context, source attributes,
	operation func(timeouts.Value, context.Context, time.Duration) (time.Duration, diag.Diagnostics),
	report *diag.Diagnostics,
) (context.Context, context.CancelFunc) {
	var block timeouts.Value
	report.Append(source.GetAttribute(ctx, path.Root("timeouts"), &block)...)
	timeout, problems := operation(block, ctx, defaultTimeout)
	report.Append(problems...)
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("timed out after %s", timeout))
}
