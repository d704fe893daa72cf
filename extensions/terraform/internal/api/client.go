// Package api is a client of Warren's REST API that fails over between managers.
package api

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

const (
	prefix         = "/api/v1"
	connectTimeout = 3 * time.Second
	readTimeout    = 15 * time.Second
	// writeTimeout is longer than the 30 seconds after which the gateway responds with 504.
	writeTimeout = 35 * time.Second
	// retryWindow covers an election. Managers remember a response for two minutes.
	retryWindow = time.Minute
	retryDelay  = 500 * time.Millisecond
)

// Client sends requests to the manager that responded last. It is safe for concurrent use.
type Client struct {
	endpoints  []string
	header     http.Header
	session    *session
	retryDelay time.Duration
	preferred  atomic.Int64
	// connected is false until a connection succeeds. Until then, a failure of all endpoints is
	// most likely a mistake in the settings, so it is reported without retries.
	connected atomic.Bool
}

type request struct {
	method     string
	path       string
	query      url.Values
	body       any
	createOnly bool
}

// NewClient returns a client without connecting to the cluster.
func NewClient(settings Settings, userAgent string) (*Client, error) {
	connection, err := settings.resolve()
	if err != nil {
		return nil, err
	}
	client := &Client{endpoints: connection.endpoints, retryDelay: retryDelay}
	client.header = http.Header{"User-Agent": {userAgent}, "Warren-Origin": {connection.origin}}
	if connection.token != "" {
		client.header.Set("Authorization", "Bearer "+connection.token)
	}
	connection.tls.VerifyConnection = func(tls.ConnectionState) error {
		client.connected.Store(true)
		return nil
	}
	client.session = &session{context: connection.signInContext, transport: &http.Transport{
		Proxy:               http.ProxyFromEnvironment,
		DialContext:         (&net.Dialer{Timeout: connectTimeout}).DialContext,
		TLSClientConfig:     connection.tls,
		TLSHandshakeTimeout: readTimeout,
		MaxIdleConnsPerHost: 32,
	}}
	return client, nil
}

// do sends the request to one manager after another until one gives a final response. All attempts
// have the same idempotency key and credential, so a change is applied once.
func (c *Client) do(ctx context.Context, r request, result any) error {
	transport, err := c.session.current(ctx)
	if err != nil {
		return err
	}
	header := c.header.Clone()
	var body []byte
	if r.body != nil {
		if body, err = json.Marshal(r.body); err != nil {
			return err
		}
		header.Set("Content-Type", "application/json")
	}
	if r.method != http.MethodGet && !r.query.Has("dry_run") {
		header.Set("Idempotency-Key", rand.Text())
	}
	if r.createOnly {
		header.Set("If-None-Match", "*")
	}
	for deadline := time.Now().Add(retryWindow); ; {
		var failures []string
		first := int(c.preferred.Load())
		for offset := range c.endpoints {
			index := (first + offset) % len(c.endpoints)
			err := send(ctx, transport, c.endpoints[index], r, header, body, result)
			if !isTransient(err) {
				c.preferred.Store(int64(index))
				return err
			}
			failures = append(failures, fmt.Sprintf("%s: %s", c.endpoints[index], explain(err)))
		}
		if !c.connected.Load() || time.Now().After(deadline) || Sleep(ctx, c.retryDelay) != nil {
			return fmt.Errorf("%w:\n%s", ErrUnavailable, strings.Join(failures, "\n"))
		}
	}
}

func send(
	ctx context.Context, transport *http.Transport, endpoint string,
	r request, header http.Header, body []byte, result any,
) error {
	timeout := writeTimeout
	if r.method == http.MethodGet {
		timeout = readTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	target := endpoint + prefix + r.path
	if len(r.query) > 0 {
		target += "?" + r.query.Encode()
	}
	message, err := http.NewRequestWithContext(ctx, r.method, target, bytes.NewReader(body))
	if err != nil {
		return err
	}
	message.Header = header
	response, err := transport.RoundTrip(message) // Unlike an http.Client, it follows no redirect.
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return errorOf(endpoint, response.StatusCode, data)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if decoder.Decode(result) != nil {
		return notTheAPI(endpoint, response.StatusCode)
	}
	return nil
}

// explain adds the likely cause to the error of a failed connection.
func explain(err error) string {
	var network *net.OpError
	var certificate *tls.CertificateVerificationError
	switch {
	case errors.As(err, &certificate):
		return fmt.Sprintf("%s; check ca_cert, and that this is the port of warren_gateway_port", certificate.Err)
	case errors.As(err, &network) && network.Op == "dial":
		return fmt.Sprintf("%s; check that the manager runs, and that warren_gateway_port is set to this port", network.Err)
	}
	return err.Error()
}

// Sleep waits for the duration, or returns the error of the context if that ends first.
func Sleep(ctx context.Context, duration time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(duration):
		return nil
	}
}
