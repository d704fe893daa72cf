package provider

import (
	"encoding/json"
	"testing"
)

// outcome returns what is pending in a report, or its error after "failed: ".
func outcome[R interface{ pending() (string, error) }](t *testing.T, text string) string {
	var report R
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		t.Fatal(err)
	}
	pending, err := report.pending()
	if err != nil {
		return "failed: " + err.Error()
	}
	return pending
}

func TestAServiceFailsOnlyByItsCurrentTasks(t *testing.T) {
	const running = `"desired": "running", "revision": 2, "slot": 1`
	for tasks, want := range map[string]string{
		`{` + running + `, "state": "starting", "failures": 2}`:                        "why",
		`{` + running + `, "state": "starting", "failures": 3}`:                        "failed: why",
		`{` + running + `, "state": "running", "failures": 3, "health": "healthy"}`:    "why",
		`{` + running + `, "state": "failed"}`:                                         "failed: why",
		`{` + running + `, "state": "failed"}, {` + running + `, "state": "starting"}`: "why",
		`{"desired": "running", "revision": 1, "slot": 1, "state": "failed"}`:          "why",
		`{"desired": "running", "revision": 2, "slot": 2, "state": "failed"}`:          "why",
	} {
		text := `{"revision": 2, "replicas": 1, "status": {"reason": "why"}, "tasks": [` + tasks + `]}`
		if got := outcome[serviceReport](t, text); got != want {
			t.Errorf("%s: got %q, want %q", tasks, got, want)
		}
	}
}

func TestARolloutEndsTheWaitWhenItIsDecidedOrNeedsAPerson(t *testing.T) {
	for text, want := range map[string]string{
		`{"state": "running", "waiting_for": "web.1"}`:                  "web.1",
		`{"state": "rolling_back"}`:                                     "the rollout is rolling_back",
		`{"state": "running", "decided": true}`:                         "",
		`{"state": "waiting"}`:                                          "",
		`{"state": "paused", "to_revision": 2, "reason": "why"}`:        "failed: the rollout is paused at revision 2: why",
		`{"state": "rolled_back", "decided": true, "from_revision": 1}`: "failed: rolled back to revision 1",
		`{"state": "superseded", "decided": true}`:                      "failed: the rollout was superseded",
	} {
		if got := outcome[rolloutReport](t, text); got != want {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestAStatusCountsOnlyForItsVersion(t *testing.T) {
	for status, want := range map[string]string{
		`{"observed_version": 1, "ready": true}`:    "no controller has reported on this version",
		`{"observed_version": 2, "message": "why"}`: "why",
		`{"observed_version": 2, "ready": true}`:    "",
	} {
		text := `{"controlled": true, "expected_version": 2, "status": ` + status + `}`
		if got := outcome[customResourceReport](t, text); got != want {
			t.Errorf("%s: got %q, want %q", status, got, want)
		}
	}
}
