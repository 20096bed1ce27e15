package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"syscall"

	"conclave/client/wire"
	"conclave/internal/errno"
)

var (
	// remembered are the refusals that the servers give only after they have looked for an earlier copy of the request.
	remembered = []wire.Code{
		wire.Conflict, wire.Locked, wire.StaleFence, wire.NotHolder, wire.LockTimeout, wire.WrongType, wire.NotFound,
	}
	// rememberedInSequence adds what they remember only under the client's own keys.
	rememberedInSequence = append(slices.Clip(remembered), wire.NoSession)
	// settleLocks adds the end of the session, which leaves no lock whatever an earlier copy has done.
	settleLocks = append(slices.Clip(rememberedInSequence), wire.SessionEnded)
	// settleRenewals adds why a lease cannot be extended any further.
	settleRenewals = append(slices.Clip(settleLocks), wire.LimitExceeded, wire.Unauthenticated, wire.Forbidden)
)

// verdict returns the error of a call whose last attempt has failed with err. It decides between "not applied" and
// "unknown": after an attempt that may have been applied, only a remembered response says what became of it.
func (c *call) verdict(err error) error {
	e, _ := errors.AsType[*wire.Error](err)
	switch {
	case MayHaveApplied(err):
		return err
	case isFinalRefusal(err) && (!c.unsure || slices.Contains(c.settledBy, e.Code)):
		return err
	case c.unsure:
		return wire.Errorf(wire.UnknownOutcome, "%s may have been applied by an earlier attempt; the last one: %v",
			c.name(), err)
	}
	return err
}

// isFinalRefusal reports whether a node itself has refused a request for good, or the token source has said stop. Its
// other errors are never final, although it may have got them from a node.
func isFinalRefusal(err error) bool {
	if isStop(err) {
		return true
	}
	e, ok := errors.AsType[*wire.Error](err)
	return ok && e.Retry == wire.RetryNever && !errors.As(err, new(foreignError)) && !errors.As(err, new(*TokenError))
}

// notAnswered returns the error of a request without an answer. sent is false if there was no
// connection for it. The end of the caller's context stays as it is.
func notAnswered(parent context.Context, c *call, base serverURL, err error, sent bool) error {
	if parent.Err() != nil {
		return parent.Err()
	}
	if request, ok := errors.AsType[*url.Error](err); ok {
		err = request.Err // its own text would repeat the address
	}
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return &certificateError{wire.Errorf(wire.Unavailable, "%s: %v", base, err)}
	case !sent && errno.Is(err, syscall.ECONNREFUSED) && !viaProxy(err):
		return wire.Errorf(wire.Unavailable,
			"%s: connection refused; check that a node is running at this address", base)
	case !sent && (errno.Is(err, syscall.EMFILE) || errno.Is(err, syscall.ENFILE)):
		return noFilesError{wire.Errorf(wire.Unavailable, "%s: %v", base, err)}
	case !sent:
		return wire.Errorf(wire.Unavailable, "%s: %v", base, err)
	}
	return wire.Errorf(wire.UnknownOutcome, "%s at %s: %v", c.name(), base, err)
}

// noFilesError says that this process has run out of files. Moving to another server would only lose the connections
// that it has.
type noFilesError struct{ error }

func (e noFilesError) Unwrap() error { return e.error }

// viaProxy reports whether it is the connection to an HTTP proxy that has failed, and not that to the server.
func viaProxy(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "proxyconnect"
}

// certificateError says that the certificate of a server is expired, of an unknown authority, or of
// another host. Another server may have a good one, but waiting does not help.
type certificateError struct{ refused *wire.Error }

func (e *certificateError) Error() string { return e.refused.Error() }
func (e *certificateError) Unwrap() error { return e.refused }

// readError returns the error of a read. It has no outcome that could be unknown.
func readError(err error) error {
	var e *wire.Error
	if errors.As(err, &e) && e.Code == wire.UnknownOutcome {
		return wire.Errorf(wire.Unavailable, "%s", e.Message)
	}
	return err
}

