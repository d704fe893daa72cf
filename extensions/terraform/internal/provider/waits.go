package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"time"

	"github.com/cuemby/warren-ansible/extensions/terraform/internal/api"
)

const (
	firstPollInterval = 100 * time.Millisecond
	maxPollInterval   = time.Second
	// stableFor keeps a service that starts and then crashes from counting as running.
	stableFor = 2 * time.Second
	// routeTimeout is short because a route is valid even if an ingress node is down.
	routeTimeout = 15 * time.Second
)

// poll calls check until nothing is pending, it fails, or the context ends. A rollout continues
// after an outage of the managers, so the wait does too.
func poll(ctx context.Context, check func() (pending string, err error)) error {
	reason := "no manager responded"
	for interval := firstPollInterval; ; interval = min(2*interval, maxPollInterval) {
		pending, err := check()
		if err == nil && pending == "" {
			return nil
		}
		if err == nil {
			reason = pending
		} else if !errors.Is(err, api.ErrUnavailable) {
			return err
		} else if ctx.Err() == nil {
			reason = err.Error()
		}
		if api.Sleep(ctx, interval) != nil {
			return fmt.Errorf("%w: %s", context.Cause(ctx), reason)
		}
	}
}

func waitService(ctx context.Context, c *cluster, service object, applied api.Applied) ([]string, error) {
	if applied.Rollout != "" {
		rollout, err := waitRollout(ctx, c, service.name, applied.Rollout)
		if rollout.State == "waiting" {
			return []string{"the rollout waits for a promotion: run `warren rollout promote " + service.name + "`"}, err
		}
		if err != nil || !rollout.Ended {
			return nil, err
		}
	}
	var convergedAt time.Time
	return nil, poll(ctx, func() (string, error) {
		var report serviceReport
		if err := c.Get(ctx, service.path(), nil, &report); err != nil {
			return "", err
		}
		if pending, err := report.pending(); err != nil || pending != "" {
			convergedAt = time.Time{}
			return pending, err
		}
		convergedAt = cmp.Or(convergedAt, time.Now())
		if applied.Changed && applied.Rollout == "" && report.Status.Running > 0 && time.Since(convergedAt) < stableFor {
			return "the tasks have only just started", nil
		}
		return "", nil
	})
}

func waitRollout(ctx context.Context, c *cluster, service, id string) (rolloutReport, error) {
	var report rolloutReport
	err := poll(ctx, func() (string, error) {
		if err := c.Get(ctx, api.Path("services", service, "rollout"), url.Values{"rollout": {id}}, &report); err != nil {
			return "", err
		}
		return report.pending()
	})
	return report, err
}

// waitFollowers waits for the rollouts that a new version of a secret or config has started.
func waitFollowers(ctx context.Context, c *cluster, _ object, applied api.Applied) ([]string, error) {
	for _, service := range sortedKeys(applied.Rollouts) {
		// A rollout is superseded if the same apply also changes the service, which then waits itself.
		if rollout, err := waitRollout(ctx, c, service, applied.Rollouts[service]); err != nil && rollout.State != "superseded" {
			return nil, fmt.Errorf("service %s: %w", service, err)
		}
	}
	return nil, nil
}

// waitRoute returns the problems that the ingress nodes find with the route.
func waitRoute(ctx context.Context, c *cluster, route object, _ api.Applied) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, routeTimeout)
	defer cancel()
	var report struct {
		Pending  bool     `json:"pending"`
		Problems []string `json:"problems"`
	}
	err := poll(ctx, func() (string, error) {
		if err := c.Get(ctx, route.path(), nil, &report); err != nil || !report.Pending {
			return "", err
		}
		return "not all ingress nodes have applied the route", nil
	})
	if err != nil {
		return append(report.Problems, err.Error()), nil
	}
	return report.Problems, nil
}

func waitCustomResource(ctx context.Context, c *cluster, resource object, _ api.Applied) ([]string, error) {
	return nil, poll(ctx, func() (string, error) {
		var report customResourceReport
		if err := c.Get(ctx, resource.path(), nil, &report); err != nil {
			return "", err
		}
		return report.pending()
	})
}

func waitGone(ctx context.Context, c *cluster, removed object) error {
	return poll(ctx, func() (string, error) {
		_, err := removed.metadata(ctx, c)
		if isGone(err) {
			return "", nil
		}
		if removed.kind.isCustom {
			return "its controller has not finished the deletion", err
		}
		return "it is still being removed", err
	})
}

func isServiceReady(ctx context.Context, c *cluster, service object) (bool, error) {
	var report serviceReport
	err := c.Get(ctx, service.path(), nil, &report)
	if rollout := report.Rollout; rollout != nil && !rollout.Ended {
		pending, failure := rollout.pending()
		return pending == "" && failure == nil, err
	}
	return report.Status.Converged, err
}

func isCustomResourceReady(ctx context.Context, c *cluster, resource object) (bool, error) {
	var report customResourceReport
	err := c.Get(ctx, resource.path(), nil, &report)
	pending, failure := report.pending()
	return pending == "" && failure == nil, err
}

func sortedKeys(entries map[string]string) []string { return slices.Sorted(maps.Keys(entries)) }
