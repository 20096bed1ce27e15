package fsm

import (
	"cmp"
	"fmt"
	"math"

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
	r, _ := v.Rights(room, by)
	line, no := v.Why(room, by, do, store, name)
	if no != nil {
		if no.Details.Reason == "" {
			no.Message += r.closestRule(store, name, do)
		}
		return Trial{Reason: cmp.Or(v.WhyNot(room, by, do, store, name), no.Message)}
	}
	if !r.bound || builtIn(r.Who.Role) {
		return Trial{Allowed: true, Line: line}
	}
	ses, verdict, detail := v.Session(room), access.Verdict{Line: line}, ""
	switch do {
	case access.Create, access.Change, access.Claim:
		verdict = r.tryWrite(ses, do, store, name, value)
	case access.Send:
		var pace access.Pace
		verdict, pace = r.policy.JudgeSend(r.Who, name, value, "", asOf{Session: ses})
		if wait := ses.waitToSend(name, r.Who.User, pace, v.s.now); wait > 0 {
			verdict.Member, detail = access.MemberEvery, fmt.Sprintf(", for up to %d ms", wait)
		}
	case access.DeleteMessage:
		verdict = r.policy.JudgeDeleteMessage(r.Who, name, "", asOf{Session: ses})
	}
	switch {
	case verdict.OK() && do == access.Claim:
		return Trial{Allowed: true, Line: verdict.Line, Reason: r.holdOf(ses, store, name, value)}
	case verdict.OK():
		return Trial{Allowed: true, Line: verdict.Line}
	case verdict.Member == access.MemberStep && !r.May(access.Read, store, name, nil):
		return Trial{Reason: verdict.Line + " would allow this, but its step needs the right to read the key"}
	case (verdict.Member == access.MemberValue || verdict.Member == access.MemberStep) && value == nil:
		return Trial{Allowed: true, Line: verdict.Line, Reason: "only for some values"}
	case verdict.Member == access.MemberOwn:
		return Trial{Allowed: true, Line: verdict.Line, Reason: "only for the user's own messages"}
	case verdict.Member == access.MemberValue:
		if line, m := r.policy.ExplainValue(r.Who, do, store, name, value, asOf{Session: ses}); line != "" {
			verdict.Line, detail = line, ": "+m.String()
		}
	}
	return Trial{Reason: wouldAllow(verdict.Line, verdict.Member) + detail}
}

// tryWrite judges a write that the caller has a line for. ses may be nil.
func (r *Rights) tryWrite(ses *Session, do access.Action, store, key string, value []byte) access.Verdict {
	now := asOf{Session: ses}
	verdict := r.policy.JudgeWrite(r.Who, do, store, key, value, now)
	if !verdict.OK() && do == access.Claim && r.May(access.Delete, store, key, now) { // as in Why
		if other := r.tryWrite(ses, access.Create, store, key, value); other.Line != "" {
			return other
		}
	}
	if do == access.Change || ses == nil {
		return verdict
	}
	switch {
	case verdict.OK() && do == access.Claim:
		verdict = r.tryLimits(ses, store, key, r.policy.ClaimLimits(r.Who, store, key, value, now), verdict)
	case verdict.OK():
		verdict = r.tryLimits(ses, store, key, r.policy.KeyLimits(r.Who, store, key, value, now), verdict)
	}
	if verdict.OK() || value != nil {
		return verdict
	}
	some := r.tryLimits(ses, store, key, r.policy.LimitsOfSomeValue(r.Who, do, store, key, now), verdict)
	if some.OK() {
		some.Member = access.MemberValue
		if verdict.Member == access.MemberStep {
			some.Member = access.MemberStep
		}
	}
	return some
}

// tryLimits returns the verdict of the first limit that has room for a key, or else of the last one. Without limits, it
// returns the given verdict.
func (r *Rights) tryLimits(ses *Session, store, key string, limits []access.KeyLimit, verdict access.Verdict) access.Verdict {
	q := quotaCounts{ses: ses, user: r.Who.User, work: new(work(math.MaxInt32)), counts: map[quotaRange]int{}}
	if ses.Entry(store, key) == nil {
		q.adds = 1
	}
	for _, limit := range limits {
		no := q.exceeded(store, "", limit)
		if no == nil {
			return access.Verdict{Line: limit.Line}
		}
		verdict = access.Verdict{Line: limit.Line, Member: no.Details.Limit}
	}
	return verdict
}

// holdOf says for how long the caller may hold a claim, "" if it has no limit.
func (r *Rights) holdOf(ses *Session, store, key string, value []byte) string {
	if ttl := longestHold(r.policy.ClaimLimits(r.Who, store, key, value, asOf{Session: ses})); ttl > 0 {
		return fmt.Sprintf("for at most %d s", ttl/1000)
	}
	return ""
}

// memberProblems say why a member of a line refuses.
var memberProblems = map[string]string{
	access.MemberValue:    "not with this value",
	access.MemberExists:   "the key that its exists names is absent",
	access.MemberMaxKeys:  "its max_keys is reached",
	access.MemberMaxTotal: "its max_total is reached",
	access.MemberStep:     "its step does not allow this difference",
	access.MemberEvery:    "its every makes the user wait",
	access.MemberOwn:      "its own allows only the user's own messages",

	access.BypassTo:        "with its value or every, a topic that keeps messages takes none with to",
	access.BypassEphemeral: "its every, or its value on a topic that keeps messages, allows no ephemeral message",
}

func wouldAllow(line, member string) string {
	return line + " would allow this, but " + memberProblems[member]
}
