package cluster

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/hashicorp/raft"
)

// A new node's name has no dot, because a server id is cut at its first one. Earlier versions made folders for any
// name, and these still start with it:
//
//   - A member that was started as n1.example.com is n1 to the others. The rest counts as part of its folder's id, so
//     its server id stays. Members always differ before the first dot: otherwise they could not found or join.
//   - A node that never got into a cluster has dashes for its dots from now on, so that 10.0.0.1 and 10.0.0.2 differ.

// newName is the form of a new node's name. Certificates are made for the same names: see cert.CheckNodeName.
var newName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// identityOf returns the identity in a server id.
func identityOf(id string) Identity {
	node, dir, _ := strings.Cut(id, ".")
	return Identity{Node: node, Dir: dir}
}

// givenName returns the name for which the data folder was made.
func (i Identity) givenName() string {
	id := string(i.ServerID())
	return id[:strings.LastIndexByte(id, '.')]
}

// Called reports whether a name, from a setting or a certificate, means this node.
func (i Identity) Called(name string) bool {
	return name == i.Node || name == i.givenName() || withDashes(name) == i.Node
}

// MayBeCalled reports whether a node whose folder was made for the name given can have this name in its cluster.
func MayBeCalled(given, name string) bool {
	return name == given || name == identityOf(given).Node || name == withDashes(given)
}

func withDashes(name string) string { return strings.ReplaceAll(name, ".", "-") }

// identify sets the node's identity, before raft starts.
func (n *Node) identify() error {
	stored, err := storedIdentity(n.raft.Stable)
	if err != nil {
		return err
	}
	if stored.Node == "" && !newName.MatchString(n.cfg.ID) {
		return &FolderError{fmt.Errorf("node id %q: want 1 to 64 letters, digits, _ and -", n.cfg.ID)}
	}
	if n.env.self, err = identity(n.raft.Stable, n.cfg.ID, n.cfg.Rand); err != nil || n.env.self.Node == n.cfg.ID {
		return err
	}
	member, err := raft.HasExistingState(n.cfg.Log, n.raft.Stable, n.cfg.Snapshots)
	if err != nil {
		return err
	}
	_, promise, err := foundingPromise(n.raft.Stable)
	if err != nil {
		return err
	}
	if given := n.env.self.givenName(); !member && promise == nil { // so no other node has stored its server id
		n.env.self = identityOf(withDashes(given) + string(n.env.self.ServerID())[len(given):])
		if err := n.raft.Stable.Set(keyIdentity, []byte(n.env.self.ServerID())); err != nil {
			return fmt.Errorf("write the identity: %w", err)
		}
	}
	n.env.log.Warn("names in a cluster have no dots; commands and certificates know this node by this one",
		"name", n.env.self.Node)
	return nil
}
