package cert

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
	"time"
)

// A node proves its id to other nodes by the URI conclave://CLUSTER/node/ID in its certificate. Host names and
// addresses do not count, so they may change. Only clients compare host names, if the node serves them with the same
// certificate.
const uriScheme = "conclave"

// How long certificates are valid.
const (
	nodeYears      = 1
	authorityYears = 10
	clockSkew      = time.Hour // they are valid at once where a clock is behind
)

var (
	clusterName = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	nodeName    = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)
	hostName    = regexp.MustCompile(`^(\*\.)?[A-Za-z0-9]([A-Za-z0-9.-]{0,250}[A-Za-z0-9])?$`)
)

// CheckClusterName returns an error if no cluster can have this name.
func CheckClusterName(name string) error {
	if !clusterName.MatchString(name) {
		return fmt.Errorf("cluster name %q: want 1 to 63 small letters, digits and -, and no - at the ends", name)
	}
	return nil
}

// CheckNodeName returns an error if no new node can have this name.
func CheckNodeName(name string) error {
	if !nodeName.MatchString(name) {
		return fmt.Errorf("node id %q: want 1 to 64 letters, digits, _ and -", name)
	}
	return nil
}

// Authority signs the certificates of a cluster's nodes. Whoever has its key can add nodes, and read everything.
type Authority struct {
	cluster string
	cert    *x509.Certificate
	key     crypto.Signer
}

// NewAuthority makes an authority for a cluster with this name.
func NewAuthority(cluster string, now time.Time) (*Authority, error) {
	if err := CheckClusterName(cluster); err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make the authority's key: %w", err)
	}
	cert, err := sign(&x509.Certificate{
		Subject:   pkix.Name{CommonName: "Conclave authority of " + cluster},
		URIs:      []*url.URL{{Scheme: uriScheme, Host: cluster}},
		NotBefore: now.Add(-clockSkew), NotAfter: now.AddDate(authorityYears, 0, 0),
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil, key.Public(), key)
	return &Authority{cluster, cert, key}, err
}

// ParseAuthority reads what Authority.PEM has written.
func ParseAuthority(text []byte) (*Authority, error) {
	certs, key, err := parsePEM(text)
	if err != nil {
		return nil, err
	}
	if len(certs) != 1 || !certs[0].IsCA || len(certs[0].URIs) != 1 || certs[0].URIs[0].Scheme != uriScheme ||
		!isPair(certs[0], key) {
		return nil, errors.New("want the key and the certificate of an authority, as `conclave cert new` writes them")
	}
	return &Authority{certs[0].URIs[0].Host, certs[0], key}, nil
}

// Cluster returns the name of the cluster.
func (a *Authority) Cluster() string { return a.cluster }

// Expires returns when the authority ends, and with it every certificate that it has issued.
func (a *Authority) Expires() time.Time { return a.cert.NotAfter }

// IsIn reports whether a PEM file has the authority's certificate.
func (a *Authority) IsIn(text []byte) bool {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if bytes.Equal(block.Bytes, a.cert.Raw) {
			return true
		}
	}
	return false
}

// PEM returns the authority's certificate and its private key.
func (a *Authority) PEM() ([]byte, error) { return encodePEM(a.cert, a.key) }

// Issue makes a certificate for a node, valid for a year. It returns the file that the node needs: certificate, private
// key, and what Trusted returns. hosts are the names and addresses at which clients reach the cluster, besides this
// machine.
func (a *Authority) Issue(node string, hosts []string, trusted []byte, now time.Time) ([]byte, error) {
	return a.issue(node, hosts, trusted, now, now.AddDate(nodeYears, 0, 0))
}

// IssueLasting is like Issue, but the certificate is valid for as long as the authority. It is for the nodes of
// conclave init: nothing renews their certificates, and an unattended server must not stop after a year.
func (a *Authority) IssueLasting(node string, hosts []string, trusted []byte, now time.Time) ([]byte, error) {
	return a.issue(node, hosts, trusted, now, a.cert.NotAfter)
}

