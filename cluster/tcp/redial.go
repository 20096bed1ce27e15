package tcp

import (
	"errors"
	"io"
	"net"
	"os"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
)

// A follower's idle connections date from its last election. The other side may have restarted or been unreachable
// since, which only the next request finds out. Raft asks for each vote once, so the election would fail.

// RequestVote implements raft.Transport.
func (t *raftTransport) RequestVote(
	id raft.ServerID, target raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	return t.redialing(func() error { return t.NetworkTransport.RequestVote(id, target, req, resp) })
}

// RequestPreVote implements raft.WithPreVote.
func (t *raftTransport) RequestPreVote(
	id raft.ServerID, target raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	return t.redialing(func() error { return t.NetworkTransport.RequestPreVote(id, target, req, resp) })
}

// redialing repeats a request until it has got past the idle connections that are broken. If one is silent
// instead, the next election gets new connections.
func (t *raftTransport) redialing(request func() error) error {
	err := request()
	for i := 0; i < raftIdleConns && isBrokenConn(consensus.Cause(err)); i++ {
		err = request()
	}
	if errors.Is(consensus.Cause(err), os.ErrDeadlineExceeded) {
		t.CloseStreams()
	}
	return err
}

// dialError is the failure of a new connection.
type dialError struct{ error }

func (e dialError) Unwrap() error { return e.error }

// isBrokenConn reports whether an established connection has failed before the request's deadline.
func isBrokenConn(err error) bool {
	return (errors.Is(err, io.EOF) || errors.As(err, new(*net.OpError))) &&
		!errors.As(err, new(dialError)) && !errors.Is(err, os.ErrDeadlineExceeded)
}
