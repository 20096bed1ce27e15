package protocol

import (
	"fmt"

	"conclave/access"
	"conclave/client/wire"
	"conclave/fsm"
)

const chooseNoKeys = "each Idempotency-Key that a caller chooses is remembered for ten minutes; let a client library " +
	"choose the keys, or number them in the form ~NAME~NUMBER"

// messageOf returns the message of a refusal, with its explanation or remedy.
func messageOf(r *fsm.Refusal) string {
	code, message := wire.Code(r.Code), r.Message
	switch { // advice is added here, because the messages of the state machine are part of its rules
	case message == "":
		message = string(code)
	case code == wire.NoSession && r.Details.Room != "":
		message = "the room has no live session; to open it with this transaction, ask for lasting or open_ms for this room"
	case code == wire.NoSession:
		message = "the room has no live session; add ?lasting=true to a write to open a persistent one, " +
			"or ?open_ms= for a temporary one, or use PUT /v1/rooms/{room}"
	case code == wire.WrongType && r.Details.Type != "":
		message = "the operation cannot be applied to a stored value of type " + r.Details.Type
	case r.Details.Constraint != "":
		message += ": " + access.Mismatch{Field: r.Details.Field, Constraint: r.Details.Constraint}.String()
	case r.Details.ConditionKey != "":
		message += fmt.Sprintf("; the condition is on the key %q", r.Details.ConditionKey)
	case r.Details.Limit == "request_memory" && r.Details.Max == 0:
		message += ": the cluster's limit bytes, or the caller's share of it, is used up; " +
			"end rooms that are not needed, or raise it with conclave cluster limits"
	case r.Details.Limit == "request_memory" && r.Details.Reason == fsm.ReasonSequences:
		message += ": each new client is remembered for ten minutes, once for each call that it has had in flight; " +
			"reuse clients, or raise the cluster's bytes with conclave cluster limits"
	case r.Details.Limit == "request_memory" && r.Details.Reason == "cluster":
		message += ": " + chooseNoKeys + ", or raise the cluster's bytes with conclave cluster limits"
	case r.Details.Limit == "request_memory":
		message += ": " + chooseNoKeys + ". A nearly full cluster also keeps fewer: see conclave cluster limits"
	case r.Details.Limit == "command_keys":
		message += fmt.Sprintf(": one request changes at most %d keys of a store; delete by longer prefixes, "+
			"or write and delete the keys in steps, as conclave room import --prune does", r.Details.Max)
	case code == wire.LimitExceeded && r.Details.Reason == "" &&
		(isOfProfile(r.Details.Limit) || r.Details.Limit == "session_keys"):
		message += howToRaise(&r.Details)
	}
	return message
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
	return numbers + "; a backend can raise this limit if the policy sets no profile: " +
		"conclave room open ROOM --profile large --raise"
}
