package cert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

// caBelow returns an authority that parent has signed; nil makes a root.
func caBelow(t *testing.T, parent *Authority, name string) *Authority {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if parent == nil {
		parent = &Authority{key: key}
	}
	cert, err := sign(&x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}, parent.cert, key.Public(), parent.key)
	if err != nil {
		t.Fatal(err)
	}
	return &Authority{"conclave", cert, key}
}

// The files are those of cert-manager with an intermediate CA as its issuer: each has the chain without the root.
func TestOpenNodeTrusting_accepts_only_the_clusters_own_CA(t *testing.T) {
	shared := caBelow(t, caBelow(t, nil, "root"), "shared issuer")
	own, next := caBelow(t, shared, "own"), caBelow(t, shared, "next")
	must := func(text []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	dir := t.TempDir()
	save := func(name string, parts ...[]byte) string {
		must(nil, os.WriteFile(filepath.Join(dir, name), slices.Concat(parts...), 0o600))
		return filepath.Join(dir, name)
	}
	above := must(shared.Trusted(nil))
	file := save("n1.pem", must(own.Issue("n1", nil, nil, time.Now())), above)
	ownCA, nextCA := save("ca.crt", must(own.Trusted(nil)), above), save("next.crt", must(next.Trusted(nil)), above)
	for name, c := range map[string]struct {
		caFiles []string
		trusted []*Authority
	}{
		"without the flag":        {nil, []*Authority{own, shared}},
		"with it":                 {[]string{ownCA}, []*Authority{own}},
		"while the CA is rotated": {[]string{ownCA, nextCA}, []*Authority{own, next}},
	} {
		node, err := OpenNodeTrusting(file, c.caFiles, "conclave", nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, ca := range []*Authority{own, next, shared} {
			certs, _, err := parsePEM(must(ca.Issue("n2", nil, nil, time.Now())))
			must(nil, err)
			err = node.verify(tls.ConnectionState{PeerCertificates: certs}, x509.ExtKeyUsageClientAuth)
			if (err == nil) != slices.Contains(c.trusted, ca) {
				t.Errorf("%s: a node of the CA %q: got %v", name, ca.cert.Subject.CommonName, err)
			}
		}
	}
}
