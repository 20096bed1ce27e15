package access

import "slices"

const maxEvery = 3600 // seconds

// Pace is the slow mode of a message. Times are in ms.
type Pace struct {
	// Every is how long ago the user's last message on the topic must be. 0: the message need not wait, and is not
	// remembered.
	Every int64
	// Longest is the longest Every that the role can have on this topic, and so how long the message matters.
	Longest int64
}

// ChecksMessages reports whether a message can be refused although May allows it.
func (p *Policy) ChecksMessages() bool { return p != nil && p.checksMessages }

// The fields of a message with which it is not kept, although its topic keeps messages. Nobody could delete it, so a
// line with "value" or "every" does not allow that. They are the Member of such a Verdict.
const (
	BypassTo        = "to"
	BypassEphemeral = "ephemeral"
)

// JudgeSend decides about a message with this data, which is compact JSON. bypass is BypassTo, BypassEphemeral or "".
// Of the lines that allow it, the one with the shortest "every" wins. Built-in roles have no lines.
func (p *Policy) JudgeSend(who Who, topic string, data []byte, bypass string, state State) (v Verdict, pace Pace) {
	given := lazyValue{data: data}
	for i, rules := 0, p.rulesFor(who.Role, Send); i < len(rules); i++ {
		r := &rules[i]
		if r.every > pace.Longest && r.name.fits(&who, topic) {
			pace.Longest = r.every
		}
		switch {
		case !r.allows(&who, defaultStore, topic, state):
		case !given.fits(&who, r.value, state):
			if v.Line == "" {
				v = Verdict{r.line, MemberValue}
			}
		case bypass != "" && (r.value != nil || r.every > 0):
			v = Verdict{r.line, bypass}
		case r.every == 0:
			return Verdict{Line: r.line}, Pace{}
		case !v.OK() || r.every < pace.Every:
			v, pace.Every = Verdict{Line: r.line}, r.every
		}
	}
	return v, pace
}

// JudgeDeleteMessage decides about the deletion of a message that the user author has sent. Built-in roles have no
// lines.
func (p *Policy) JudgeDeleteMessage(who Who, topic, author string, state State) (v Verdict) {
	for i, rules := 0, p.rulesFor(who.Role, DeleteMessage); i < len(rules); i++ {
		switch r := &rules[i]; {
		case !r.allows(&who, defaultStore, topic, state):
		case !r.own || author == who.User:
			return Verdict{Line: r.line}
		case v.Line == "":
			v = Verdict{r.line, MemberOwn}
		}
	}
	return v
}

func parseEvery(at string, do Action, n node) (ms int64, err error) {
	if do != Send {
		return 0, errorAt(at, "%s takes no every; only send does", do)
	}
	seconds, ok := n.countOf("s", maxEvery)
	if !ok {
		return 0, errorAt(at, "want whole seconds from 1s to %ds, such as 5s", maxEvery)
	}
	return int64(seconds) * 1000, nil
}

func parseOwn(at string, do Action, n node) (bool, error) {
	if do != DeleteMessage {
		return false, errorAt(at, "%s takes no own; only delete_message does", do)
	}
	if n.token != true {
		return false, errorAt(at, "want true; leave it out to allow the deletion of anybody's messages")
	}
	return true, nil
}

// checkTopic refuses a line with every under which a user could go on with another topic.
func (r *rule) checkTopic() error {
	if r.every > 0 && (r.name.prefix || r.name.has("peer")) {
		return errorAt(join(r.line, MemberEvery), `needs one topic, without "*" and $peer, because each topic waits alone`)
	}
	return nil
}

func (p *pattern) has(variable string) bool {
	return slices.Contains(p.parts, part{variable: variable})
}
