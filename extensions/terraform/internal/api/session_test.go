package api

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"math/big"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// installCLI makes `warren` print a new certificate with this serial number.
func installCLI(t *testing.T, serial int64, refreshAt time.Time) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(serial)}
	certificate, _ := x509.CreateCertificate(nil, template, template, public, private)
	key, _ := x509.MarshalPKCS8PrivateKey(private)
	output, _ := json.Marshal(map[string]any{
		"client_cert": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate})),
		"client_key":  string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"refresh_at":  refreshAt,
	})
	directory := t.TempDir()
	script := "#!/bin/sh\nprintf %s '" + string(output) + "'\n"
	if err := os.WriteFile(filepath.Join(directory, "warren"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", directory)
}

func TestACertificateIsReplacedWhenItIsDueAndNotBefore(t *testing.T) {
	var serials []int64
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		serials = append(serials, r.TLS.PeerCertificates[0].SerialNumber.Int64())
		respond(200, "{}")(w, r)
	}))
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	transport := server.Client().Transport.(*http.Transport)
	client := &Client{endpoints: []string{server.URL}, header: http.Header{}}
	client.session = &session{context: "production", transport: transport}

	for serial, refreshIn := range []time.Duration{0, time.Hour, time.Hour} {
		installCLI(t, int64(serial+1), time.Now().Add(refreshIn))
		if _, err := client.Metadata(t.Context(), "/services/web"); err != nil {
			t.Fatal(err)
		}
	}

	if want := []int64{1, 2, 2}; !slices.Equal(serials, want) {
		t.Errorf("got %v, want %v", serials, want)
	}
}
