package client

import (
	"context"
	"errors"
	"fmt"

	"conclave/client/wire"
)

// ErrClosed is the error of calls on something that was closed: a Client, a Room, a Watch, a
// Mirror.
var ErrClosed = errors.New("closed")

// InterruptedError is the error of a call that ended before its answer came, because its context
// ended or the Room did. errors.Is finds the reason: context.DeadlineExceeded, ErrClosed and so on.
type InterruptedError struct {
	Do string // what was asked for: "put", "acquire", …
	// MayHaveApplied is true if the request was sent. Then the servers may have made the change, or
	// may still make it. It is never true for reads.
	MayHaveApplied bool
	Err            error // the reason
	Last           error // why the connection is lost, if it is
}

// Error says what is known about the outcome.
func (e *InterruptedError) Error() string {
	known := "nothing was changed"
	if e.MayHaveApplied {
		known = "it may have been applied"
	}
	if e.Last != nil {
		return fmt.Sprintf("%s: %v: %s (%v)", e.Do, e.Err, known, e.Last)
	}
	return fmt.Sprintf("%s: %v: %s", e.Do, e.Err, known)
}

// Unwrap returns the reason.
func (e *InterruptedError) Unwrap() error { return e.Err }

// TokenError is an error of the TokenSource. A call over HTTP returns it. A Room, a watch or a lock asks the source
// again later, unless the error matches ErrForbidden.
type TokenError struct{ Err error }

// Error names the error of the TokenSource.
func (e *TokenError) Error() string { return "get token: " + e.Err.Error() }

// Unwrap returns the error of the TokenSource.
func (e *TokenError) Unwrap() error { return e.Err }

// isStop reports whether the TokenSource has said that there will be no more tokens.
func isStop(err error) bool {
	token, ok := errors.AsType[*TokenError](err)
	return ok && errors.Is(token.Err, ErrForbidden)
}

// CloseError says why a server closed the connection of a Room. Code is a WebSocket close code:
// package wire has those of the protocol as Close… constants. After 4000 to 4099 the Room connects
// again; 4100 to 4199 end it, except that after 4100 it first tries a new token.
type CloseError struct {
	Code int
	Text string
}

// Error names the close code.
func (e *CloseError) Error() string {
	if e.Text == "" {
		return fmt.Sprintf("closed by the server: %d", e.Code)
	}
	return fmt.Sprintf("closed by the server: %d %s", e.Code, e.Text)
}

// Unwrap returns the refusal that the close code stands for, if there is one, so that
// errors.Is(err, ErrSessionEnded) and the like work.
func (e *CloseError) Unwrap() error {
	switch e.Code {
	case wire.CloseUnauthenticated:
		return wire.Errorf(wire.Unauthenticated, "%s", e.Text)
	case wire.CloseForbidden, wire.CloseRemoved:
		return wire.Errorf(wire.Forbidden, "%s", e.Text)
	case wire.CloseSessionEnded:
		return wire.Errorf(wire.SessionEnded, "%s", e.Text)
	case wire.CloseProtocol:
		return wire.Errorf(wire.BadRequest, "%s", e.Text)
	}
	return nil
}

// final reports whether a close code forbids coming back.
func (e *CloseError) final() bool { return e.Code >= 4100 && e.Code <= 4199 }

