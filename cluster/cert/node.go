package cert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"
)

// Node is the certificate by which a node proves its id to the others, and by which it knows them. Its file has the
// node's certificate, the private key, and the authorities that the node trusts. Authority.Issue makes such files. The
// system's authorities do not count.
type Node struct {
	*Certificate
	cluster string
}

// OpenNode reads a node's file. It must be for a node of this cluster. log may be nil.
func OpenNode(path, cluster string, log *slog.Logger) (*Node, error) {
	return OpenNodeTrusting(path, nil, cluster, log)
}

// OpenNodeTrusting is like OpenNode, but if there are caFiles, the node trusts only the authorities in them. An
// authority that has signed another one in the same file is not trusted, so a file may have a whole chain.
func OpenNodeTrusting(path string, caFiles []string, cluster string, log *slog.Logger) (*Node, error) {
	if err := CheckClusterName(cluster); err != nil {
		return nil, err
	}
	c, err := open(append([]string{path}, caFiles...), log, func(texts [][]byte) (*content, error) {
		return parseNode(texts[0], texts[1:], cluster)
	})
	if err != nil {
		return nil, err
	}
	return &Node{c, cluster}, nil
}

// ID returns the id of the node that the certificate is for.
func (n *Node) ID() string { return n.now.Load().node }

func parseNode(text []byte, caTexts [][]byte, cluster string) (*content, error) {
	certs, key, err := parsePEM(text)
	if err != nil {
		return nil, err
	}
	if !isPair(certs[0], key) {
		return nil, errors.New("want the node's certificate first, and its private key")
	}
	node, err := nodeOf(certs[0], cluster)
	if err != nil {
		return nil, err
	}
	trusted := certs[1:]
	if len(caTexts) > 0 {
		if trusted, err = lowestAuthorities(caTexts); err != nil {
			return nil, err
		}
	}
	authorities := x509.NewCertPool()
	for _, cert := range trusted {
		if cert.IsCA {
			authorities.AddCert(cert)
		}
	}
	// A file that would not convince its own node is refused, with the reason: it may have expired.
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if err := verify(certs[0], authorities, usage); err != nil {
			return nil, err
		}
	}
	own := tls.Certificate{Certificate: [][]byte{certs[0].Raw}, PrivateKey: key, Leaf: certs[0]}
	return &content{own: own, node: node, authorities: authorities}, nil
}

// lowestAuthorities returns the certificates of each file that have not signed another authority in that file.
func lowestAuthorities(files [][]byte) (lowest []*x509.Certificate, err error) {
	for _, text := range files {
		certs, _, err := parsePEM(text)
		if err != nil {
			return nil, err
		}
		for _, cert := range certs {
			isBelow := func(other *x509.Certificate) bool {
				return other.IsCA && !bytes.Equal(other.RawSubjectPublicKeyInfo, cert.RawSubjectPublicKeyInfo) &&
					other.CheckSignatureFrom(cert) == nil
			}
			if !slices.ContainsFunc(certs, isBelow) {
				lowest = append(lowest, cert)
			}
		}
	}
	return lowest, nil
}

// nodeOf returns the id of the node that a certificate is for. A certificate with another URI, or without one, is that
// of no node of the cluster, whoever has signed it.
func nodeOf(cert *x509.Certificate, cluster string) (string, error) {
	if len(cert.URIs) != 1 {
		return "", fmt.Errorf("the certificate of %q has %d URIs, that of a node has one", cert.Subject.CommonName,
			len(cert.URIs))
	}
	uri := cert.URIs[0]
	node, ok := strings.CutPrefix(uri.Path, "/node/")
	if !ok || node == "" || uri.Scheme != uriScheme || uri.Host != cluster || uri.RawQuery != "" ||
		uri.Fragment != "" || uri.User != nil {
		return "", fmt.Errorf("the certificate is for %s, not for a node of %s://%s", uri, uriScheme, cluster)
	}
	return node, nil
}

func verify(cert *x509.Certificate, authorities *x509.CertPool, usage x509.ExtKeyUsage) error {
	// The text of x509 has the present time, so it would be a new one in each log line.
	if now := time.Now(); now.After(cert.NotAfter) {
		return fmt.Errorf("the certificate of %q has expired on %s", cert.Subject.CommonName,
			cert.NotAfter.UTC().Format(time.DateTime))
	}
	_, err := cert.Verify(x509.VerifyOptions{Roots: authorities, KeyUsages: []x509.ExtKeyUsage{usage}})
	return err
}

// Server returns the settings for the accepting side of connections between nodes, Client those for the dialling side.
// Each side refuses whoever is no node of the cluster. Which node it is must be compared with what it says: see Check.
func (n *Node) Server() *tls.Config {
	return &tls.Config{
		MinVersion:     tls.VersionTLS13,
		GetCertificate: n.get,
		// The authorities may change, so VerifyConnection checks the certificate.
		ClientAuth:                  tls.RequireAnyClientCert,
		VerifyConnection:            func(s tls.ConnectionState) error { return n.verify(s, x509.ExtKeyUsageClientAuth) },
		SessionTicketsDisabled:      true,
		DynamicRecordSizingDisabled: true, // it is for browsers; entries and snapshots are long
	}
}

// Client returns the settings for the dialling side; see Server.
func (n *Node) Client() *tls.Config {
	return &tls.Config{
		MinVersion:                  tls.VersionTLS13,
		GetClientCertificate:        func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return n.get(nil) },
		InsecureSkipVerify:          true, // it would compare host names. VerifyConnection checks everything else
		VerifyConnection:            func(s tls.ConnectionState) error { return n.verify(s, x509.ExtKeyUsageServerAuth) },
		DynamicRecordSizingDisabled: true,
	}
}

func (n *Node) verify(s tls.ConnectionState, usage x509.ExtKeyUsage) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the other side has no certificate")
	}
	leaf := s.PeerCertificates[0]
	err := verify(leaf, n.now.Load().authorities, usage)
	if err == nil {
		_, err = nodeOf(leaf, n.cluster)
	}
	return err
}

// Check returns an error if the other side of a connection is not the node that it says it is.
func (n *Node) Check(s tls.ConnectionState, node string) error {
	return n.CheckCalled(s, node, func(name string) bool { return name == node })
}

// CheckCalled is Check for a node that may have several names. called reports whether it has one.
func (n *Node) CheckCalled(s tls.ConnectionState, node string, called func(name string) bool) error {
	if len(s.PeerCertificates) == 0 {
		return errors.New("the other side has no certificate")
	}
	certified, err := nodeOf(s.PeerCertificates[0], n.cluster)
	if err == nil && !called(certified) {
		err = fmt.Errorf("a node says that it is %s, and has the certificate of %s", node, certified)
	}
	return err
}

// Trusts reports whether the authority that has signed the other side's certificate is still trusted. It does not
// matter whether the certificate has expired meanwhile.
func (n *Node) Trusts(s tls.ConnectionState) bool {
	if len(s.PeerCertificates) == 0 {
		return false
	}
	leaf, at := s.PeerCertificates[0], time.Now()
	if at.After(leaf.NotAfter) {
		at = leaf.NotAfter
	}
	_, err := leaf.Verify(x509.VerifyOptions{
		Roots: n.now.Load().authorities, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	return err == nil
}