// answerError is the error of an answer that is not a success.
func answerError(resp *http.Response) error { return refusalIn(headOf(resp), refusalBody(resp)) }

// refusalBody reads as much of a refusal as it can.
func refusalBody(resp *http.Response) []byte {
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	return body
}

func refusalIn(h head, body []byte) error {
	if refused := problemError(body); refused != nil {
		return refused
	}
	return foreignResponse(h, body)
}

// foreignError is a response that is not a node's, such as a proxy's own page.
type foreignError struct{ error }

func (e foreignError) Unwrap() error { return e.error }

// foreignResponse returns the error for a response that is not a node's. A proxy refuses a request before it forwards it,
// but it may fail afterwards.
func foreignResponse(h head, body []byte) error {
	code, text := wire.BadRequest, fmt.Sprintf("%q", bytes.TrimSpace(body[:min(len(body), 200)]))
	switch status := h.status; {
	case status < 300:
		code, text = wire.UnknownOutcome, "this is not the response of a Conclave node to this request: "+text
	case status < 400:
		text = fmt.Sprintf("redirected to %q: use that server address", h.location)
	case status == http.StatusTooManyRequests:
		code = wire.RateLimited
	case status >= 500:
		code = wire.UnknownOutcome
	}
	return foreignError{wire.Errorf(code, "%d %s: %s", h.status, http.StatusText(h.status), text)}
}

// problemError reads the problem document of a refusal. It returns nil if the body is not one.
func problemError(body []byte) error {
	var p wire.Problem
	if json.Unmarshal(body, &p) != nil || p.Code == "" || p.Retry == "" {
		return nil
	}
	message := p.Detail
	if message == "" {
		message = p.Title
	}
	if p.Code == wire.NoSession {
		message = "the room has no live session; to open a persistent one, write or lock with client.OpenLasting()"
		if room, ok := p.Details["room"].(string); ok { // one of a transaction's rooms
			message = fmt.Sprintf("the room %q has no live session; to open a persistent one, "+
				"name it in Config.LastingRooms, or pass client.OpenLasting() to Tx.Room", room)
		}
	}
	return refusalError(&wire.Error{Code: p.Code, Message: message, Retry: p.Retry, Details: p.Details})
}

// decodeSuccess decodes a response into out, which may be nil. It refuses one that lacks the shape of this call's.
func (c *call) decodeSuccess(h head, body []byte, out any) error {
	if page, isList := out.(*Entries); isList && decodePage(body, page) {
		return nil
	}
	if out == nil {
		out = new(struct{ Rev, Members, Used, Level any }) // of a write, and of changes to members, limits and the log level
	}
	fresh := reflect.New(reflect.TypeOf(out).Elem()) // a retry must not find the fields of a foreign response in out
	if json.Unmarshal(body, fresh.Interface()) != nil || !c.hasShape(h, body, fresh) {
		return foreignResponse(h, body)
	}
	reflect.ValueOf(out).Elem().Set(fresh.Elem())
	return nil
}

// hasShape checks the fields on which callers rely. For other calls it is enough that a node has sent the response, or,
// if a proxy drops unknown headers, that it has any of the expected fields.
func (c *call) hasShape(h head, body []byte, decoded reflect.Value) bool {
	fromNode := h.rev != ""
	switch out := decoded.Interface().(type) {
	case *outcome:
		return bytes.Contains(body, []byte(`"rev"`)) && out.Key == ""
	case *TxnResult:
		return bytes.Contains(body, []byte(`"applied"`))
	case *wire.SealsResult:
		return out.Sealed > 0
	case *wire.Valid:
		return bytes.Contains(body, []byte(`"valid"`))
	case *Grant:
		if c.method == http.MethodPost {
			return out.Fence > 0
		}
		return bytes.Contains(body, []byte(`"expires_in_ms"`)) || fromNode // a peer's lock may have no TTL
	}
	return fromNode || !decoded.Elem().IsZero()
}
