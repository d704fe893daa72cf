package provider

import (
	"context"
	"errors"
	"maps"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
)

// replacement is what a plan creates. If Terraform destroys an object for it, it passes this to Delete,
// which keeps the object if the creation would fail.
type replacement struct {
	Denial string `json:",omitempty"`
	// These are set if the plan shows digests.
	Digests map[string]string `json:",omitempty"`
	Path    string            `json:",omitempty"`
	Body    map[string]any    `json:",omitempty"`
}

func (r *objectResource) checkReplacement(ctx context.Context, planned replacement) error {
	if planned.Denial != "" {
		return errors.New("its replacement would be rejected: " + planned.Denial)
	}
	if len(planned.Digests) == 0 {
		return nil
	}
	applied, err := r.cluster.put(ctx, r.kind, planned.Path, planned.Body, api.WriteOptions{DryRun: true})
	if err != nil {
		return errors.New("its replacement cannot be checked: " + object{manifest: planned.Body}.explain(err))
	}
	if current, _ := resolved(planned.Body, applied); !maps.Equal(current, planned.Digests) {
		return errors.New("the image of its replacement no longer has the planned digest: plan again")
	}
	return nil
}

// checkPolicies returns the denial that creating an object again would get, given the dry run that left
// it unchanged. Policies are not asked about such a write, so this dry run adds a label.
func (r *objectResource) checkPolicies(ctx context.Context, config object, unchanged api.Applied) error {
	labels, ok := unchanged.After["labels"].(map[string]any)
	if !ok {
		return nil
	}
	body := config.body()
	body["labels"], labels["terraform-replacement"] = labels, "true"
	if _, err := config.put(ctx, r.cluster, body, r.dryRunOptions(config)); api.IsDenied(err) {
		return err
	}
	return nil
}
