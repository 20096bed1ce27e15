package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/fsm"
)

// How a cluster that has lost its majority for good goes on: one of its nodes becomes the only voter of a new cluster,
// and the others join that with empty folders.
//
// The old members must never take part in the new cluster, and the recovered node never in the old one:
//
//   - The node gets a new folder id, and with it a new raft server id. It refuses connections for the old id, so the
//     old members' raft requests do not reach it.
//   - The state lists the old cluster and its members as former ones. An old member that asks the new cluster for its
//     leader learns this and stops (checkStillMember).

// Stores are the stores of a stopped node.
type Stores struct {
	Log       raft.LogStore
	Stable    raft.StableStore
	Snapshots raft.SnapshotStore
}

// Stopped is what a stopped node knows.
type Stopped struct {
	Identity
	Members  []raft.Server // of the newest configuration in its log
	View     *fsm.View     // with all entries of its log
	Diverged string        // why the node does not start, if its state was found to differ from that of the majority

	index, term uint64 // of its last log entry
}

// ReadStopped reads the state of a stopped node. It applies all entries of the log. Some of them may never have been
// committed: their clients got no answer, so they may be applied. Others may have been committed without this node's
// knowledge, so they must be.
func ReadStopped(from Stores) (*Stopped, error) {
	s := &Stopped{}
	var err error
	if s.Identity, err = storedIdentity(from.Stable); err != nil {
		return nil, err
	}
	if why := refuseDiverged(from.Stable); why != nil {
		s.Diverged = why.Error()
	}
	var unreadable error
	machine := fsm.NewMachine(func(err error) { unreadable = err })
	old, err := readOldLog(from.Log)
	if err != nil {
		return nil, err
	}
	machine.LimitRules(old.leastRules(), fsm.NewestRules)
	metas, err := from.Snapshots.List()
	if err != nil {
		return nil, fmt.Errorf("list the snapshots: %w", err)
	}
	if len(metas) > 0 {
		meta, source, err := from.Snapshots.Open(metas[0].ID)
		if err != nil {
			return nil, err
		}
		if err := machine.Restore(source); err != nil {
			return nil, err
		}
		s.Members, s.index, s.term = meta.Configuration.Servers, meta.Index, meta.Term
	}
	last, err := from.Log.LastIndex()
	if err != nil {
		return nil, err
	}
	for i := s.index + 1; i <= last; i++ {
		entry := new(raft.Log)
		if err := from.Log.GetLog(i, entry); err != nil {
			return nil, fmt.Errorf("read log entry %d: %w", i, err)
		}
		s.index, s.term = entry.Index, entry.Term
		switch entry.Type {
		case raft.LogConfiguration:
			s.Members = raft.DecodeConfiguration(entry.Data).Servers
		case raft.LogCommand:
			machine.Apply(entry)
		}
		if unreadable != nil {
			return nil, unreadable
		}
	}
	if s.Node == "" || len(s.Members) == 0 {
		return nil, errors.New("this node has never been in a cluster")
	}
	s.View = machine.View()
	return s, nil
}

// LastEntry returns the term and the index of the node's last log entry. They tell which of two logs is more up to
// date. Revisions and times do not: a deposed leader may have many entries that were never committed.
func (s *Stopped) LastEntry() (term, index uint64) { return s.term, s.index }

// Others returns the other members, with their names, addresses and votes.
func (s *Stopped) Others() (others []Member) {
	for _, m := range s.Members {
		if m.ID != s.ServerID() {
			others = append(others, Member{ID: nodeOf(m.ID), PeerAddr: string(m.Address), Voter: m.Suffrage == raft.Voter})
		}
	}
	return others
}

// IsQuorum reports whether some of the members are a majority of the voters.
func (s *Stopped) IsQuorum(members []Member) bool {
	votes := 0
	for _, m := range members {
		if m.Voter {
			votes += 2
		}
	}
	for _, m := range s.Members {
		if m.Suffrage == raft.Voter {
			votes--
		}
	}
	return votes > 0
}