// The refusals of the servers, one for each code of the protocol. Compare with errors.Is:
//
//	if errors.Is(err, client.ErrConflict) { … }
//
// The error that a call returns says more: it wraps an *Error with the message and the details of
// the server.
var (
	ErrBadRequest      error = &wire.Error{Code: wire.BadRequest}      // malformed; the message names the field
	ErrUnauthenticated error = &wire.Error{Code: wire.Unauthenticated} // no token, or one that is wrong or expired
	ErrForbidden       error = &wire.Error{Code: wire.Forbidden}       // the caller may not do this; see ErrBarred
	ErrNotFound        error = &wire.Error{Code: wire.NotFound}        // no such key, lock, peer or store
	ErrNoSession       error = &wire.Error{Code: wire.NoSession}       // the room has no live session
	ErrConflict        error = &wire.Error{Code: wire.Conflict}        // a condition failed; see ConflictError
	ErrLocked          error = &wire.Error{Code: wire.Locked}          // somebody holds the lock on the key
	ErrStaleFence      error = &wire.Error{Code: wire.StaleFence}      // the lock was lost, or is another caller's
	ErrNotHolder       error = &wire.Error{Code: wire.NotHolder}       // renewed or released a lock that is not held
	ErrLockTimeout     error = &wire.Error{Code: wire.LockTimeout}     // the wait for a lock ended without a grant
	ErrWrongType       error = &wire.Error{Code: wire.WrongType}       // Append to a number, Add to a string, …
	ErrLimitExceeded   error = &wire.Error{Code: wire.LimitExceeded}   // the details name the limit
	ErrRateLimited     error = &wire.Error{Code: wire.RateLimited}     // too many requests; nothing was changed
	ErrSessionEnded    error = &wire.Error{Code: wire.SessionEnded}    // the session that was meant is over
	ErrUnavailable     error = &wire.Error{Code: wire.Unavailable}     // no server could serve it; nothing was changed
	ErrUnknownOutcome  error = &wire.Error{Code: wire.UnknownOutcome}  // it may have been applied
	ErrInternal        error = &wire.Error{Code: wire.Internal}        // a fault of the server; maybe applied
)

// ErrBarred is the ErrForbidden of a user who was removed from the room, and cannot come back until
// its session ends. No new token helps.
var ErrBarred error = &wire.Error{Code: wire.Forbidden, Details: map[string]any{"reason": "barred"}}

// ErrSlowMode is the ErrForbidden of a message that follows the same user's last one sooner than the policy's "every"
// allows. The details have retry_after_ms. Other rules of a policy name themselves in the detail "reason" too.
var ErrSlowMode error = &wire.Error{Code: wire.Forbidden, Details: map[string]any{"reason": "every"}}

// MayHaveApplied reports whether a change may have been made although the call returned err. It is
// false for refusals, and if the request certainly never reached the log. If it is true, read the
// state before you try again.
func MayHaveApplied(err error) bool {
	var interrupted *InterruptedError
	if errors.As(err, &interrupted) {
		return interrupted.MayHaveApplied
	}
	var e *wire.Error
	if errors.As(err, &e) {
		return e.Code == wire.UnknownOutcome || e.Retry == wire.RetryUnknown
	}
	return false
}

// ConflictError is the error of a write whose condition failed. It says what the key is now, so
// that a caller can decide again without another read:
//
//	var conflict *client.ConflictError
//	if errors.As(err, &conflict) { … conflict.Rev … }
//
// It also matches ErrConflict. A conflict that is not about a key (a change of the cluster's
// members, say) has an empty Key.
type ConflictError struct {
	Store, Key string
	Exists     bool   // whether the key exists
	Version    uint64 // its version; 0 if it does not exist
	Rev        uint64 // the revision of its last change; 0 if it does not exist

	*refusal // its Code, Message and Details
}

// refusal lets a type embed an Error and have a method of that name.
type refusal = wire.Error

// Error is the server's message.
func (e *ConflictError) Error() string { return e.refusal.Error() }

// Unwrap returns the refusal, an *Error.
func (e *ConflictError) Unwrap() error { return e.refusal }

// refusalError is the error that a caller gets for a server's refusal.
func refusalError(e *wire.Error) error {
	if e.Code != wire.Conflict {
		return e
	}
	store, _ := e.Details["store"].(string)
	key, _ := e.Details["key"].(string)
	exists, _ := e.Details["exists"].(bool)
	return &ConflictError{store, key, exists, number(e.Details["version"]), number(e.Details["rev"]), e}
}

// number reads a revision out of decoded details; revisions stay below 2^53, so a float64 holds
// them exactly.
func number(v any) uint64 {
	f, ok := v.(float64)
	if !ok || f < 0 {
		return 0
	}
	return uint64(f)
}

// ended reports whether err is the end of ctx itself.
func ended(ctx context.Context, err error) bool {
	return ctx.Err() != nil && errors.Is(err, ctx.Err())
}
