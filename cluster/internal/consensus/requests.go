package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// maxTermRise limits how far a node follows the terms of others above the first term that it was in. Raft accepts any
// higher term, so one message with a term near 2^64 would make further elections impossible. Each election raises the
// term by one, so no process reaches the limit.
const maxTermRise = 1 << 32

// termLimit refuses terms that no election can have reached. The limit stays the same while the process runs.
// Otherwise many messages could raise the term step by step, and leave servers that refuse each other.
type termLimit struct {
	initial atomic.Uint64 // the first term that the server was in, 0 before
}

// checkTerm returns an error if term is too high. own is this server's current term.
func (l *termLimit) checkTerm(own, term uint64) error {
	if l.initial.Load() == 0 {
		l.initial.CompareAndSwap(0, own)
	}
	if first := l.initial.Load(); term > first && term-first > maxTermRise {
		return fmt.Errorf("term %d is more than 2^32 above this node's (%d)", term, own)
	}
	return nil
}

// checkRequest checks the terms in a request of another server.
func (l *termLimit) checkRequest(own uint64, command any) error {
	term, logged, leads := requestTerms(command)
	if logged > term {
		return fmt.Errorf("the request is of term %d, but names log entries of term %d", term, logged)
	}
	if own == 0 && leads && term < 1<<63 {
		return nil // a new server accepts the term of its leader, whatever it is
	}
	return l.checkTerm(own, term)
}

// requestTerms returns the sender's term and the highest term of the log entries that a request names. leads reports
// whether only a leader sends such a request.
func requestTerms(command any) (term, logged uint64, leads bool) {
	switch req := command.(type) {
	case *raft.AppendEntriesRequest:
		logged = req.PrevLogTerm
		for _, entry := range req.Entries {
			logged = max(logged, entry.Term)
		}
		return req.Term, logged, true
	case *raft.InstallSnapshotRequest:
		return req.Term, req.LastLogTerm, true
	case *raft.RequestVoteRequest:
		return req.Term, req.LastLogTerm, false
	case *raft.RequestPreVoteRequest:
		return req.Term, req.LastLogTerm, false
	}
	return 0, 0, false
}

// checkForm refuses a request on which raft would panic.
func checkForm(command any) error {
	switch req := command.(type) {
	case *raft.AppendEntriesRequest:
		for i, entry := range req.Entries {
			switch {
			case entry == nil:
				return fmt.Errorf("entry %d of the request is missing", i)
			case entry.Type > raft.LogConfiguration:
				return fmt.Errorf("log entry %d has the unknown type %d", entry.Index, entry.Type)
			case entry.Type == raft.LogConfiguration:
				if err := checkConfiguration(entry.Data); err != nil {
					return fmt.Errorf("log entry %d: %w", entry.Index, err)
				}
			}
		}
	case *raft.InstallSnapshotRequest:
		return checkConfiguration(req.Configuration)
	}
	return nil
}

// checkConfiguration returns an error if raft cannot decode a configuration: raft itself would panic.
func checkConfiguration(data []byte) (err error) {
	defer func() {
		if recover() != nil {
			err = errors.New("the configuration cannot be decoded")
		}
	}()
	raft.DecodeConfiguration(data)
	return nil
}