// Recover writes the node's state into empty stores, as that of a new cluster whose only voter is this node. random
// is the source of random ids.
func (s *Stopped) Recover(to Stores, now time.Time, random io.Reader) (*fsm.View, error) {
	as, err := newContinuation(now, random)
	if err != nil {
		return nil, err
	}
	as.Former, as.Wall = slices.Clone(s.View.Former()), max(as.Wall, s.View.Wall())
	if old := s.View.Cluster(); old != "" {
		as.Former = append(as.Former, old)
	}
	address := raft.ServerAddress("")
	for _, m := range s.Members {
		as.Former = append(as.Former, string(m.ID))
		if m.ID == s.ServerID() {
			address = m.Address
		}
	}
	reader, writer := io.Pipe()
	go func() { writer.CloseWithError(s.View.WriteSnapshot(writer)) }()
	defer reader.Close()
	only := raft.Server{ID: raft.ServerID(s.givenName()), Address: address}
	return continueAs(as, reader, to, only, s.index, s.term, random)
}

// Restore writes a backup into the empty stores of the node with that name, as the state of a new cluster whose only
// voter is this node. former is the cluster that the backup was made of.
func Restore(
	backup io.Reader, former string, to Stores, node string, now time.Time, random io.Reader,
) (*fsm.View, error) {
	return RestoreRevoking(nil, backup, former, to, node, now, random)
}

// RestoreRevoking is like Restore, but the new cluster refuses some leaked keys from its first moment.
func RestoreRevoking(
	leaked []string, backup io.Reader, former string, to Stores, node string, now time.Time, random io.Reader,
) (*fsm.View, error) {
	as, err := newContinuation(now, random)
	if err != nil {
		return nil, err
	}
	if as.Leaked = leaked; former != "" {
		as.Former = []string{former}
	}
	return continueAs(as, backup, to, raft.Server{ID: raft.ServerID(node)}, 1, 1, random)
}

// Asker asks other nodes while this one does not run.
type Asker struct{ channel Channel }

// NewAsker opens the network for the node with that name. The caller closes the network.
func NewAsker(network Network, node string) (Asker, error) {
	nobody := func(raft.ServerID) (string, bool) { return "", false }
	_, channel, err := network.Open(identityOf(node+".stopped"), nobody)
	return Asker{channel}, err
}

// ClusterAt asks the nodes at these addresses for the cluster that they belong to. If some do not answer, and no other
// one belongs to a cluster, it returns an error that names them.
func (a Asker) ClusterAt(ctx context.Context, addrs []string) (cluster string, err error) {
	var silent []error
	for _, addr := range addrs {
		var answer probeAnswer
		_, data, err := a.channel.Dial(ctx, addr, methodProbe, encode(struct{}{}))
		if err == nil {
			err = decode(data, &answer)
		}
		if err != nil {
			silent = append(silent, fmt.Errorf("%s does not respond: %w", addr, err))
		} else if answer.Cluster != "" {
			return answer.Cluster, nil
		}
	}
	return "", errors.Join(silent...)
}

// newContinuation draws the id of a new cluster.
func newContinuation(now time.Time, random io.Reader) (as fsm.Continuation, err error) {
	id, err := randomID(random)
	if err != nil {
		return as, err
	}
	secret, err := randomID(random)
	return fsm.Continuation{Cluster: "c" + id, Wall: now.UnixMilli(), Secret: []byte(secret)}, err
}

// continueAs writes a state into empty stores, as a snapshot of the log entry index or a later one. only has the name
// and the address of the node that is the only voter.
func continueAs(
	as fsm.Continuation, state io.Reader, to Stores, only raft.Server, index, term uint64, random io.Reader,
) (*fsm.View, error) {
	view, err := fsm.ReadBackup(state, as)
	if err != nil {
		return nil, err
	}
	self, err := identity(to.Stable, string(only.ID), random)
	if err != nil {
		return nil, err
	}
	if err := to.Stable.SetUint64([]byte(consensus.KeyTerm), term); err != nil {
		return nil, err
	}
	only.ID, index = self.ServerID(), max(index, view.Index())
	if only.Address == "" {
		only.Address = raft.ServerAddress(only.ID) // a placeholder: the node reports its address when it leads
	}
	members := raft.Configuration{Servers: []raft.Server{only}}
	sink, err := to.Snapshots.Create(raft.SnapshotVersionMax, index, term, members, index, consensus.PeerEncoder())
	if err != nil {
		return nil, err
	}
	if err := view.WriteRaftSnapshot(sink); err != nil {
		return nil, errors.Join(err, sink.Cancel())
	}
	return view, sink.Close()
}
