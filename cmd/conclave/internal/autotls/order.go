package autotls

import (
	"context"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/crypto/acme"

	"conclave/cmd/conclave/internal/cli"
)

// renew orders a certificate with a new key, and serves it.
func (m *Manager) renew(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	client, err := m.register(ctx)
	if err != nil {
		return err
	}
	order, err := client.AuthorizeOrder(ctx, acme.DomainIDs(m.cfg.Domain))
	if err != nil {
		return err
	}
	for _, url := range order.AuthzURLs {
		if err := m.authorize(ctx, client, url); err != nil {
			return err
		}
	}
	key, text, err := newKey()
	if err != nil {
		return err
	}
	chain, err := m.finalize(ctx, client, order, key)
	if err != nil {
		return err
	}
	for _, der := range chain {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})...)
	}
	if err := m.use(text); err != nil {
		return fmt.Errorf("check the new certificate: %w", err)
	}
	m.unsaved, m.suggested = text, time.Time{}
	return nil
}

// register returns a client with the node's account, which it creates if necessary.
func (m *Manager) register(ctx context.Context) (*acme.Client, error) {
	key, err := m.accountKey()
	if err != nil {
		return nil, err
	}
	client := &acme.Client{
		Key: key, DirectoryURL: m.cfg.URL.String(), HTTPClient: m.cfg.HTTP, UserAgent: "conclave/" + cli.Version,
		// By default the library waits out a rate limit or an outage in silence. Retry only stale nonces (400).
		RetryBackoff: func(n int, _ *http.Request, response *http.Response) time.Duration {
			if n > 10 || response == nil || response.StatusCode != http.StatusBadRequest {
				return 0
			}
			return 100 * time.Millisecond
		},
	}
	if m.cfg.Binding != nil { // some CAs accept a binding only once
		if _, err := client.GetReg(ctx, ""); err == nil {
			return client, nil
		}
	}
	account := acme.Account{ExternalAccountBinding: m.cfg.Binding}
	if m.cfg.Email != "" {
		account.Contact = []string{"mailto:" + m.cfg.Email}
	}
	if _, err = client.Register(ctx, &account, acme.AcceptTOS); errors.Is(err, acme.ErrAccountAlreadyExists) {
		err = nil
	}
	return client, err
}

func (m *Manager) accountKey() (crypto.Signer, error) {
	if err := os.MkdirAll(m.dir, 0o700); err != nil {
		return nil, err
	}
	path := filepath.Join(m.dir, "account.key")
	text, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if block, _ := pem.Decode(text); block != nil {
		if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
			return key, nil
		}
	}
	key, text, err := newKey() // an account holds nothing that the node needs, so a damaged key is replaced too
	if err != nil {
		return nil, err
	}
	return key, cli.WriteSecret(path, text)
}

func newKey() (*ecdsa.PrivateKey, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return key, pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

// authorize proves to the CA that this node controls the host name.
func (m *Manager) authorize(ctx context.Context, client *acme.Client, url string) error {
	authz, err := client.GetAuthorization(ctx, url)
	if err != nil || authz.Status == acme.StatusValid {
		return err
	}
	i := slices.IndexFunc(authz.Challenges, func(c *acme.Challenge) bool { return c.Type == "tls-alpn-01" })
	if i < 0 {
		return errors.New("it does not offer the TLS-ALPN-01 challenge")
	}
	proof, err := client.TLSALPN01ChallengeCert(authz.Challenges[i].Token, m.cfg.Domain)
	if err != nil {
		return err
	}
	m.challenge.Store(&proof)
	defer m.challenge.Store(nil)
	if _, err := client.Accept(ctx, authz.Challenges[i]); err != nil {
		return err
	}
	_, err = client.WaitAuthorization(ctx, url)
	return err
}

// finalize returns the certificate chain of an authorized order.
func (m *Manager) finalize(
	ctx context.Context, c *acme.Client, order *acme.Order, key crypto.Signer,
) ([][]byte, error) {
	if _, err := c.WaitOrder(ctx, order.URI); err != nil {
		return nil, err
	}
	request := &x509.CertificateRequest{DNSNames: []string{m.cfg.Domain}}
	csr, err := x509.CreateCertificateRequest(rand.Reader, request, key)
	if err != nil {
		return nil, err
	}
	chain, _, err := c.CreateOrderCert(ctx, order.FinalizeURL, csr, true)
	if _, refused := errors.AsType[*acme.Error](err); err == nil || refused {
		return chain, err
	}
	// The library polls the Location of the response, which RFC 8555 does not require. The order may have succeeded.
	issued, waitErr := c.WaitOrder(ctx, order.URI)
	if waitErr != nil || issued.CertURL == "" {
		return nil, errors.Join(waitErr, err)
	}
	return c.FetchCert(ctx, issued.CertURL, true)
}
