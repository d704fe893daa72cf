package api

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"
	"unicode"
)

// DefaultPort is the gateway port that the documentation uses.
const DefaultPort = 7442

// Settings holds the arguments of the provider. Empty ones are taken from the environment.
type Settings struct {
	Endpoints   []string
	Token       string
	CACert      string
	Context     string
	GatewayPort int64
	Origin      string
}

type connection struct {
	endpoints []string
	token     string
	origin    string
	tls       *tls.Config
	// signInContext names the context whose sign-in provides the client certificate, if any.
	signInContext string
}

// resolve prefers an argument to the environment, and endpoints to a context, as the CLI does.
func (s Settings) resolve() (connection, error) {
	port := strconv.FormatInt(cmp.Or(s.GatewayPort, DefaultPort), 10)
	if s.GatewayPort == 0 {
		port = cmp.Or(os.Getenv("WARREN_GATEWAY_PORT"), port)
	}
	if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 {
		return connection{}, fmt.Errorf("gateway_port: %q is not a port from 1 to 65535", port)
	}
	found := connection{
		token:  strings.TrimSpace(cmp.Or(s.Token, os.Getenv("WARREN_TOKEN"))),
		origin: strings.Join(strings.Fields(cmp.Or(s.Origin, os.Getenv("WARREN_ORIGIN"), "terraform")), " "),
		tls:    &tls.Config{MinVersion: tls.VersionTLS12},
	}
	if strings.ContainsFunc(found.token, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return connection{}, errors.New("token: must be only the text that `warren token create` prints")
	}
	endpoints, authority := s.Endpoints, s.CACert
	if len(endpoints) == 0 && s.Context == "" {
		endpoints = strings.FieldsFunc(os.Getenv("WARREN_GATEWAYS"), func(r rune) bool {
			return r == ',' || unicode.IsSpace(r)
		})
	}
	if len(endpoints) > 0 {
		if found.token == "" {
			return connection{}, errors.New("token: is required with endpoints; set it or WARREN_TOKEN")
		}
		authority = cmp.Or(authority, os.Getenv("WARREN_CA_CERT"))
	} else {
		file, err := loadContext(cmp.Or(s.Context, os.Getenv("WARREN_CONTEXT")))
		if err != nil {
			return connection{}, err
		}
		endpoints, authority = file.hosts(), cmp.Or(authority, file.CACert)
		if file.needsSignIn() {
			endpoints = file.Gateways
		}
		if found.token == "" && file.needsSignIn() {
			found.signInContext = file.name
		} else if found.token == "" {
			found.tls.Certificates = []tls.Certificate{file.certificate}
		}
	}
	for _, endpoint := range endpoints {
		base, err := baseURL(endpoint, port)
		if err != nil {
			return connection{}, err
		}
		found.endpoints = append(found.endpoints, base)
	}
	var err error
	found.tls.RootCAs, err = authorities(authority)
	return found, err
}

// baseURL returns `https://HOST:PORT` for a host, a host and port, or a URL. Only a URL without a
// port means 443, because that is how a load balancer is written.
func baseURL(endpoint, defaultPort string) (string, error) {
	text, isURL := endpoint, strings.Contains(endpoint, "://")
	if !isURL {
		text = "https://" + endpoint
	}
	parsed, err := url.Parse(text)
	if err != nil || parsed.Scheme != "https" || parsed.Hostname() == "" || parsed.User != nil {
		return "", fmt.Errorf("endpoints: %q must be HOST, HOST:PORT or an https:// URL", endpoint)
	}
	if parsed.Port() == "" && !isURL {
		parsed.Host = net.JoinHostPort(parsed.Hostname(), defaultPort)
	}
	return "https://" + parsed.Host + strings.TrimSuffix(strings.TrimRight(parsed.Path, "/"), prefix), nil
}

// authorities reads PEM text or a PEM file. Without either, it returns nil for the system's CAs.
func authorities(source string) (*x509.CertPool, error) {
	if source == "" {
		return nil, nil
	}
	text := []byte(source)
	if !strings.Contains(source, "-----BEGIN") {
		var err error
		if text, err = os.ReadFile(source); err != nil {
			return nil, fmt.Errorf("ca_cert: %w", err)
		}
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, errors.New("ca_cert: contains no certificate in PEM format")
	}
	return pool, nil
}
