package cert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"conclave/internal/usertext"
)

// warnDays is how many days before the end of a certificate the log begins to warn, once a day.
const warnDays = 30

// Certificate is a certificate with its private key. Look reads its files again. If they cannot be used then, the old
// certificate stays.
type Certificate struct {
	files []string
	parse func(texts [][]byte) (*content, error)
	log   *slog.Logger
	now   atomic.Pointer[content]

	mu     sync.Mutex // held by Look; guards what follows
	failed string     // why the files could not be used at the last look; "" if they could
	told   string     // the last failure that was logged
	days   int        // that were left at the last warning
}

// content is what the files have. It is immutable.
type content struct {
	texts       [][]byte
	own         tls.Certificate
	node        string         // of a node's file
	authorities *x509.CertPool // of a node's file
}

// OpenPair reads the certificate that a server shows to its clients, and its private key, both in PEM. Certificates of
// authorities in between follow the server's own. key may be the same file.
func OpenPair(cert, key string, log *slog.Logger) (*Certificate, error) {
	return open([]string{cert, key}, log, func(texts [][]byte) (*content, error) {
		own, err := tls.X509KeyPair(texts[0], texts[1])
		return &content{own: own}, err
	})
}

func open(files []string, log *slog.Logger, parse func([][]byte) (*content, error)) (*Certificate, error) {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	c := &Certificate{files: files, parse: parse, log: log, days: math.MaxInt}
	texts, err := c.read()
	if err != nil {
		return nil, err
	}
	current, err := c.use(texts)
	if err != nil {
		return nil, err
	}
	c.now.Store(current)
	return c, nil
}

func (c *Certificate) read() (texts [][]byte, err error) {
	for _, file := range c.files {
		text, err := usertext.ReadPEM(file)
		if err != nil {
			return nil, err // it names the file
		}
		texts = append(texts, text)
	}
	return texts, nil
}

// use parses the content of the files.
func (c *Certificate) use(texts [][]byte) (*content, error) {
	next, err := c.parse(texts)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", c.name(), err)
	}
	next.texts = texts
	return next, nil
}

func (c *Certificate) name() string { return strings.Join(slices.Compact(slices.Clone(c.files)), ", ") }

// Problem says what an operator must do about the files, or returns "". It reports files that the next start would
// refuse, and a certificate in its last 30 days, or in the last fifth of a shorter life.
func (c *Certificate) Problem() string {
	leaf := c.now.Load().own.Leaf
	left, date := time.Until(leaf.NotAfter), leaf.NotAfter.UTC().Format("2006-01-02 15:04 UTC")
	texts, err := c.read()
	if err == nil {
		var next *content
		if next, err = c.use(texts); err == nil {
			err = c.mayReplace(c.now.Load(), next)
		}
	}
	switch {
	case left < 0:
		return fmt.Sprintf("the certificate in %s expired on %s, so new connections are refused: replace the file",
			c.files[0], date)
	case err != nil:
		return fmt.Sprintf("a certificate cannot be used, and the node will not start again until you fix it: %v", err)
	case left < min(warnDays*24*time.Hour, leaf.NotAfter.Sub(leaf.NotBefore)/5):
		return fmt.Sprintf("the certificate in %s expires on %s: replace the file before then", c.files[0], date)
	}
	return ""
}

// Expires returns when the certificate ends. The other side of a new connection refuses it then.
func (c *Certificate) Expires() time.Time { return c.now.Load().own.Leaf.NotAfter }

// Look reads the files again, and reports whether it uses new ones now. Call it every second or so: it also warns
// before the certificate ends.
//
// Programs that renew certificates write several files, or a file in several parts. So a failure is logged only if the
// next look finds the same.
func (c *Certificate) Look() (changed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	old := c.now.Load()
	texts, err := c.read()
	if err == nil && !slices.EqualFunc(texts, old.texts, bytes.Equal) {
		var next *content
		if next, err = c.use(texts); err == nil {
			err = c.mayReplace(old, next)
		}
		if err == nil {
			c.now.Store(next)
			c.days, changed = math.MaxInt, true
			c.log.Info("a new certificate is in use", "file", c.name(), "expires", next.own.Leaf.NotAfter)
		}
	}
	switch {
	case err == nil:
		c.failed, c.told = "", ""
	case err.Error() != c.failed:
		c.failed = err.Error()
	case c.told != c.failed:
		c.told = c.failed
		c.log.Error("a new certificate cannot be used; the old one stays in use", "error", err)
	}
	c.warn()
	return changed
}

func (c *Certificate) mayReplace(old, next *content) error {
	switch expires := next.own.Leaf.NotAfter; {
	case next.node != old.node:
		return fmt.Errorf("%s: the certificate is for %s, and this node is %s", c.name(), next.node, old.node)
	case time.Now().After(expires):
		return fmt.Errorf("%s: the certificate has expired on %s", c.name(), expires.UTC().Format(time.DateTime))
	}
	return nil
}

// warn logs once a day that the certificate in use ends soon, or has ended.
func (c *Certificate) warn() {
	expires := c.Expires()
	days := int(math.Floor(time.Until(expires).Hours() / 24))
	if days >= warnDays || days >= c.days {
		return
	}
	c.days = days
	if days < 0 {
		c.log.Error("the certificate has expired, and new connections are refused: replace the file", "file", c.name(),
			"expired", expires)
		return
	}
	c.log.Warn("the certificate expires soon: replace the file", "file", c.name(), "expires", expires, "days", days)
}

// ForClients returns the settings of a server that shows the certificate to its clients, over HTTP/1.1.
func (c *Certificate) ForClients(minVersion uint16) *tls.Config {
	return &tls.Config{
		MinVersion:                  minVersion,
		NextProtos:                  []string{"http/1.1"},
		GetCertificate:              c.get,
		DynamicRecordSizingDisabled: true, // it would write a large answer in pieces of one packet
	}
}

func (c *Certificate) get(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	return &c.now.Load().own, nil
}
