package cluster

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"hash/fnv"
	"io"

	"github.com/hashicorp/raft"

	"conclave/fsm"
)

// Keys of the node in its stable store, beside those of raft. They are in the same file as the log, so that neither
// can be lost without the other.
var (
	keyIdentity    = []byte("Identity")
	keyIncarnation = []byte("Incarnation")
)

// dirIDBytes is long enough that two data folders never draw the same id.
const dirIDBytes = 8

// FolderError says that a node cannot start with its data folder, however often it tries.
type FolderError struct{ Reason error }

func (e *FolderError) Error() string { return e.Reason.Error() }
func (e *FolderError) Unwrap() error { return e.Reason }

// identity returns the identity that the store has. An empty store gets a folder id from random, which is on the disk
// when identity returns. The store of another node is refused: under a second name its vote and log would count twice.
func identity(stable raft.StableStore, node string, random io.Reader) (Identity, error) {
	stored, err := storedIdentity(stable)
	switch {
	case err != nil:
		return Identity{}, err
	case stored.Called(node):
		return stored, nil
	case stored.Node != "":
		return Identity{}, &FolderError{fmt.Errorf("the data directory belongs to node %q, not %q", stored.givenName(), node)}
	}
	var id [dirIDBytes]byte
	if _, err := io.ReadFull(random, id[:]); err != nil {
		return Identity{}, fmt.Errorf("draw a directory id: %w", err)
	}
	self := identityOf(node + "." + hex.EncodeToString(id[:]))
	if err := stable.Set(keyIdentity, []byte(self.ServerID())); err != nil {
		return Identity{}, fmt.Errorf("write the identity: %w", err)
	}
	return self, nil
}

// storedIdentity returns the identity that a store has, the zero Identity if it has none.
func storedIdentity(stable raft.StableStore) (Identity, error) {
	stored, err := stable.Get(keyIdentity)
	if err != nil && !isNotFound(err) {
		return Identity{}, fmt.Errorf("read the identity: %w", err)
	}
	if len(stored) == 0 {
		return Identity{}, nil
	}
	self := identityOf(string(stored))
	if self.Node == "" || self.Dir == "" {
		return Identity{}, fmt.Errorf("identity %q is damaged", stored)
	}
	return self, nil
}

// incarnation returns the number of one start of this data folder. No other start of the node has the same number,
// also not with another data folder.
func (i Identity) incarnation(start uint64) uint64 {
	dir := fnv.New32a()
	io.WriteString(dir, i.Dir)
	return uint64(dir.Sum32())<<fsm.StartBits | start
}

// started reports whether incarnation is a start of this data folder.
func (i Identity) started(incarnation uint64) bool {
	return incarnation>>fsm.StartBits == i.incarnation(0)>>fsm.StartBits
}

// nextIncarnation counts the starts of a data folder, from 1. The number is on the disk before it is used, so that no
// two starts number their batches alike.
func nextIncarnation(stable raft.StableStore) (uint64, error) {
	last, err := stable.GetUint64(keyIncarnation)
	if err != nil && !isNotFound(err) {
		return 0, fmt.Errorf("read incarnation: %w", err)
	}
	if err := stable.SetUint64(keyIncarnation, last+1); err != nil {
		return 0, fmt.Errorf("write incarnation: %w", err)
	}
	return last + 1, nil
}

// randomNumber reads a number from random.
func randomNumber(random io.Reader) (number uint64, err error) {
	err = binary.Read(random, binary.BigEndian, &number)
	return number, err
}

// randomID returns 80 random bits in hexadecimal.
func randomID(random io.Reader) (string, error) {
	var id [10]byte
	if _, err := io.ReadFull(random, id[:]); err != nil {
		return "", fmt.Errorf("draw a random id: %w", err)
	}
	return hex.EncodeToString(id[:]), nil
}

// isNotFound reports whether err means that a raft.StableStore has no such key. Raft also compares the text.
func isNotFound(err error) bool { return err != nil && err.Error() == "not found" }
