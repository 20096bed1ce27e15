package fsm

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"conclave/access"
)

// A topic can keep its last messages for late joiners. They do not count towards session_bytes, and the oldest give way
// to new ones, so chat never stands in the way of a write to its room.

const (
	// keptShare says that all topics of a session together keep at most a quarter of session_bytes.
	keptShare = access.KeptShare

	// keptHead is what a kept message counts besides its strings: the message, and its place in the trees.
	keptHead = access.KeptMessageBytes
)

// Keep is access.Keep as the opener of a session has chosen it.
type Keep struct {
	Topics   string `cbor:"1,keyasint"`
	Messages int    `cbor:"2,keyasint"`
	Bytes    int    `cbor:"3,keyasint,omitempty"`
}

// MessageID identifies a kept message in its session. It is made of the revision and the position in the transaction,
// so later messages have higher ids. No message has the id 0.
type MessageID uint64

func (id MessageID) String() string { return "m" + strconv.FormatUint(uint64(id), 36) }

// ParseMessageID is the reverse of MessageID.String. It returns 0 for any other string.
func ParseMessageID(text string) MessageID {
	n, _ := strconv.ParseUint(strings.TrimPrefix(text, "m"), 36, 64)
	if id := MessageID(n); id.String() == text {
		return id
	}
	return 0
}

// KeptMessage is a message that late joiners can get. Immutable.
type KeptMessage struct {
	ID      MessageID `cbor:"1,keyasint"`
	Topic   string    `cbor:"2,keyasint"`
	Data    []byte    `cbor:"3,keyasint"`
	By      By        `cbor:"4,keyasint"`
	At      int64     `cbor:"5,keyasint"`           // wall, Unix ms
	Address string    `cbor:"6,keyasint,omitempty"` // of the sender: see change.charge
	Name    string    `cbor:"7,keyasint,omitempty"` // of the sending peer, which may have left when others read this
	Family  int       `cbor:"8,keyasint,omitempty"` // how many bytes of Topic the rule that keeps it names
}

// Rev returns the revision at which the message was sent.
func (m *KeptMessage) Rev() uint64 { return uint64(m.ID) / MaxOperations }

func (m *KeptMessage) bytes() int {
	by := &m.By
	return keptHead + 4*len(m.Topic) + len(m.Data) + len(m.Name) +
		len(by.Peer) + len(by.Ref) + len(by.User) + len(by.Role)
}

func (m *KeptMessage) charge(n int) charge { return charge{m.Address, Totals{Bytes: n * m.bytes()}} }

func keptKey(topic string, id MessageID) string { return place(topic, requestKey(uint64(id))) }

// kept has the kept messages of a session.
type kept struct {
	rules    []access.Keep      // those of the opener; never changed in place
	messages tree[*KeptMessage] // by keptKey

	// These are computed from the messages.
	counts   tree[int]          // of each topic
	sizes    tree[int]          // of each topic
	families ranking            // by bytes, in the group ""; a family is the start that the topics of one rule share
	topics   ranking            // by bytes, in the group of their family and named by what follows it
	byAge    tree[*KeptMessage] // by the keptKey of their family
	bytes    int
}

// KeptMessages calls f for the kept messages of a topic that follow an id, the oldest first, until f returns false.
func (s *Session) KeptMessages(topic string, after MessageID, f func(*KeptMessage) bool) {
	s.kept.messages.scan(place(topic, ""), keptKey(topic, after), func(_ string, m *KeptMessage) bool { return f(m) })
}

// KeptTopics calls f for the topics that begin with prefix and have kept messages, sorted, until f returns false.
func (s *Session) KeptTopics(prefix string, f func(topic string) bool) {
	s.kept.counts.scan(prefix, "", func(topic string, _ int) bool { return f(topic) })
}

// KeptBytes returns an upper bound of the size of the kept messages on the wire.
func (s *Session) KeptBytes() int { return s.kept.bytes }

// keepRule returns how much a topic keeps; the zero value if it keeps nothing. The policy comes before the opener.
func (s *Session) keepRule(policy *access.Policy, topic string) access.Keep {
	rule, ok := access.KeepFor(policy.Keeps(), topic)
	if !ok {
		rule, ok = access.KeepFor(s.kept.rules, topic)
	}
	if all := s.Limits.SessionBytes / keptShare; ok {
		rule.Bytes = min(cmp.Or(rule.Bytes, all), all)
	}
	return rule
}

