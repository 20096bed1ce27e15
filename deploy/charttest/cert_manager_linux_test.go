package charttest

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"conclave/cluster/cert"
	"conclave/internal/tier"
)

// OpenSSL stands in for cert-manager: it issues the chart's Certificates, and writes the files of their secrets. As
// in cert-manager, a chain leaves out the self-signed root, and the combined file starts with the key.
func TestChart_asks_cert_manager_for_certificates_that_nodes_accept(t *testing.T) {
	tier.Long(t)
	need(t, "helm", "openssl")
	rendered := run(t, template+"-n rooms --set tls.certManager.enabled=true -s templates/certificates.yaml")
	t.Chdir(t.TempDir())
	secretOf := map[string]string{} // by issuer; "" for the self-signed one
	documents := strings.Split(rendered, "\n---\n")
	certificates := func(document string) int { return strings.Count(document, "kind: Certificate") }
	slices.SortStableFunc(documents, func(a, b string) int { return certificates(a) - certificates(b) }) // issuers first
	for _, document := range documents {
		var object struct {
			Kind     string
			Metadata struct{ Name string }
			Spec     struct {
				CommonName string                `yaml:"commonName"`
				SecretName string                `yaml:"secretName"`
				IsCA       bool                  `yaml:"isCA"`
				DNSNames   []string              `yaml:"dnsNames"`
				IssuerRef  struct{ Name string } `yaml:"issuerRef"`
				URIs       []string
				CA         map[string]string
			}
		}
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			t.Fatal(err)
		}
		spec := object.Spec
		if object.Kind == "Issuer" {
			secretOf[object.Metadata.Name] = spec.CA["secretName"]
			continue
		}
		options, chain := fmt.Sprintf("-addext basicConstraints=critical,CA:%t", spec.IsCA), "/dev/null"
		if parent := secretOf[spec.IssuerRef.Name]; parent != "" {
			options += fmt.Sprintf(" -CA %s.crt -CAkey %[1]s.key", parent)
			chain = spec.SecretName + ".crt " + parent + ".chain"
		}
		if !spec.IsCA {
			options += " -addext subjectAltName=URI:" + strings.Join(spec.URIs, ",URI:") +
				",DNS:" + strings.Join(spec.DNSNames, ",DNS:")
		}
		run(t, fmt.Sprintf(`openssl req -config /dev/null -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
			-keyout %s.key -out %[1]s.crt -subj /CN=%s %s
			cat %s > %[1]s.chain
			cat %[1]s.key %[1]s.chain > %[1]s.pem`, spec.SecretName, spec.CommonName, options, chain))
	}

	const file = "conclave-4-tls.pem"
	node, err := cert.OpenNode(file, "conclave", nil)
	if err != nil || node.ID() != "conclave-4" {
		t.Fatalf("the node does not accept its certificate: %v", err)
	}
	forClients, err := tls.LoadX509KeyPair(file, file)
	if err != nil {
		t.Fatal(err)
	}
	trust := x509.VerifyOptions{Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool()}
	trust.Roots.AppendCertsFromPEM([]byte(read(t, "conclave-root.crt")))
	trust.Intermediates.AppendCertsFromPEM([]byte(read(t, file)))
	for _, trust.DNSName = range []string{"localhost", "conclave", "conclave-4.conclave-peers.rooms.svc"} {
		if _, err := forClients.Leaf.Verify(trust); err != nil {
			t.Errorf("a client that trusts the root: %v", err)
		}
	}
}
