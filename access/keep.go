package access

import (
	"encoding/json"
	"strconv"
	"strings"
)

// The bounds of what a policy, or the opener of a room, may ask to keep.
const (
	MaxKeepRules    = 64
	MaxKeptMessages = 10_000 // of one topic
	MinKeptBytes    = 1 << 10
	MaxKeptBytes    = 1 << 30
)

// A kept message counts KeptMessageBytes besides its strings. All topics of a session together keep at most one part in
// KeptShare of its session_bytes.
const (
	KeptMessageBytes = 400
	KeptShare        = 4
)

// Keep says that each topic which matches a pattern keeps its last messages for late joiners.
type Keep struct {
	Topics   string // a topic, or a prefix followed by *
	Messages int
	Bytes    int // of each topic; 0: as many as the session allows for all topics together
}

// KeepFor returns the rule that applies to a topic: the one that names it, or else the one with the longest prefix.
func KeepFor(rules []Keep, topic string) (best Keep, ok bool) {
	for _, rule := range rules {
		if rule.Topics == topic {
			return rule, true
		}
		if Fits(rule.Topics, topic) && len(rule.Topics) > len(best.Topics) {
			best, ok = rule, true
		}
	}
	return best, ok
}

// Keeps returns the policy's rules for kept messages. The caller must not change them.
func (p *Policy) Keeps() []Keep {
	if p == nil {
		return nil
	}
	return p.keep
}

// KeptMessages returns the first line that has "keep" or "delete_message", "" if there is none. Older releases refuse
// both.
func (p *Policy) KeptMessages() (line string) {
	if p == nil {
		return ""
	}
	return p.keptMessages
}

func parseKeep(n node) ([]Keep, error) {
	if n.token != json.Delim('{') {
		return nil, errorAt("keep", `want an object of topics and their numbers of messages, such as {"chat": 100}`)
	}
	if len(n.members) > MaxKeepRules {
		return nil, errorAt("keep", "%d topics, more than %d", len(n.members), MaxKeepRules)
	}
	rules := make([]Keep, len(n.members))
	for i, m := range n.members {
		at := join("keep", m.name)
		if problem := badText(m.name); problem != "" {
			return nil, errorAt(at, "%s", problem)
		}
		if strings.ContainsAny(strings.TrimSuffix(m.name, "*"), "*$") {
			return nil, errorAt(at, "want a topic, or a prefix followed by *, without variables")
		}
		rules[i].Topics = m.name
		if err := rules[i].parse(at, m.value); err != nil {
			return nil, err
		}
	}
	return rules, nil
}

// parse reads a number of messages, or an object with messages and bytes.
func (k *Keep) parse(at string, n node) error {
	if n.token != json.Delim('{') {
		return k.parseMessages(at, n)
	}
	for _, m := range n.members {
		switch at := join(at, m.name); m.name {
		case "messages":
			if err := k.parseMessages(at, m.value); err != nil {
				return err
			}
		case "bytes":
			text, unit := cutUnit(m.value.scalar())
			number, err := strconv.ParseInt(text, 10, 32)
			if err != nil || number < 1 || number > MaxKeptBytes/unit || number*unit < MinKeptBytes {
				return errorAt(at, "want a size from 1KiB to 1GiB, such as 64KiB")
			}
			k.Bytes = int(number * unit)
		default:
			return errorAt(at, "no such field; there are messages and bytes")
		}
	}
	if k.Messages == 0 {
		return errorAt(join(at, "messages"), "missing: how many messages does the topic keep?")
	}
	return nil
}

func (k *Keep) parseMessages(at string, n node) (err error) {
	if k.Messages, err = strconv.Atoi(n.scalar()); err != nil || k.Messages < 1 || k.Messages > MaxKeptMessages {
		return errorAt(at, "want a number of messages from 1 to %d", MaxKeptMessages)
	}
	return nil
}

// scalar returns the text of a number or a string, and "" for other values.
func (n node) scalar() string {
	switch token := n.token.(type) {
	case json.Number:
		return token.String()
	case string:
		return token
	}
	return ""
}