// sendAndKeep publishes a message for everybody, and keeps it if its topic has a rule. A topic that has lost its rule
// drops what it has kept, because that would no longer be its last messages.
func (c *change) sendAndKeep(sent *Message) *Refusal {
	rule, e := c.ses.keepRule(c.policy.policyOrNil(), sent.Topic), sent.Event(c.by, c.rev)
	if rule.Messages > 0 {
		m := &KeptMessage{
			ID: MessageID(c.rev*MaxOperations + c.keptSends), Topic: sent.Topic, Data: slices.Clone(sent.Data), By: c.by,
			At: c.wall, Address: c.caller.Address, Family: len(strings.TrimSuffix(rule.Topics, "*")),
		}
		if c.asker != nil {
			m.Name = c.asker.Name
		}
		if no := c.mayKeep(m, rule); no != nil {
			return no
		}
		c.keptSends++
		c.countKept(m, 1)
		e.ID, e.Name = m.ID, m.Name
	}
	c.emit(e)
	for c.ses.kept.exceeds(sent.Topic, rule) {
		c.dropKept(c.ses.oldestKept(sent.Topic), "dropped")
	}
	for c.ses.kept.bytes > c.ses.Limits.SessionBytes/keptShare {
		c.dropKept(c.nextToDrop(), "dropped")
	}
	return nil
}

// nextToDrop returns the message that gives way when the session keeps too much. It is of the largest family: if only
// topics were compared, a sender could empty any topic by filling many small ones. There a topic with over half of the
// bytes loses its oldest message. Otherwise the family does, because its largest topic is usually the one in use.
func (c *change) nextToDrop() (oldest *KeptMessage) {
	k := &c.ses.kept
	family, familyBytes := k.families.top("")
	rest, topicBytes := k.topics.top(family)
	if 2*topicBytes > familyBytes || !c.has(oldMessagesGiveWay) {
		return c.ses.oldestKept(family + rest)
	}
	k.byAge.scan(place(family, ""), "", func(_ string, m *KeptMessage) bool {
		oldest = m
		return false
	})
	return oldest
}

// mayKeep checks the limits for a new kept message. If the topic is full, the oldest message makes room for it.
func (c *change) mayKeep(m *KeptMessage, rule access.Keep) *Refusal {
	more := Totals{Bytes: m.bytes()}
	if more.Bytes > rule.Bytes {
		return overLimit("kept_bytes", rule.Bytes, more.Bytes)
	}
	count, _ := c.ses.kept.counts.get(m.Topic)
	if size, _ := c.ses.kept.sizes.get(m.Topic); count >= rule.Messages || size+more.Bytes > rule.Bytes {
		oldest := c.ses.oldestKept(m.Topic)
		if oldest.Address != m.Address && c.has(keptCountsForSender) {
			if no := c.withinOwnShare(more.Bytes); no != nil {
				return no
			}
		}
		more.Bytes -= oldest.bytes()
	}
	if more.Bytes <= 0 {
		return nil
	}
	return c.mayHold(more)
}

// withinOwnShare checks only the caller's shares, for bytes that it takes over from another caller.
func (c *change) withinOwnShare(bytes int) *Refusal {
	most := c.s.most.Bytes
	if most == 0 || c.caller.Address == "" {
		return nil
	}
	theirs, _ := c.s.lasting.get(c.caller.Address)
	if share := max(1, lastingPart(most)/callerShare); c.ses.Lasting && theirs.Bytes+bytes > share {
		return overTotal("lasting_bytes", share, theirs.Bytes+bytes, "caller")
	}
	theirs, _ = c.s.callers.get(c.caller.Address)
	if share := max(1, most/callerShare); theirs.Bytes+bytes > share {
		return overTotal("bytes", share, theirs.Bytes+bytes, "caller")
	}
	return nil
}

func (k *kept) exceeds(topic string, rule access.Keep) bool {
	count, _ := k.counts.get(topic)
	size, _ := k.sizes.get(topic)
	return count > rule.Messages || size > rule.Bytes
}

func (s *Session) oldestKept(topic string) (oldest *KeptMessage) {
	s.KeptMessages(topic, 0, func(m *KeptMessage) bool {
		oldest = m
		return false
	})
	return oldest
}

