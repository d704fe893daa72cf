package api

import (
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"
)

// contextFile is a context as the CLI and the playbooks write it.
type contextFile struct {
	Endpoints   []string `yaml:"endpoints"`
	Gateways    []string `yaml:"gateways"`
	CACert      string   `yaml:"ca_cert"`
	ClientCert  string   `yaml:"client_cert"`
	ClientKey   string   `yaml:"client_key"`
	name        string
	certificate tls.Certificate
}

// loadContext reads the context with this name, or the current one if the name is empty.
func loadContext(name string) (contextFile, error) {
	var file contextFile
	directory := os.Getenv("WARREN_CONFIG_DIR")
	if directory == "" {
		home, _ := os.UserHomeDir()
		directory = filepath.Join(home, ".config", "warren")
	}
	if name == "" {
		current, _ := os.ReadFile(filepath.Join(directory, "current-context"))
		if name = strings.TrimSpace(string(current)); name == "" {
			return file, errors.New("no cluster is configured: set endpoints and token, or context")
		}
	}
	path := filepath.Join(directory, "contexts", name+".yml")
	text, err := os.ReadFile(path)
	if err != nil {
		return file, fmt.Errorf("context %s: %w", name, err)
	}
	// The parser's message is left out, because it can quote the private key.
	if yaml.Unmarshal(text, &file) != nil || len(file.Endpoints) == 0 {
		return file, fmt.Errorf("context %s: %s is not a context file", name, path)
	}
	if file.name = name; file.needsSignIn() {
		return file, nil
	}
	if file.certificate, err = tls.X509KeyPair([]byte(file.ClientCert), []byte(file.ClientKey)); err != nil {
		return file, fmt.Errorf("context %s: %w", name, err)
	}
	return file, nil
}

// needsSignIn reports whether the context is a public one, without a key.
func (f contextFile) needsSignIn() bool {
	return len(f.Gateways) > 0 && f.ClientCert == "" && f.ClientKey == ""
}

// hosts returns the managers without their ports, which are those of the gRPC API.
func (f contextFile) hosts() []string {
	hosts := make([]string, len(f.Endpoints))
	for index, endpoint := range f.Endpoints {
		hosts[index] = endpoint
		if colon := strings.LastIndex(endpoint, ":"); colon > strings.LastIndex(endpoint, "]") {
			hosts[index] = endpoint[:colon]
		}
	}
	return hosts
}