func (a *Authority) issue(node string, hosts []string, trusted []byte, now, until time.Time) ([]byte, error) {
	if err := CheckNodeName(node); err != nil {
		return nil, err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make the key of %s: %w", node, err)
	}
	template := &x509.Certificate{
		Subject:   pkix.Name{CommonName: node},
		URIs:      []*url.URL{{Scheme: uriScheme, Host: a.cluster, Path: "/node/" + node}},
		NotBefore: now.Add(-clockSkew), NotAfter: until, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		DNSNames:    []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1), net.IPv6loopback},
	}
	if template.NotAfter.After(a.cert.NotAfter) {
		template.NotAfter = a.cert.NotAfter // it would end with the authority anyway
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else if hostName.MatchString(host) {
			template.DNSNames = append(template.DNSNames, host)
		} else {
			return nil, fmt.Errorf("host %q: want a name or an IP address, without a port", host)
		}
	}
	cert, err := sign(template, a.cert, key.Public(), a.key)
	if err != nil {
		return nil, err
	}
	text, err := encodePEM(cert, key)
	if err != nil {
		return nil, err
	}
	authorities, err := a.Trusted(trusted)
	return append(text, authorities...), err
}

// Hosts returns the hosts of a node's file, as Issue has taken them.
func Hosts(file []byte) (hosts []string, err error) {
	certs, _, err := parsePEM(file)
	if err != nil {
		return nil, err
	}
	for _, name := range certs[0].DNSNames {
		if name != "localhost" {
			hosts = append(hosts, name)
		}
	}
	for _, ip := range certs[0].IPAddresses {
		if !ip.IsLoopback() {
			hosts = append(hosts, ip.String())
		}
	}
	return hosts, nil
}

// Trusted returns the certificates of a and of the authorities in trusted, which is a file of a node or "". Whoever has
// them knows the nodes of all these authorities. They are no secret.
func (a *Authority) Trusted(trusted []byte) (text []byte, err error) {
	authorities := []*x509.Certificate{a.cert}
	if len(trusted) > 0 {
		certs, _, err := parsePEM(trusted)
		if err != nil {
			return nil, err
		}
		for _, cert := range certs {
			if cert.IsCA && !cert.Equal(a.cert) {
				authorities = append(authorities, cert)
			}
		}
		if len(authorities) == 1 {
			return nil, errors.New("the trusted file has no other authority")
		}
	}
	for _, cert := range authorities {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}
	return text, nil
}

// sign makes a certificate; parent is nil for one that signs itself.
func sign(template, parent *x509.Certificate, public crypto.PublicKey, by crypto.Signer) (*x509.Certificate, error) {
	if parent == nil {
		parent = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, by) // it draws the serial number
	if err != nil {
		return nil, fmt.Errorf("sign the certificate of %s: %w", template.Subject.CommonName, err)
	}
	return x509.ParseCertificate(der)
}

func encodePEM(cert *x509.Certificate, key crypto.Signer) ([]byte, error) {
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer
	for _, block := range []*pem.Block{{Type: "CERTIFICATE", Bytes: cert.Raw}, {Type: "PRIVATE KEY", Bytes: private}} {
		if err := pem.Encode(&b, block); err != nil {
			return nil, err
		}
	}
	return b.Bytes(), nil
}

// parsePEM reads certificates, in their order, and one private key if there is one.
func parsePEM(text []byte) (certs []*x509.Certificate, key crypto.Signer, err error) {
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		switch {
		case block.Type == "CERTIFICATE":
			cert, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return nil, nil, fmt.Errorf("certificate %d: %w", len(certs)+1, err)
			}
			certs = append(certs, cert)
		case strings.HasSuffix(block.Type, "PRIVATE KEY") && key != nil:
			return nil, nil, errors.New("there are two private keys")
		case strings.HasSuffix(block.Type, "PRIVATE KEY"):
			private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
			if err != nil {
				return nil, nil, fmt.Errorf("private key: want PKCS #8: %w", err)
			}
			if key, _ = private.(crypto.Signer); key == nil {
				return nil, nil, errors.New("private key: it cannot sign")
			}
		}
	}
	if len(certs) == 0 {
		return nil, nil, errors.New("no certificate in PEM")
	}
	return certs, key, nil
}

func isPair(cert *x509.Certificate, key crypto.Signer) bool {
	if key == nil {
		return false
	}
	public, ok := cert.PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	return ok && public.Equal(key.Public())
}
