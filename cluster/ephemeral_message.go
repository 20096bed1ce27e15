package cluster

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"conclave/fsm"
)

// Ephemeral is a message that is not logged. It goes to the clients that watch its session at this moment, on any
// node, at most once. It is never changed.
type Ephemeral struct {
	Room    string      `cbor:"1,keyasint"`
	Session string      `cbor:"2,keyasint"` // a late message must not reach the room's next session
	Rev     uint64      `cbor:"3,keyasint"` // the revision of the sending node's state
	By      fsm.By      `cbor:"4,keyasint"`
	Message fsm.Message `cbor:"5,keyasint"`

	event *fsm.Event
	key   string
	wire  []byte // encoded for other nodes; only the relay's goroutine uses it
}

// NewEphemeral returns a message of a session. rev is the revision of this node's state. m must not be changed
// afterwards.
func NewEphemeral(room, session string, rev uint64, by fsm.By, m *fsm.Message) *Ephemeral {
	e := &Ephemeral{Room: room, Session: session, Rev: rev, By: by, Message: *m}
	e.Message.Data = bytes.Clone(m.Data) // it may wait for a slow watcher, and must not keep its request in memory
	e.prepare()
	return e
}

// prepare sets the fields that are not sent to other nodes.
func (e *Ephemeral) prepare() {
	m := &e.Message
	e.event = m.Event(e.By, e.Rev)
	parts := []string{e.Room, string('0' + rune(e.By.Kind)), e.By.Peer, e.By.User, m.Topic}
	if m.Named() > 0 {
		h := sha256.New()
		for _, list := range m.Recipients() {
			fmt.Fprintf(h, "%q", list)
		}
		parts = append(parts, string(h.Sum(nil)))
	}
	e.key = strings.Join(parts, "\x00") // names have no NUL
}

// check refuses messages that no node of this version sends.
func (e *Ephemeral) check() error {
	if e.Room == "" || e.Session == "" || e.By.Kind > fsm.CallerSystem {
		return errors.New("the message has no room, session or sender")
	}
	if no := e.Message.Check(); no != nil {
		return no
	}
	return nil
}

// Event returns the message as an event for watchers. Its revision only says which peers had joined when it was sent.
func (e *Ephemeral) Event() *fsm.Event { return e.event }

// Size returns about how much memory a waiting message takes.
func (e *Ephemeral) Size() int {
	n := 256 + len(e.key) + len(e.Message.Data)
	for _, list := range e.Message.Recipients() {
		for _, name := range list {
			n += 16 + len(name)
		}
	}
	return n
}
