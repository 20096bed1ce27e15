package consensus

import (
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// OpenTCP opens a server's transport over TCP, until the test ends. These tests cannot import package tcp, which
// imports this one; the external tests can, and set it.
var OpenTCP func(t testing.TB, self raft.ServerID, addrs *sync.Map, timeout time.Duration) (raft.Transport, string)

// endpoint is a server on the network.
type endpoint struct {
	id    raft.ServerID
	at    string
	addrs sync.Map // of the servers that it knows, by their ids
	inner raft.Transport
}

func newEndpoint(t testing.TB, id raft.ServerID, timeout time.Duration) *endpoint {
	e := &endpoint{id: id}
	e.inner, e.at = OpenTCP(t, id, &e.addrs, timeout)
	return e
}
