// Package wire has the JSON types of the Conclave protocol, version 1, and its table of error codes. The
// server (package api) and the Go client share it, so that they cannot differ. It has no behaviour except
// encoding, and imports only the standard library.
package wire

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

// Code names an error on the wire. The set is closed: see Codes.
type Code string

// The error codes of docs/errors.md, "Errors".
const (
	BadRequest      Code = "bad_request"
	Unauthenticated Code = "unauthenticated"
	Forbidden       Code = "forbidden"
	NotFound        Code = "not_found"
	NoSession       Code = "no_session"
	Conflict        Code = "conflict"
	Locked          Code = "locked"
	StaleFence      Code = "stale_fence"
	NotHolder       Code = "not_holder"
	LockTimeout     Code = "lock_timeout"
	WrongType       Code = "wrong_type"
	LimitExceeded   Code = "limit_exceeded"
	RateLimited     Code = "rate_limited"
	SessionEnded    Code = "session_ended"
	Unavailable     Code = "unavailable"
	UnknownOutcome  Code = "unknown_outcome"
	Internal        Code = "internal"
)

// Retry says whether repeating a request can help, and whether it is safe.
type Retry string

// The retry classes. Never: the same request gets the same answer. Safe: the request was certainly not
// applied. Unknown: it may have been applied, so repeat it only with the same request id.
const (
	RetryNever   Retry = "never"
	RetrySafe    Retry = "safe"
	RetryUnknown Retry = "unknown"
)

// Class is the HTTP status and the retry class of a code.
type Class struct {
	Status int // HTTP status
	Retry  Retry
}

// Codes is the table from error codes to HTTP status and retry class.
var Codes = map[Code]Class{
	BadRequest:      {400, RetryNever},
	Unauthenticated: {401, RetryNever},
	Forbidden:       {403, RetryNever},
	NotFound:        {404, RetryNever},
	NoSession:       {404, RetryNever},
	Conflict:        {412, RetryNever},
	Locked:          {423, RetryNever},
	StaleFence:      {412, RetryNever},
	NotHolder:       {409, RetryNever},
	LockTimeout:     {409, RetryNever},
	WrongType:       {409, RetryNever},
	LimitExceeded:   {413, RetryNever},
	RateLimited:     {429, RetrySafe},
	SessionEnded:    {410, RetryNever},
	Unavailable:     {503, RetrySafe},
	UnknownOutcome:  {504, RetryUnknown},
	Internal:        {500, RetryUnknown},
}

// Error is a refusal as a WebSocket carries it, and as the Go client returns it. Over HTTP the same members
// are part of a Problem.
type Error struct {
	Code    Code           `json:"code"`
	Message string         `json:"message"`
	Retry   Retry          `json:"retry"`
	Details map[string]any `json:"details,omitempty"`
}

// Errorf returns an Error with the retry class of its code.
func Errorf(code Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...), Retry: Codes[code].Retry}
}

// With adds a detail to e and returns e. Use it only on a new Error.
func (e *Error) With(name string, value any) *Error {
	if e.Details == nil {
		e.Details = map[string]any{}
	}
	e.Details[name] = value
	return e
}

// Error makes *Error an error.
func (e *Error) Error() string {
	if e.Message == "" {
		return string(e.Code)
	}
	return string(e.Code) + ": " + e.Message + e.numbers()
}

// numbers returns those of a limit that the message only names. actual is 0 if the caller may not know it.
func (e *Error) numbers() string {
	limit, _ := e.Details["limit"].(string)
	if e.Code != LimitExceeded || limit == "" || !strings.HasSuffix(e.Message, limit) {
		return ""
	}
	// They were decoded from JSON, so this cannot fail. fmt would write large ones with an exponent.
	most, _ := json.Marshal(e.Details["max"])
	actual, _ := json.Marshal(e.Details["actual"])
	if string(actual) == "0" || string(actual) == "null" {
		return fmt.Sprintf(": at most %s", most)
	}
	return fmt.Sprintf(": %s is more than %s", actual, most)
}

// Is lets errors.Is compare by code: errors.Is(err, &wire.Error{Code: wire.Conflict}). If the target has
// details, e must have them too.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	if !ok || t.Code != e.Code || t.Message != "" {
		return false
	}
	for name, want := range t.Details {
		if got, ok := e.Details[name]; !ok || !reflect.DeepEqual(got, want) {
			return false
		}
	}
	return true
}

// Problem is an RFC 9457 problem document, the body of every HTTP error.
type Problem struct {
	Type    string         `json:"type"`
	Title   string         `json:"title"`
	Status  int            `json:"status"`
	Detail  string         `json:"detail"`
	Code    Code           `json:"code"`
	Retry   Retry          `json:"retry"`
	Details map[string]any `json:"details,omitempty"`
}

// Close codes of the WebSocket. After 4000–4099 a client connects again and resumes. After 4100–4199 it does
// not.
const (
	CloseSlow            = 4001
	CloseDraining        = 4002
	CloseNoQuorum        = 4003
	CloseFull            = 4005 // this node is full: another one may have room
	CloseUnauthenticated = 4100
	CloseForbidden       = 4101
	CloseRemoved         = 4102
	CloseSessionEnded    = 4103
	CloseProtocol        = 4104
	CloseReplaced        = 4105
)
