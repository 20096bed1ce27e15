package protocol

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
	"conclave/internal/plainjson"
)

// RetryAfter is the Retry-After of errors that are safe to repeat and do not set their own, in
// milliseconds. A cluster needs about that long to elect a leader.
const RetryAfter = 1_000

// WireError translates any error into one of the protocol. An unknown kind of error is a bug: it becomes
// "internal", and its text stays out of the answer.
func WireError(err error) *wire.Error {
	var (
		known       *wire.Error
		refused     *fsm.Refusal
		unavailable *cluster.UnavailableError
		unknown     *cluster.UnknownError
		stranger    *token.Error
	)
	switch {
	case errors.As(err, &known):
		return known
	case errors.As(err, &refused):
		return Refusal(refused)
	case errors.As(err, &stranger):
		return wire.Errorf(wire.Unauthenticated, "%s", stranger.Message).With("reason", string(stranger.Reason))
	case errors.As(err, &unavailable):
		return wire.Errorf(wire.Unavailable, "%s", unavailable.Reason)
	case errors.As(err, &unknown):
		return wire.Errorf(wire.UnknownOutcome, "%s", unknown.Reason)
	// The request ended before the cluster answered, so its outcome is unknown.
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return wire.Errorf(wire.UnknownOutcome, "the request ended before the cluster had responded")
	}
	return wire.Errorf(wire.Internal, "internal error")
}

// BadRequest refuses one member, parameter or header of a request.
func BadRequest(field, format string, args ...any) *wire.Error {
	return wire.Errorf(wire.BadRequest, "%s: %s", field, fmt.Sprintf(format, args...)).With("field", field)
}

// Refusal translates a refusal of the state machine, with those details that are set.
func Refusal(r *fsm.Refusal) *wire.Error {
	code := wire.Code(r.Code)
	if _, ok := wire.Codes[code]; !ok {
		return wire.Errorf(wire.Internal, "refused with the unknown code %q", r.Code)
	}
	e := wire.Errorf(code, "%s", messageOf(r))
	d := &r.Details
	if d.Room != "" {
		e.Message = fmt.Sprintf("room %q: %s", d.Room, e.Message)
	}
	switch {
	case d.Exists != nil: // a conflict over an entry
		e.With("exists", *d.Exists).With("version", d.Version).With("rev", d.Rev)
	case d.Rev != 0: // a conflict over the configuration
		e.With("rev", d.Rev)
	}
	if code == wire.LimitExceeded {
		e.With("limit", d.Limit).With("max", d.Max).With("actual", d.Actual)
	}
	if code == wire.UnknownOutcome && d.Reason == "forgotten" {
		e.Retry = wire.RetryNever // the id is older than what is remembered, so a repeat cannot help
	}
	for _, s := range []struct{ name, value string }{
		{"room", d.Room},
		{"store", d.Store},
		{"key", d.Key},
		{"owner", d.Owner},
		{"type", d.Type},
		{"reason", d.Reason},
		{"action", d.Action},
		{"topic", d.Topic},
		{"field", d.Field},
		{"constraint", d.Constraint},
		{"condition_store", d.ConditionStore},
		{"condition_key", d.ConditionKey},
	} {
		if s.value != "" {
			e.With(s.name, s.value)
		}
	}
	if d.RetryAfter != 0 {
		e = e.With("retry_after_ms", int(d.RetryAfter))
	}
	if d.Fence != 0 {
		e.With("fence", d.Fence)
	}
	if d.Value != nil {
		e.With("value", json.RawMessage(d.Value))
	}
	if d.Index != nil {
		e.With("index", *d.Index)
	}
	return e
}

// Outcome is the error of a command: err if it did not get a result, else its refusal.
func Outcome(r *fsm.Result, err error) error {
	if err != nil {
		return err
	}
	if r.Refusal != nil {
		return r.Refusal
	}
	return nil
}

// Marshal encodes a value that this package has made.
func Marshal(v any) []byte {
	text, err := plainjson.Marshal(v)
	if err != nil {
		panic("api: encode a response: " + err.Error())
	}
	return text
}
