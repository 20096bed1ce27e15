package main

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"conclave/client"
	"conclave/cluster/cert"
)

func certFile(dir string, node int) string { return filepath.Join(dir, fmt.Sprintf("n%d.pem", node)) }
func caFile(dir string) string             { return filepath.Join(dir, "ca.crt") }
func keysFile(dir string) string           { return filepath.Join(dir, "keys.yaml") }

// writeCertificates writes the certificates of a new CA and of the nodes, and returns the configuration for clients.
func writeCertificates(dir string) (*tls.Config, error) {
	ca, err := cert.NewAuthority("conclave", time.Now())
	if err != nil {
		return nil, err
	}
	trusted, err := ca.Trusted(nil)
	if err != nil {
		return nil, err
	}
	for i := range nodes {
		text, err := ca.Issue(fmt.Sprintf("n%d", i), nil, nil, time.Now())
		if err != nil {
			return nil, err
		}
		if err := os.WriteFile(certFile(dir, i), text, 0o600); err != nil {
			return nil, err
		}
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(trusted)
	return &tls.Config{RootCAs: roots}, os.WriteFile(caFile(dir), trusted, 0o600)
}

// writeKeys writes an app's key as `conclave init` does, and returns the tokens of its backend.
func writeKeys(dir string) (client.TokenSource, error) {
	key := client.SigningKey{ID: "app", Secret: rand.Text() + rand.Text()}
	return client.ServerToken(key), errors.Join(
		os.WriteFile(keysFile(dir), []byte("keys: [{id: app, secret_file: app.secret}]"), 0o600),
		os.WriteFile(filepath.Join(dir, "app.secret"), []byte(key.Secret), 0o600),
	)
}
