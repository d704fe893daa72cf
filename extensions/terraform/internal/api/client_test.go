package api

import (
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// clientOf returns a client of one local manager for each handler.
func clientOf(t *testing.T, handlers ...http.HandlerFunc) (*Client, []*httptest.Server) {
	settings := Settings{Token: "token"}
	var servers []*httptest.Server
	for _, handler := range handlers {
		server := httptest.NewTLSServer(handler)
		t.Cleanup(server.Close)
		servers = append(servers, server)
		settings.Endpoints = append(settings.Endpoints, server.URL)
		settings.CACert = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	}
	client, err := NewClient(settings, "test")
	if err != nil {
		t.Fatal(err)
	}
	client.retryDelay = 0
	return client, servers
}

func respond(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		io.WriteString(w, body)
	}
}

func TestAWriteIsRetriedOnOtherManagersWithTheSameKey(t *testing.T) {
	keys := make(chan string, 10)
	dies := func(_ http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		panic(http.ErrAbortHandler)
	}
	elects := func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		if len(keys) == 2 {
			respond(503, `{"error": "Unavailable", "message": "no leader"}`)(w, r)
		} else {
			respond(200, `{"changed": true, "version": 7}`)(w, r)
		}
	}
	client, _ := clientOf(t, dies, elects)

	applied, err := client.Put(t.Context(), "/services/web", map[string]any{}, WriteOptions{})

	if err != nil || applied.Version != 7 || len(keys) != 4 {
		t.Fatalf("got %+v and %v after %d attempts", applied, err, len(keys))
	}
	first := <-keys
	for range 3 {
		if key := <-keys; key != first || key == "" {
			t.Errorf("a retry has the key %q, and the first attempt had %q", key, first)
		}
	}
	client.Delete(t.Context(), "/services/web", WriteOptions{})
	if key := <-keys; key == first || len(keys) != 0 {
		t.Errorf("the next write has the old key, or did not start at the manager that responded")
	}
}

func TestManagersThatNeverRespondedAreReportedAtOnce(t *testing.T) {
	client, servers := clientOf(t, nil, nil)
	for _, server := range servers {
		server.Close()
	}

	_, err := client.Metadata(t.Context(), "/services/web")

	if !errors.Is(err, ErrUnavailable) || strings.Count(err.Error(), "warren_gateway_port") != 2 {
		t.Errorf("got %v", err)
	}
}

func TestOnlyTheAPISaysThatAnObjectIsGone(t *testing.T) {
	for _, test := range []struct {
		status int
		body   string
		isGone bool
	}{
		{404, `{"error": "NotFound", "message": "service web not found"}`, true},
		{404, `{"error": "NotFound", "message": "no such endpoint; see /api/v1/openapi.json"}`, false},
		{404, `{"error": "Not Found", "message": "no route"}`, false},
		{404, `<html>`, false},
		{404, ``, false},
		{200, `<html>`, false},
		{302, ``, false},
		{401, `{"error": "Unauthenticated", "message": "revoked"}`, false},
	} {
		client, _ := clientOf(t, respond(test.status, test.body))

		_, err := client.Metadata(t.Context(), "/services/web")

		if err == nil || IsNotFound(err) != test.isGone {
			t.Errorf("%d %s: got %v", test.status, test.body, err)
		}
	}
}
