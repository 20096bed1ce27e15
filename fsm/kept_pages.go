package fsm

import "math"

// AfterAllMessages is higher than the id of any kept message.
const AfterAllMessages MessageID = math.MaxUint64

// KeptBefore calls f for the kept messages of a topic that precede an id, the newest first, until f returns false.
func (s *Session) KeptBefore(topic string, before MessageID, f func(*KeptMessage) bool) {
	if s.kept.messages.m == nil || before == 0 {
		return
	}
	s.kept.messages.m.Descend(keptKey(topic, before-1), func(_ string, m *KeptMessage) bool {
		return m.Topic == topic && f(m)
	})
}
