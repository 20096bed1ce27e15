package admin

import (
	"fmt"

	"conclave/fsm"
)

// nearShare is how much of a share of the memory for responses may be used without a warning.
const nearShare = 0.8

// ResponseWarning returns a warning if a share of the memory for responses is nearly full, and otherwise "". It has no
// figures, so that it stays the same while the share does.
func ResponseWarning(share fsm.ResponseShare) string {
	if share.Ratio < nearShare {
		return ""
	}
	what, remedy := "the responses to chosen idempotency keys", "Let a client library choose the keys, or number them"
	if share.Sequences {
		what, remedy = "the records of new clients", "Reuse clients instead of making one for each request"
	}
	if share.Room == "" {
		remedy += ", or raise bytes with conclave cluster limits"
	} else {
		what += fmt.Sprintf(" in the room %q", share.Room)
	}
	return fmt.Sprintf("over 80 %% of a share of request_memory is used, for %s: that of %s. %s.", what, holderOf(share), remedy)
}

func holderOf(share fsm.ResponseShare) string {
	switch {
	case share.Key == "" && share.Subject == "":
		return "the callers without a token"
	case share.Key == "":
		return fmt.Sprintf("the address %q", share.Subject)
	case share.Subject != "":
		return fmt.Sprintf("the subject %q of the signing key %q", share.Subject, share.Key)
	case share.Users:
		return fmt.Sprintf("the users of the signing key %q", share.Key)
	}
	return fmt.Sprintf("the backends of the signing key %q", share.Key)
}
