package provider

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// This file decides whether a change has taken effect, by the rules of the CLI and the Ansible
// modules. Each `pending` method returns what is still awaited, or an empty string if nothing is. An
// error means that more waiting is useless.

// tooManyFailures is the number of failures in a row after which a task counts as failed.
const tooManyFailures = 3

type serviceReport struct {
	Version  int64  `json:"expected_version"`
	Revision int64  `json:"revision"`
	Replicas *int64 `json:"replicas"`
	Mode     string `json:"mode"`
	Owner    string `json:"owner"`
	VIP      string `json:"vip"`
	Removing bool   `json:"removing"`
	Status   struct {
		Desired   int64  `json:"desired"`
		Running   int64  `json:"running"`
		Converged bool   `json:"converged"`
		Reason    string `json:"reason"`
	} `json:"status"`
	Tasks   []taskReport   `json:"tasks"`
	Rollout *rolloutReport `json:"rollout"`
}

type taskReport struct {
	Slot     int64  `json:"slot"`
	Revision int64  `json:"revision"`
	Desired  string `json:"desired"`
	State    string `json:"state"`
	Health   string `json:"health"`
	Failures int64  `json:"failures"`
}

type rolloutReport struct {
	State        string `json:"state"`
	Decided      bool   `json:"decided"`
	Ended        bool   `json:"ended"`
	Reason       string `json:"reason"`
	WaitingFor   string `json:"waiting_for"`
	FromRevision int64  `json:"from_revision"`
	ToRevision   int64  `json:"to_revision"`
}

type customResourceReport struct {
	Version    int64 `json:"expected_version"`
	Removing   bool  `json:"removing"`
	Controlled bool  `json:"controlled"`
	Status     struct {
		Ready           bool   `json:"ready"`
		Message         string `json:"message"`
		ObservedVersion int64  `json:"observed_version"`
	} `json:"status"`
}

var errRemoving = errors.New("it is being removed")

func (s serviceReport) pending() (string, error) {
	switch {
	case s.Removing:
		return "", errRemoving
	case s.Status.Converged:
		return "", nil
	case s.Mode != "job" && slices.ContainsFunc(s.Tasks, s.hasFailed):
		return "", errors.New(s.Status.Reason)
	}
	return cmp.Or(s.Status.Reason, "the service has not converged"), nil
}

// hasFailed reports whether a current task keeps failing, or has failed and is not replaced.
func (s serviceReport) hasFailed(task taskReport) bool {
	if task.Revision != s.Revision || s.Replicas != nil && task.Slot > *s.Replicas || task.Desired != "running" {
		return false
	}
	isReady := task.State == "running" && task.Health != "starting" && task.Health != "unhealthy"
	isReplaced := slices.ContainsFunc(s.Tasks, func(other taskReport) bool {
		return other.Slot == task.Slot && other.Desired == "running" && other.State != "failed"
	})
	return task.State == "failed" && !isReplaced || task.Failures >= tooManyFailures && !isReady
}

// pending counts a rollout that waits for a manual promotion as done.
func (r rolloutReport) pending() (string, error) {
	reason := ""
	if r.Reason != "" {
		reason = ": " + r.Reason
	}
	switch {
	case r.State == "rolled_back":
		return "", fmt.Errorf("rolled back to revision %d%s", r.FromRevision, reason)
	case r.State == "paused":
		return "", fmt.Errorf("the rollout is paused at revision %d%s", r.ToRevision, reason)
	case r.State == "superseded":
		return "", fmt.Errorf("the rollout was superseded%s", reason)
	case r.State == "waiting" || r.Decided:
		return "", nil
	}
	return cmp.Or(r.WaitingFor, "the rollout is "+r.State), nil
}

func (c customResourceReport) pending() (string, error) {
	switch {
	case c.Removing:
		return "", errRemoving
	case !c.Controlled:
		return "", nil
	case c.Status.ObservedVersion != c.Version:
		return "no controller has reported on this version", nil
	case !c.Status.Ready:
		return cmp.Or(c.Status.Message, "the controller reports that it is not ready"), nil
	}
	return "", nil
}