// countKept adds a message to the session, or with -1 removes it.
func (c *change) countKept(m *KeptMessage, n int) {
	k, gen := &c.write().kept, c.s.gen
	if n > 0 {
		writable(&k.messages, gen).Set(keptKey(m.Topic, m.ID), m)
		writable(&k.byAge, gen).Set(keptKey(m.Topic[:m.Family], m.ID), m)
	} else {
		writable(&k.messages, gen).Delete(keptKey(m.Topic, m.ID))
		writable(&k.byAge, gen).Delete(keptKey(m.Topic[:m.Family], m.ID))
	}
	addCount(&k.counts, gen, m.Topic, n)
	addCount(&k.sizes, gen, m.Topic, n*m.bytes())
	k.families.add(gen, "", m.Topic[:m.Family], n*m.bytes())
	k.topics.add(gen, m.Topic[:m.Family], m.Topic[m.Family:], n*m.bytes())
	k.bytes += n * m.bytes()
	c.charge(m.charge(n))
	c.touched += entryCost
}

func (c *change) dropKept(m *KeptMessage, reason string) {
	c.countKept(m, -1)
	c.emit(&Event{Type: EventMessageDeleted, Topic: m.Topic, ID: m.ID, Reason: reason})
}

// opDeleteMessage deletes a kept message. Like the deletion of an entry, it succeeds if there is none.
func (c *change) opDeleteMessage(op *Operation, r *OpResult) *Refusal {
	if no := c.allow(access.DeleteMessage, "", op.Message.Topic); no != nil {
		return no
	}
	m, exists := c.ses.kept.messages.get(keptKey(op.Message.Topic, op.Message.ID))
	if !exists {
		return nil
	}
	if by := &c.rights; by.policy.AppRule() != "" && !by.Everywhere(access.DeleteMessage) &&
		!by.policy.JudgeDeleteMessage(by.Who, m.Topic, m.By.User, c).OK() {
		return forbiddenBy(access.MemberOwn, access.DeleteMessage, "", m.Topic)
	}
	r.Existed = true
	c.dropKept(m, "deleted")
	return nil
}

// choosesKeep reports whether a command that opens or joins the session has other rules than the session. A guest may
// have come before the host, so the rules also apply to a session that is live already.
func (c *change) choosesKeep(cmd *Command) bool {
	if cmd.Open == nil || cmd.Open.Keep == nil || c.ses == nil {
		return false
	}
	return !slices.EqualFunc(cmd.Open.Keep, c.ses.kept.rules, func(a Keep, b access.Keep) bool { return a == Keep(b) })
}

// chooseKeep replaces the opener's rules.
func (c *change) chooseKeep(rules []Keep) *Refusal {
	if no := c.allow(access.Open, "", ""); no != nil {
		no.Message = "only a role with the right open chooses keep; the policy sets it for all"
		return no
	}
	c.setKeep(rules)
	c.changed = true
	return nil
}

func (c *change) setKeep(rules []Keep) {
	s := c.write()
	before := s.kept.rulesCharge()
	s.kept.rules = nil
	for _, rule := range rules {
		s.kept.rules = append(s.kept.rules, access.Keep(rule))
	}
	c.replaceCharge(before, s.kept.rulesCharge())
}

func (k *kept) rulesCharge() (x charge) {
	for _, rule := range k.rules {
		x.Bytes += 64 + len(rule.Topics)
	}
	return x
}

// savedRules returns the opener's rules as a snapshot has them.
func (k *kept) savedRules() (rules []Keep) {
	for _, rule := range k.rules {
		rules = append(rules, Keep(rule))
	}
	return rules
}

// keep checks the form of the opener's rules.
func (f *form) keep(cmd *Command) {
	rules := cmd.Open.Keep
	f.check("keep", len(rules) <= access.MaxKeepRules)
	f.check("keep", rules == nil || cmd.Kind == CommandOpen || cmd.Kind == CommandJoin)
	for _, rule := range rules {
		f.name("keep", rule.Topics, MaxKeyBytes+1)
		f.check("keep", rule.Messages > 0 && rule.Messages <= access.MaxKeptMessages)
		f.check("keep", rule.Bytes >= 0 && rule.Bytes <= access.MaxKeptBytes)
	}
}
