package webhook

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"conclave/fsm"
)

const (
	answerLimit    = 15 * time.Second // for one request, with its answer
	maxAnswerBytes = 64 << 10         // are read, so that the connection can be used again
	maxErrorBytes  = 200
)

// Message is what a receiver gets.
type Message struct {
	ID      string // the same in every attempt
	Body    []byte
	Partial bool // the state was left out, and the receiver may come for it
}

// Sender makes signed requests. Any number of goroutines may use it.
type Sender struct {
	Secret    func(key string) ([]byte, error) // of a key of the keys file
	Agent     string
	Transport http.RoundTripper
}

// NewTransport returns the transport for a Sender. It uses the proxy that the environment names.
//
// An HTTP/2 connection outlives a request that times out. Without pings, one that has fallen silent would take all
// further requests until TCP gives up.
func NewTransport() *http.Transport {
	t := http.DefaultTransport.(*http.Transport).Clone()
	t.MaxIdleConnsPerHost, t.MaxResponseHeaderBytes = atOnce, maxAnswerBytes
	t.HTTP2 = &http.HTTP2Config{SendPingTimeout: answerLimit * 2 / 3, PingTimeout: answerLimit / 3}
	return t
}

// Answer is how a request has ended.
type Answer struct {
	fsm.Attempt
	RetryAfter time.Duration // that the receiver asks for
}

// Send makes one request.
func (s *Sender) Send(ctx context.Context, to *fsm.WebhookSettings, m Message) Answer {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	a := Answer{Attempt: fsm.Attempt{At: time.Now().UnixMilli()}}
	resp, err := s.post(ctx, to, m)
	if errors.Is(err, context.DeadlineExceeded) { // the idle connections may be dead too, and each would cost an attempt
		(&http.Client{Transport: s.Transport}).CloseIdleConnections()
	}
	if err != nil {
		a.Error = describe(err)
		return a
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxAnswerBytes) // only the status counts
	a.Status = resp.StatusCode
	a.RetryAfter = retryAfter(resp.Header, time.Now())
	return a
}

// retryAfter reads Retry-After, which has seconds or a date (RFC 9110, section 10.2.3). A date is measured against the
// response's own Date, so that the receiver's clock need not agree with ours.
func retryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	until, err := http.ParseTime(text)
	if err != nil {
		return 0
	}
	if sent, err := http.ParseTime(h.Get("Date")); err == nil {
		now = sent
	}
	return max(0, until.Sub(now))
}

func (s *Sender) post(ctx context.Context, to *fsm.WebhookSettings, m Message) (*http.Response, error) {
	secret, err := s.Secret(to.Key)
	if err != nil {
		return nil, err
	}
	signer, err := standard.NewWebhookRaw(secret)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	signature, err := signer.Sign(m.ID, now, m.Body)
	if err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, bytes.NewReader(m.Body))
	if err != nil {
		return nil, errors.New("the URL is malformed")
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", s.Agent)
	req.Header.Set(standard.HeaderWebhookID, m.ID)
	req.Header.Set(standard.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	req.Header.Set(standard.HeaderWebhookSignature, signature)
	client := http.Client{
		Transport:     s.Transport,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	return client.Do(req)
}

// describe returns the text of an error without the URL, and without what the receiver has sent, which may repeat it.
func describe(err error) string {
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Sprintf("no response within %v", answerLimit)
	}
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return "the receiver's certificate is signed by an unknown authority; " +
			"for a private CA, start every node with SSL_CERT_FILE set to a PEM file that has it"
	}
	text := err.Error()
	if request, ok := errors.AsType[*url.Error](err); ok {
		text, _, _ = strings.Cut(request.Err.Error(), ` "`)
	}
	return strings.ToValidUTF8(strings.ReplaceAll(text[:min(len(text), maxErrorBytes)], "\x00", ""), "")
}
