//go:build unix

package scenarios

import (
	"crypto/sha256"
	"fmt"
)

// maxRequest is the size above which a node closes the socket with 4104, which ends the room.
const maxRequest = 2 << 20

// audit checks the rules that hold for every request of a client, in every scenario.
type audit struct {
	sent       map[int][sha256.Size]byte // the first copy of each request, by id
	violations []error
	floors     floorAudit
}

// socketAudit is the part of an audit that starts anew with each socket.
type socketAudit struct {
	hello    int // the id of the last hello
	highest  int
	answered map[int]bool
}

// request checks a request, and reports whether its id was used before.
func (a *audit) request(on *socketAudit, id int, kind string, frame []byte) (repeat bool) {
	violation := func(what string) {
		a.violations = append(a.violations, fmt.Errorf("%s: %.200s", what, frame))
	}
	if a.sent == nil {
		a.sent = map[int][sha256.Size]byte{}
	}
	sum := sha256.Sum256(frame)
	first, repeat := a.sent[id]
	if !repeat {
		a.sent[id] = sum
	}
	switch {
	case id < 1:
		violation("a request has no id")
	case len(frame) > maxRequest:
		violation("a request is larger than 2 MiB (V1)")
	case kind == "hello": // its repeat may have another token, revision and filters
		on.hello = id
	case repeat && kind == "ephemeral":
		violation("an ephemeral message was repeated (W7)")
	case repeat && sum != first:
		violation("a repeat differs from its first copy (W2)")
	case on.answered[id]:
		violation("an id was used again on the socket that has answered it (W3)")
	case id > on.hello && id < on.highest:
		violation("ids do not grow")
	}
	on.highest = max(on.highest, id)
	return repeat
}
