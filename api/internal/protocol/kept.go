package protocol

import (
	"cmp"
	"slices"

	"conclave/access"
	"conclave/fsm"
)

// Keep takes `keep`: the topics that the opener of a room wants to keep their last messages. It is nil if the field is
// absent.
func (o *Object) Keep() (rules []fsm.Keep) {
	topics := o.Object("keep")
	if topics == nil {
		return nil
	}
	if n := len(topics.Members); n == 0 || n > access.MaxKeepRules {
		o.Refuse("keep", `must have 1 to %d topics, as in {"chat": 100}`, access.MaxKeepRules)
		return nil
	}
	for _, m := range topics.Members {
		rule := fsm.Keep{Topics: string(m.Name)}
		if !ValidPattern(rule.Topics) {
			topics.Refuse(rule.Topics, "must be a topic, or a prefix followed by *")
		}
		if m.Raw[0] == '{' {
			topics.Object(rule.Topics).keepRule(&rule)
		} else {
			n, _ := topics.Number(rule.Topics, 1, access.MaxKeptMessages)
			rule.Messages = int(n)
		}
		if rule.Messages == 0 {
			topics.Refuse(rule.Topics, "needs a number of messages")
		}
		rules = append(rules, rule)
	}
	slices.SortFunc(rules, func(a, b fsm.Keep) int { return cmp.Compare(a.Topics, b.Topics) })
	return rules
}

// keepRule takes the long form of a rule. o is nil if the request has been refused already.
func (o *Object) keepRule(rule *fsm.Keep) {
	if o == nil {
		return
	}
	messages, _ := o.Number("messages", 1, access.MaxKeptMessages)
	bytes, _ := o.Number("bytes", access.MinKeptBytes, access.MaxKeptBytes)
	rule.Messages, rule.Bytes = int(messages), int(bytes)
	o.Done()
}

// BadMessageID says what is wrong with the id of a kept message, "" if nothing is.
func BadMessageID(id string) string {
	if fsm.ParseMessageID(id) == 0 {
		return "must be the id of a kept message"
	}
	return ""
}

// DeleteMessage returns the operation that deletes a kept message.
func DeleteMessage(topic, id string) fsm.Operation {
	return fsm.Operation{Kind: fsm.OpDeleteMessage, Message: &fsm.Message{Topic: topic, ID: fsm.ParseMessageID(id)}}
}

// deleteMessage takes the fields of the verb delete_message.
func (o *Object) deleteMessage() fsm.Operation {
	topic, _ := o.Str("topic")
	id, _ := o.Str("message") // a request has an id of its own
	if wrong := BadKey(topic); wrong != "" {
		o.Refuse("topic", "%s", wrong)
	}
	if wrong := BadMessageID(id); wrong != "" {
		o.Refuse("message", "%s", wrong)
	}
	return DeleteMessage(topic, id)
}

// AppendKept appends a kept message in the form of its event.
func AppendKept(b []byte, m *fsm.KeptMessage) []byte {
	return AppendEvent(b, &fsm.Event{
		Type: fsm.EventMessage, Rev: m.Rev(), At: m.At, By: m.By, Topic: m.Topic, Data: m.Data, ID: m.ID,
		Name: m.Name,
	})
}

// KeptMatcher decides which kept messages a watcher gets: those that pass a filter which has asked for them.
type KeptMatcher []string // sorted patterns of topics

func (fs Filters) keptMatcher() KeptMatcher {
	var topics []string
	for _, f := range fs {
		switch {
		case !f.Kept || f.Types&TypeMessage == 0:
		case f.Topics == nil:
			return everyName
		default:
			topics = append(topics, f.Topics...)
		}
	}
	return sortPatterns(topics)
}

// AskForKept marks all filters of a request that has `kept`, or `kept_last`, which it takes with number.
func (fs Filters) AskForKept(asked bool, number func(string, int64, int64) (int64, bool)) Filters {
	last, _ := number("kept_last", 1, access.MaxKeptMessages)
	for i := range fs {
		fs[i].Kept, fs[i].KeptLast = asked || last > 0, int(last)
	}
	return fs
}

// KeptCuts says how many of a topic's kept messages belong into a snapshot. It is sorted, the most generous first.
type KeptCuts []keptCut

type keptCut struct {
	last   int
	topics KeptMatcher
}

// KeptCuts returns the cuts of the filters, nil if none has `kept_last`.
func (fs Filters) KeptCuts() (cuts KeptCuts) {
	if !slices.ContainsFunc(fs, func(f Filter) bool { return f.KeptLast > 0 }) {
		return nil
	}
	for i, f := range fs {
		cuts = append(cuts, keptCut{cmp.Or(f.KeptLast, access.MaxKeptMessages), fs[i : i+1].keptMatcher()})
	}
	slices.SortFunc(cuts, func(a, b keptCut) int { return cmp.Compare(b.last, a.last) })
	return cuts
}

// After returns the id of the newest message of a topic that a snapshot leaves out, 0 if it has them all.
func (cuts KeptCuts) After(s *fsm.Session, topic string) (id fsm.MessageID) {
	i := slices.IndexFunc(cuts, func(c keptCut) bool { return MatchesAny(c.topics, topic) })
	if i < 0 {
		return 0
	}
	left := cuts[i].last
	s.KeptBefore(topic, fsm.AfterAllMessages, func(m *fsm.KeptMessage) bool {
		if left--; left < 0 {
			id = m.ID
		}
		return id == 0
	})
	return id
}

// ParseBefore reads `before`: the id of a message, or "end" for the newest ones. It returns 0 after a refusal.
func ParseBefore(text string, refuse func(field, format string, args ...any)) fsm.MessageID {
	if text == "end" {
		return fsm.AfterAllMessages
	}
	id := fsm.ParseMessageID(text)
	if id == 0 {
		refuse("before", `must be the id of a kept message, or "end"`)
	}
	return id
}

// AppendKeptBefore appends the response with the last messages of a topic that precede an id, the oldest first. If there
// are older ones, `next` is the `before` of their page.
func AppendKeptBefore(b []byte, s *fsm.Session, topic string, before fsm.MessageID, limit int, rev uint64) []byte {
	const envelope = 200 // a message's fields besides these strings
	var page []*fsm.KeptMessage
	bytes, more := 0, false
	s.KeptBefore(topic, before, func(m *fsm.KeptMessage) bool {
		if more = len(page) == limit || bytes > MaxPageBytes; !more {
			page = append(page, m)
			bytes += envelope + len(m.Data) + len(topic) + len(m.Name) + len(m.By.Ref) + len(m.By.User) + len(m.By.Role)
		}
		return !more
	})
	b = append(slices.Grow(b, bytes), `{"messages":[`...)
	for i, m := range slices.Backward(page) {
		if b = AppendKept(b, m); i > 0 {
			b = append(b, ',')
		}
	}
	if b = append(b, ']'); more {
		b = AppendText(b, "next", page[len(page)-1].ID.String())
	}
	return append(AppendNumber(b, "rev", rev), '}')
}

// Passes reports whether an event is about a kept message that the watcher has asked for.
func (k KeptMatcher) Passes(e *fsm.Event) bool { return e.ID != 0 && MatchesAny(k, e.Topic) }

// Topics calls f for the topics of a session that match and have kept messages, sorted, until f returns false.
func (k KeptMatcher) Topics(s *fsm.Session, f func(topic string) bool) {
	more := true
	for i := 0; more && i < len(k); i++ {
		s.KeptTopics(patternText(k[i]), func(topic string) bool {
			if !matches(k[i], topic) {
				return false
			}
			more = f(topic)
			return more
		})
	}
}
