package consensus

import (
	"runtime"

	"github.com/hashicorp/raft"
)

// termStore ends raft's goroutine when raft cannot write its term. Raft itself would panic, and hide the watchdog's
// message why the node stops. After that, this raft does nothing more. NewRaft writes the term too, on the goroutine
// that calls Start. So Fatal must end the process.
type termStore struct {
	raft.StableStore
	stopped chan struct{} // closed then
}

// KeyTerm is the key of raft's term.
const KeyTerm = "CurrentTerm"

func (s termStore) SetUint64(key []byte, n uint64) error {
	err := s.StableStore.SetUint64(key, n)
	if err != nil && string(key) == KeyTerm {
		close(s.stopped)
		runtime.Goexit()
	}
	return err
}
