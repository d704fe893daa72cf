package api

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"sync"
	"time"
)

// session holds the transport, and gives it the certificate of a sign-in if it has a context.
//
// The CLI provides that certificate, as a credential plugin does for kubectl. A GitLab job can sign
// in only once, so every run of the provider, the CLI and Ansible must share one credential.
type session struct {
	context   string
	mutex     sync.Mutex
	transport *http.Transport
	refreshAt time.Time
}

// current returns the transport for the next request.
func (s *session) current(ctx context.Context) (*http.Transport, error) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	if s.context == "" || time.Now().Before(s.refreshAt) {
		return s.transport, nil
	}
	output, err := exec.CommandContext(ctx, "warren", "context", "credential", "--context="+s.context, "-o", "json").Output()
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		return nil, fmt.Errorf("context %s: %s", s.context, strings.TrimSpace(string(exit.Stderr)))
	} else if err != nil {
		return nil, fmt.Errorf("context %s has no key, so the provider needs the warren CLI to sign in: %w", s.context, err)
	}
	var credential struct {
		ClientCert string    `json:"client_cert"`
		ClientKey  string    `json:"client_key"`
		RefreshAt  time.Time `json:"refresh_at"`
	}
	// The parser's message is left out, because it can quote the private key.
	if json.Unmarshal(output, &credential) != nil {
		return nil, fmt.Errorf("context %s: the warren CLI printed no credential", s.context)
	}
	certificate, err := tls.X509KeyPair([]byte(credential.ClientCert), []byte(credential.ClientKey))
	if err != nil {
		return nil, fmt.Errorf("context %s: %w", s.context, err)
	}
	// An open connection keeps its certificate, so the new one needs a transport of its own.
	s.transport.CloseIdleConnections()
	s.transport, s.refreshAt = s.transport.Clone(), credential.RefreshAt
	s.transport.TLSClientConfig.Certificates = []tls.Certificate{certificate}
	return s.transport, nil
}
