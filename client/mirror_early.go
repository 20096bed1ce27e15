package client

import "time"

// A new Mirror holds at most so many messages, for so long. See M3 in writing-a-client.md.
const (
	maxEarlyMessages = 1000
	earlyFor         = time.Second
)

// earlyMessages holds the messages that reach a Mirror before the program has had time to call OnChange.
type earlyMessages struct {
	until   time.Time
	updates []Update // each has one message
}

// hold takes the messages of an update, except the kept ones, which are part of the state.
func (e *earlyMessages) hold(u *Update) {
	if e.expire() {
		return
	}
	for i := range u.Events {
		if event := &u.Events[i]; event.Type == EventMessage && event.ID == "" {
			e.updates = append(e.updates, Update{Events: []Event{*event}})
		}
	}
	for _, message := range u.Ephemeral {
		e.updates = append(e.updates, Update{Ephemeral: []EphemeralMessage{message}})
	}
	e.updates = e.updates[:min(len(e.updates), maxEarlyMessages)]
}

// expire drops the messages if their time is over, and reports whether it is.
func (e *earlyMessages) expire() bool {
	over := !time.Now().Before(e.until)
	if over {
		e.updates = nil
	}
	return over
}

// endTurnWithEarly passes the early messages to a new listener, and unlocks turn. It uses another goroutine, because
// the listener may wait for the caller of OnChange to take them.
func (m *Mirror) endTurnWithEarly(f func(Update)) {
	if m.early.expire() || len(m.early.updates) == 0 {
		m.turn.Unlock()
		return
	}
	go func() {
		defer m.turn.Unlock()
		for _, u := range m.early.updates {
			u.Rev = m.Rev()
			f(u)
		}
	}()
}

// dropEarly waits for the goroutine of endTurnWithEarly, and keeps another from starting.
func (m *Mirror) dropEarly() {
	m.turn.Lock()
	defer m.turn.Unlock()
	m.early = earlyMessages{}
}
