package fsm

import (
	"cmp"
	"fmt"

	"conclave/access"
)

// Trial is what the policy says about a request that an operator asks about. It is no part of the state.
type Trial struct {
	Allowed bool
	Line    string // that allows it; "" if the caller needs none
	Reason  string // why it is refused, or for which requests alone it is allowed
}

// Try reports whether a caller may do something in a room now. value is that of the entry or message, nil for any.
func (v *View) Try(room string, by *Caller, do access.Action, store, name string, value []byte) Trial {
	line, no := v.Why(room, by, do, store, name)
	if no != nil {
		return Trial{Reason: cmp.Or(v.WhyNot(room, by, do, store, name), no.Message)}
	}
	r, _ := v.Rights(room, by)
	if !r.bound || builtIn(r.Who.Role) {
		return Trial{Allowed: true, Line: line}
	}
	ses, verdict, detail := v.Session(room), access.Verdict{Line: line}, ""
	switch do {
	case access.Create, access.Change, access.Claim:
		verdict = r.tryWrite(ses, do, store, name, value)
	case access.Send:
		var pace access.Pace
		verdict, pace = r.policy.JudgeSend(r.Who, name, value, "", asOf{ses})
		if wait := ses.waitToSend(name, r.Who.User, pace, v.s.now); wait > 0 {
			verdict.Member, detail = access.MemberEvery, fmt.Sprintf(", for up to %d ms", wait)
		}
	case access.DeleteMessage:
		verdict = r.policy.JudgeDeleteMessage(r.Who, name, "", asOf{ses})
	}
	switch {
	case verdict.OK():
		return Trial{Allowed: true, Line: verdict.Line}
	case verdict.Member == access.MemberValue && value == nil:
		return Trial{Allowed: true, Line: verdict.Line, Reason: "only for some values"}
	case verdict.Member == access.MemberOwn:
		return Trial{Allowed: true, Line: verdict.Line, Reason: "only for the user's own messages"}
	}
	return Trial{Reason: wouldAllow(verdict.Line, verdict.Member) + detail}
}

// tryWrite judges a write that the caller has a line for. ses may be nil.
func (r *Rights) tryWrite(ses *Session, do access.Action, store, key string, value []byte) access.Verdict {
	now := asOf{ses}
	verdict := r.policy.JudgeWrite(r.Who, do, store, key, value, now)
	if !verdict.OK() && do == access.Claim && r.May(access.Delete, store, key, now) { // as in Why
		if other := r.tryWrite(ses, access.Create, store, key, value); other.Line != "" {
			return other
		}
	}
	if !verdict.OK() || do != access.Create || ses == nil {
		return verdict
	}
	creates, unlimited := []edit{{key: key, old: ses.Entry(store, key), value: []byte("null")}}, work(minWork)
	for _, limit := range r.policy.KeyLimits(r.Who, store, key, value, now) {
		if ses.keysAfter(store, limit, creates, &unlimited) <= limit.Most {
			return access.Verdict{Line: limit.Line}
		}
		verdict = access.Verdict{Line: limit.Line, Member: access.MemberMaxKeys}
	}
	return verdict
}

// memberProblems say why a member of a line refuses.
var memberProblems = map[string]string{
	access.MemberValue:   "not with this value",
	access.MemberExists:  "the key that its exists names is absent",
	access.MemberMaxKeys: "its max_keys is reached",
	access.MemberEvery:   "its every makes the user wait",
	access.MemberOwn:     "its own allows only the user's own messages",

	access.BypassTo:        "with its value or every, a topic that keeps messages takes none with to",
	access.BypassEphemeral: "its every, or its value on a topic that keeps messages, allows no ephemeral message",
}

func wouldAllow(line, member string) string {
	return line + " would allow this, but " + memberProblems[member]
}
