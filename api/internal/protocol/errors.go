package protocol

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"conclave/access"
	"conclave/access/token"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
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
	message := r.Message
	switch { // advice is added here, because the messages of the state machine are part of its rules
	case message == "":
		message = string(code)
	case code == wire.NoSession:
		message = "the room has no live session; add ?lasting=true to a write to open a persistent one, " +
			"or ?open_ms= for a temporary one, or use PUT /v1/rooms/{room}"
	case r.Details.Constraint != "":
		message += ": " + access.Mismatch{Field: r.Details.Field, Constraint: r.Details.Constraint}.String()
	case r.Details.ConditionKey != "":
		message += fmt.Sprintf("; the condition is on the key %q", r.Details.ConditionKey)
	case r.Details.Limit == "request_memory" && r.Details.Max == 0:
		message += ": the cluster's limit bytes, or the caller's share of it, is used up; " +
			"end rooms that are not needed, or raise it with conclave cluster limits"
	case r.Details.Limit == "request_memory":
		message += ": each Idempotency-Key is kept for ten minutes; let a current client choose the keys, " +
			"or number them and send Idempotency-Floor. A nearly full cluster also keeps fewer: see conclave cluster limits"
	case r.Details.Limit == "command_keys":
		message += fmt.Sprintf(": one request changes at most %d keys of a store; delete by longer prefixes, "+
			"or write and delete the keys in steps, as conclave room import --prune does", r.Details.Max)
	case code == wire.LimitExceeded && r.Details.Reason == "" &&
		(isOfProfile(r.Details.Limit) || r.Details.Limit == "session_keys"):
		message += howToRaise(&r.Details)
	}
	e := wire.Errorf(code, "%s", message)
	d := &r.Details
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
		{"store", d.Store},
		{"key", d.Key},
		{"owner", d.Owner},
		{"type", d.Type},
		{"reason", d.Reason},
		{"action", d.Action},
		{"topic", d.Topic},
		{"field", d.Field},
		{"constraint", d.Constraint},
		{"feature", d.Feature},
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

// howToRaise continues the message of a refusal for a limit of the room's profile.
func howToRaise(d *fsm.Details) string {
	numbers := fmt.Sprintf(": %d is more than %d", d.Actual, d.Max)
	if d.Actual == 0 { // the caller may not know it
		numbers = fmt.Sprintf(": at most %d", d.Max)
	}
	large := fsm.LargeLimits()
	most, isData := map[string]int{
		"session_keys": 0, "keys_per_store": large.KeysPerStore, "session_bytes": large.SessionBytes, "locks": large.Locks,
	}[d.Limit]
	if d.Limit == "value_bytes" && max(d.Actual, d.Max+1) > int64(large.ValueBytes) {
		return numbers + "; no built-in profile allows that much, so split the value"
	}
	if isData && max(d.Actual, d.Max+1) > int64(most) {
		return numbers + "; no built-in profile allows that much, so spread the data over several rooms"
	}
	return numbers + "; unless the policy names a profile, a backend can choose a larger one, " +
		"as in: conclave room open ROOM --profile large --raise"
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

// Marshal encodes a value that this package has made. Unlike json.Marshal it does not escape "<", ">" and
// "&" in values.
func Marshal(v any) []byte {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		panic("api: encode a response: " + err.Error())
	}
	return bytes.TrimRight(b.Bytes(), "\n")
}
