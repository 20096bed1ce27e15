package protocol

import (
	"testing"

	"conclave/fsm"
)

// Every code that the state machine can answer is in the protocol's table.
func TestRefusal_knowsEveryCode(t *testing.T) {
	for _, code := range []fsm.Code{
		fsm.CodeBadRequest, fsm.CodeForbidden, fsm.CodeNotFound, fsm.CodeNoSession, fsm.CodeConflict, fsm.CodeLocked,
		fsm.CodeStaleFence, fsm.CodeNotHolder, fsm.CodeLockTimeout, fsm.CodeWrongType, fsm.CodeLimitExceeded,
		fsm.CodeSessionEnded, fsm.CodeUnavailable, fsm.CodeUnknownOutcome, fsm.CodeInternal,
	} {
		if got := Refusal(&fsm.Refusal{Code: code}); string(got.Code) != string(code) {
			t.Errorf("%s became %s", code, got.Code)
		}
	}
}
