package fsm

import "conclave/access"

// Slow mode is the member "every" of a policy. The session remembers when a user last sent on a topic, for as long as
// any line of the user's role could make the next message wait.

const (
	// lastSendHead is what a record counts besides its names. It is often all that its sender holds, so this includes the
	// sender's places in the sums by caller.
	lastSendHead = 512

	// dropsPerSend is more than the one record that a message adds, so those that are over do not pile up.
	dropsPerSend = 2
)

// lastSend is a user's last message on a topic. Times are cluster time.
type lastSend struct {
	At      int64  `cbor:"1,keyasint"`
	Until   int64  `cbor:"2,keyasint"`           // from then on, the record is as good as gone
	Address string `cbor:"3,keyasint,omitempty"` // see change.charge
}

type lastSendRecord struct {
	Topic string   `cbor:"1,keyasint"`
	User  string   `cbor:"2,keyasint"`
	Send  lastSend `cbor:"3,keyasint"`
}

// lastSends has the records of a session.
type lastSends struct {
	byName tree[lastSend] // by the place of topic and user

	// These are computed from the records.
	byTime tree[struct{}] // by Until and name
	bytes  int
}

// timeBytes is the length of the time at the start of a key of lastSends.byTime.
const timeBytes = 8

func (x *lastSend) timeKey(name string) string { return requestKey(uint64(x.Until)) + name }

// lastSendBytes counts the name twice, because the sender's address has the user as well.
func lastSendBytes(name string) int { return lastSendHead + 2*len(name) }

// waitToSend returns for how many more ms a user may not send on a topic. s may be nil.
func (s *Session) waitToSend(topic, user string, pace access.Pace, now int64) int64 {
	if s == nil || pace.Every == 0 {
		return 0
	}
	last, _ := s.lastSends.byName.get(place(topic, user))
	return max(0, min(last.Until, last.At+pace.Every)-now)
}

// checkPace refuses a message that comes too soon. The code is not rate_limited, because clients would retry that, and
// so queue up spam.
func (c *change) checkPace(topic string, pace access.Pace) *Refusal {
	wait := c.ses.waitToSend(topic, c.rights.Who.User, pace, c.s.now)
	if wait == 0 {
		return nil
	}
	no := forbiddenBy(access.MemberEvery, access.Send, "", topic)
	no.Details.RetryAfter = wait
	return no
}

// mayNoteSend checks the limits for the record of a message.
func (c *change) mayNoteSend(topic string) *Refusal {
	name := place(topic, c.rights.Who.User)
	if c.ses.lastSends.byName.has(name) {
		return nil
	}
	return c.mayHold(Totals{Bytes: lastSendBytes(name)})
}

// noteSend records a message that has been sent.
func (c *change) noteSend(topic string, pace access.Pace) {
	c.setLastSend(place(topic, c.rights.Who.User), lastSend{c.s.now, c.s.now + pace.Longest, c.caller.Address})
	c.dropLastSends(dropsPerSend)
	c.touched += entryCost
}

func (c *change) setLastSend(name string, x lastSend) {
	c.deleteLastSend(name)
	all, key := &c.write().lastSends, x.timeKey(name)
	writable(&all.byTime, c.s.gen).Set(key, struct{}{})
	writable(&all.byName, c.s.gen).Set(key[timeBytes:], x) // the keys share their memory
	all.bytes += lastSendBytes(name)
	c.charge(charge{x.Address, Totals{Bytes: lastSendBytes(name)}})
}

func (c *change) deleteLastSend(name string) {
	all := &c.write().lastSends
	if x, ok := writable(&all.byName, c.s.gen).Delete(name); ok {
		writable(&all.byTime, c.s.gen).Delete(x.timeKey(name))
		all.bytes -= lastSendBytes(name)
		c.charge(charge{x.Address, Totals{Bytes: -lastSendBytes(name)}})
	}
}

// dropLastSends drops up to so many records that are over, the oldest first.
func (c *change) dropLastSends(most int) {
	for ; most > 0 && c.ses.lastSends.byTime.len() > 0; most-- {
		key, _, _ := c.ses.lastSends.byTime.m.Min()
		if key[:timeBytes] > requestKey(uint64(c.s.now)) {
			return
		}
		c.deleteLastSend(key[timeBytes:])
	}
}

func (w *recordWriter) lastSends(s *Session) {
	s.lastSends.byName.scan("", "", func(name string, x lastSend) bool {
		topic, user := splitPlace(name)
		w.record(recordLastSend, &lastSendRecord{topic, user, x})
		return w.err == nil
	})
}

func (r *recordReader) lastSend(data []byte) error {
	var x lastSendRecord
	if err := decMode.Unmarshal(data, &x); err != nil {
		return err
	}
	name := place(x.Topic, x.User)
	if r.in.ses.lastSends.byName.has(name) {
		return errOrder
	}
	r.in.setLastSend(name, lastSend{r.backup.later(x.Send.At), r.backup.later(x.Send.Until), x.Send.Address})
	return nil
}
