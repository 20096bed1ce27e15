package recent

import (
	"cmp"
	"strings"

	"conclave/access"
	"conclave/client/wire"
	"conclave/fsm"
)

// Explain returns the rule that came closest to allowing a refused request, and why it did not. It returns "" if the
// policy has not caused the error. The result is for operators and developers, never for the caller.
func Explain(v *fsm.View, room string, by *fsm.Caller, e *wire.Error) string {
	action, reason := detailOf(e, "action"), detailOf(e, "reason")
	switch limit := detailOf(e, "limit"); {
	case limit == access.MemberMaxKeys || limit == access.MemberMaxTotal:
		action, reason = access.Create.String(), limit
	case e.Code != wire.Forbidden:
		return ""
	}
	why := v.WhyRefused(room, by, action, reason, detailOf(e, "store"), detailOf(e, "key")+detailOf(e, "topic"))
	if constraint := detailOf(e, "constraint"); why != "" && constraint != "" {
		why += ": " + access.Mismatch{Field: detailOf(e, "field"), Constraint: constraint}.String()
	}
	return why
}

// RefusedAction returns the action of an error that Explain explains, with its key or topic.
func RefusedAction(e *wire.Error) string {
	action := cmp.Or(detailOf(e, "action"), access.Create.String())
	return strings.TrimSpace(action + " " + detailOf(e, "key") + detailOf(e, "topic"))
}

func detailOf(e *wire.Error, name string) string {
	text, _ := e.Details[name].(string)
	return text
}
