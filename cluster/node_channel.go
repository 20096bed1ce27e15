package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"
)

// Method identifies a request of the node channel.
type Method uint8

// Channel carries the requests between nodes that are not raft's own: forwarded batches, read-index rounds, renewals,
// heartbeats, membership changes, ephemeral messages. While a connection lasts, requests from one node to another
// arrive in the order of the calls of Send. Answers come in any order. A connection breaks if the member's address
// changes, or if it makes no progress for StallLimit. The next request gets a new one.
type Channel interface {
	// Send sends a request to the member with that server id. It calls done once, with the answer or an error, from a
	// goroutine of the channel; done must not block. ErrNotSent (wrapped) means that the request certainly did not
	// leave this node. A request without an answer fails when ctx ends or the connection breaks. Send never blocks.
	Send(ctx context.Context, to raft.ServerID, m Method, req []byte, done func(answer []byte, err error))
	// Dial sends one request to the node that answers at an address, and returns its identity and answer. It serves
	// to find out who that is, and to join.
	Dial(ctx context.Context, addr string, m Method, req []byte) (from Identity, answer []byte, err error)
	// Handle sets the function that serves requests. Requests that arrive earlier wait. serve is called in the order
	// of arrival per sender and must not block. It calls reply once, from any goroutine.
	Handle(serve func(from Identity, m Method, req []byte, reply func(answer []byte, err error)))
	// Lost sets the function that is called when a member's process has ended. Call it before Handle. A process has
	// ended if the other side has closed a connection, no connection from that member is left, and it refuses new
	// ones. A member that is only slow or silent is not lost. f may be called more than once for the same loss, and
	// must not block.
	Lost(f func(id raft.ServerID))
	Close() error
}

// StallLimit returns how long a connection of the Channel may make no progress, for a Config.Timeout. Even with a short
// timeout, it allows for two retransmissions by TCP.
func StallLimit(timeout time.Duration) time.Duration { return max(timeout*3/2, 900*time.Millisecond) }

// ErrNotSent means that a request certainly did not leave this node.
var ErrNotSent = errors.New("request not sent")

// RemoteError is an error with which the other node answered.
type RemoteError string

func (e RemoteError) Error() string { return string(e) }
