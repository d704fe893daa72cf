package api

import (
	"slices"
	"strings"
	"testing"
)

func TestEndpointsBecomeURLs(t *testing.T) {
	for endpoint, want := range map[string]string{
		"m1":                          "https://m1:7442",
		"m1:8443":                     "https://m1:8443",
		"[fd00::1]":                   "https://[fd00::1]:7442",
		"https://m1:7442/api/v1/":     "https://m1:7442",
		"https://proxy.example/east/": "https://proxy.example/east",
		"http://m1:7442":              "",
		"m1 m2":                       "",
		"":                            "",
	} {
		if got, err := baseURL(endpoint, "7442"); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q and %v, want %q", endpoint, got, err, want)
		}
	}
}

func TestAContextGivesItsHostsWithoutPorts(t *testing.T) {
	got := contextFile{Endpoints: []string{"m1:7443", "[fd00::1]:7443", "[fd00::2]", "m3"}}.hosts()

	if want := []string{"m1", "[fd00::1]", "[fd00::2]", "m3"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBadSettingsNameTheArgument(t *testing.T) {
	t.Setenv("WARREN_CONFIG_DIR", t.TempDir())
	t.Setenv("WARREN_GATEWAYS", "m1, m2")
	t.Setenv("WARREN_TOKEN", "token\n")
	for want, settings := range map[string]Settings{
		"gateway_port: ":  {GatewayPort: 70000},
		"token: ":         {Token: "Bearer token"},
		"ca_cert: open ":  {CACert: "missing.pem"},
		"ca_cert: contai": {CACert: "-----BEGIN nothing"},
		"context east: ":  {Context: "east"},
	} {
		if _, err := settings.resolve(); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
