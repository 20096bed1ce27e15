package cluster

import (
	"bytes"
	"context"
	"io"
	"math"
	"net"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/failover"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// What a peer may send that speaks the protocol but is up to no good. It has taken the
// place of a member, or has a name of its own. All of it goes over TCP.

// hostile opens a peer that speaks to the whole group under an identity.
func (g *group) hostile(self Identity, l net.Listener) *tcpNode {
	g.t.Helper()
	peer := newTCPNode(g.t, self, l, 5*time.Second)
	for _, n := range g.nodes {
		if n.Node != nil {
			peer.book.set(n.env.self.ServerID(), n.addr)
		}
	}
	return peer
}

// works writes through every node.
func (g *group) works(key string) {
	g.t.Helper()
	for _, n := range g.nodes {
		if n.Node != nil {
			do(g.t, n, put("room", key+n.ID(), `1`))
		}
	}
}

// TestHostile_ABatchNamesAnotherNode: a member says that another node has started anew.
// That one would end: it takes the word of the log that another runs under its name.
func TestHostile_ABatchNamesAnotherNode(t *testing.T) {
	memnet.Bubble(t, testHostile_ABatchNamesAnotherNode)
}

func testHostile_ABatchNamesAnotherNode(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	leader, from := g.leader(), g.follower()
	peer := g.hostile(from.env.self, listen(t))
	send := func(what string, b fsm.Batch) {
		t.Helper()
		data, err := fsm.EncodeBatch(&b)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := peer.request(t, leader.env.self.ServerID(), methodForward, data); err == nil {
			t.Errorf("%s was taken", what)
		}
	}
	for _, victim := range g.nodes {
		if victim != from {
			send("a registration of "+victim.ID(), fsm.Batch{
				Node: victim.ID(), Incarnation: victim.env.incarnation + 1, Register: &fsm.Register{},
			})
			send("a batch of "+victim.ID(), fsm.Batch{Node: victim.ID(), Incarnation: victim.env.incarnation, Seq: 1 << 20})
		}
	}
	for what, c := range map[string]fsm.Command{
		"join":    {Kind: fsm.CommandJoin, Join: &fsm.Join{Key: "k", Node: leader.ID(), Incarnation: leader.env.incarnation}},
		"attach":  {Kind: fsm.CommandAttach, Attach: &fsm.Attach{Peer: "p", Key: "k", Node: leader.ID(), Incarnation: leader.env.incarnation}},
		"acquire": {Kind: fsm.CommandAcquire, Acquire: &fsm.Acquire{Key: "k", Node: leader.ID(), Incarnation: leader.env.incarnation}},
	} {
		c.Room = "room"
		send(what+" of a client that another node serves",
			fsm.Batch{Node: from.ID(), Incarnation: from.env.incarnation, Seq: 1 << 20, Commands: []fsm.Command{c}})
	}
	send("a registration of another directory", fsm.Batch{
		Node: from.ID(), Incarnation: from.env.incarnation + 1<<fsm.StartBits, Register: &fsm.Register{},
	})
	g.works("after")
}

// TestHostile_RequestsInAnothersName: a member speaks only for itself, in each request of the node channel. A new kind
// of request needs a line here: what it can say in the name of another node, and why that has no effect.
func TestHostile_RequestsInAnothersName(t *testing.T) {
	memnet.Bubble(t, testHostile_RequestsInAnothersName)
}

func testHostile_RequestsInAnothersName(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	leader, from := g.leader(), g.follower()
	victim := leader.env.self.ServerID()
	member, stranger := g.hostile(from.env.self, listen(t)), g.hostile(Identity{"x", "9"}, listen(t))
	type forged struct {
		req    any
		taken  bool   // it is answered, and says nothing about the victim
		reason string // why that is safe
	}
	leader.ServeDebugReports(func(context.Context, time.Duration) ([]byte, error) { return []byte("a report"), nil })
	leader.ServeLoad(func() []byte { return []byte("a report") })
	leader.ServeRefusals(func(string) []byte { return []byte("a report") })
	forgeries := map[Method]forged{
		methodProbe:      {struct{}{}, true, "it says nothing"},
		methodPromise:    {promiseRequest{By: string(victim)}, false, ""},
		methodJoin:       {joinRequest{PeerAddr: leader.addr}, false, "the node at that address is asked who it is"},
		methodForward:    {fsm.Batch{Node: leader.ID(), Incarnation: leader.env.incarnation + 1, Register: &fsm.Register{}}, false, ""},
		methodReadIndex:  {struct{}{}, true, "it says nothing"},
		methodRound:      {roundMessage{Term: 1, Number: 1}, true, "the answer counts for the leader that asked"},
		methodRenew:      {renewRequest{Lease: fsm.LeaseRef{Room: "room", Key: "k", Fence: 1}}, true, "a client may be on any node"},
		methodRenewAll:   {renewAllRequest{[]fsm.LeaseRef{{Room: "room", Key: "k", Fence: 1}}}, true, "as methodRenew"},
		methodTimeLeft:   {timeLeftRequest{}, true, "it reads"},
		methodHeartbeat:  {heartbeat{PeerAddr: leader.addr}, true, "it counts for its sender"},
		methodStatus:     {struct{}{}, true, "it reads"},
		methodMember:     {memberRequest{Op: memberAdd, ID: leader.ID(), PeerAddr: from.addr, Asker: string(victim)}, true, "it is refused in the answer"},
		methodLeaderLost: {failover.Request{Leader: string(victim), Term: leader.raft.CurrentTerm()}, true, "each voter looks itself"},
		methodRelay:      {relayRequest{Incarnation: leader.env.incarnation, Number: math.MaxUint64}, false, ""},
		methodHash:       {hashMessage{Index: leader.machine.View().Index(), Version: fsm.HashVersion, Hash: []byte("x")}, true, "it counts for its sender"},
		methodTrace:      {traceRequest{Incarnation: leader.env.incarnation, Seq: 1}, true, "it counts for the sender's own batches"},
		methodDebug:      {debugRequest{RecordMs: 1000}, true, "it reads"},
		methodSettings:   {Settings{}, false, "they count for their sender, and this node compares none"},
		methodLoad:       {struct{}{}, true, "it reads"},
		methodRefusals:   {"room", true, "it reads"},
		methodDeliveries: {struct{}{}, true, "it reads"},
		methodIntent:     {struct{}{}, true, "it reads"},
		methodServes:     {struct{}{}, true, "it reads"},
		methodCall:       {probeAnswer{Cluster: "other", Certain: true}, true, "a node that has other voters ignores it"},

		methodLeaderStatus: {struct{}{}, true, "it reads"},
		methodConnections:  {struct{}{}, true, "it dials only the members' own addresses"},
		methodDialBack:     {struct{}{}, true, "it dials only its sender's listed address"},
		methodIntentOf:     {"nobody", false, "it asks only members"},
	}
	addr := leader.addr
	for m := Method(1); m != 0; m++ {
		_, err := member.request(t, victim, m, nil)
		f, known := forgeries[m]
		if exists := err == nil || !strings.Contains(err.Error(), "does not know method"); exists != known {
			t.Errorf("method %d exists: %v; it has a forgery here: %v", m, exists, known)
		}
		if !known {
			continue
		}
		data := encode(f.req)
		if batch, ok := f.req.(fsm.Batch); ok {
			if data, err = fsm.EncodeBatch(&batch); err != nil {
				t.Fatal(err)
			}
		}
		answer, err := member.request(t, victim, m, data)
		if (err == nil) != f.taken {
			t.Errorf("method %d in another's name: %v, %s", m, err, f.reason)
		}
		var a memberAnswer
		if m == methodMember && (decode(answer, &a) != nil || a.Refusal == nil) {
			t.Errorf("another node was added as %s: %+v", leader.ID(), a)
		}
	}
	for what, c := range map[string]struct {
		m   Method
		req any
	}{
		"a removal by a stranger": {methodMember, memberRequest{Op: memberRemove, ID: from.ID(), Force: true}},
		"a renewal by a stranger": {methodRenew, renewRequest{}},
		"renewals for a stranger": {methodRenewAll, renewAllRequest{}},
		"the load for a stranger": {methodLoad, struct{}{}},
		"refusals for a stranger": {methodRefusals, "room"},
		"a status for a stranger": {methodLeaderStatus, struct{}{}},
		"a survey by a stranger":  {methodConnections, struct{}{}},
		"spans of a stranger":     {methodTrace, traceRequest{}},
		"a report for a stranger": {methodDebug, debugRequest{RecordMs: 1000}},
	} {
		if _, err := stranger.request(t, victim, c.m, encode(c.req)); err == nil {
			t.Errorf("%s: was taken", what)
		}
	}
	g.works("after")
	if s, ok := leader.members.byID(victim); !ok || string(s.Address) != addr || len(leader.members.configuration().Servers) != 3 {
		t.Errorf("the members are %v now", leader.members.configuration().Servers)
	}
}

// TestHostile_TermsThatNoElectionReaches: raft takes over any higher term. One request
// with a term near 2^64 would leave no room for another election, for ever.
func TestHostile_TermsThatNoElectionReaches(t *testing.T) {
	memnet.Bubble(t, testHostile_TermsThatNoElectionReaches)
}

func testHostile_TermsThatNoElectionReaches(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	leader, from := g.leader(), g.follower()
	id := from.env.self.ServerID()
	peer := g.hostile(from.env.self, listen(t))
	for _, term := range []uint64{math.MaxUint64 - 1, math.MaxUint64, leader.raft.CurrentTerm() + 1<<32 + 100} {
		for _, n := range g.nodes {
			if n == from {
				continue
			}
			to := n.env.self.ServerID()
			state := strings.NewReader("state")
			for what, err := range map[string]error{
				"a vote": peer.raft.RequestVote(to, "", &raft.RequestVoteRequest{
					RPCHeader: header(id), Term: term, LastLogTerm: term, LastLogIndex: 1 << 40, LeadershipTransfer: true,
				}, &raft.RequestVoteResponse{}),
				"a pre-vote": peer.raft.(raft.WithPreVote).RequestPreVote(to, "", &raft.RequestPreVoteRequest{
					RPCHeader: header(id), Term: term,
				}, &raft.RequestPreVoteResponse{}),
				"entries": peer.raft.AppendEntries(to, "", &raft.AppendEntriesRequest{
					RPCHeader: header(id), Term: term,
				}, &raft.AppendEntriesResponse{}),
				"a snapshot": peer.raft.InstallSnapshot(to, "", &raft.InstallSnapshotRequest{
					RPCHeader: header(id), SnapshotVersion: 1, Term: term, LastLogIndex: 1 << 40, Size: state.Size(),
					Configuration: raft.EncodeConfiguration(leader.members.configuration()),
				}, &raft.InstallSnapshotResponse{}, state),
			} {
				if err == nil || !strings.Contains(err.Error(), "2^32") {
					t.Errorf("%s in term %d: got %v, want that the term is refused", what, term, err)
				}
			}
		}
	}
	g.works("after")
	if term := leader.raft.CurrentTerm(); term > 1<<32 {
		t.Errorf("the cluster is in term %d", term)
	}
}

// TestHostile_AnswersWithSuchATerm: a member that answers with such a term takes no
// majority with it.
func TestHostile_AnswersWithSuchATerm(t *testing.T) {
	memnet.Bubble(t, testHostile_AnswersWithSuchATerm)
}

func testHostile_AnswersWithSuchATerm(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	from := g.follower()
	self := from.env.self
	g.stop(from.ID())
	peer := g.hostile(self, g.listen(from.addr))
	go func() {
		for {
			select {
			case rpc := <-peer.raft.Consumer():
				const term = math.MaxUint64 - 1
				var answer any
				switch rpc.Command.(type) {
				case *raft.AppendEntriesRequest:
					answer = &raft.AppendEntriesResponse{RPCHeader: header(self.ServerID()), Term: term}
				case *raft.RequestVoteRequest:
					answer = &raft.RequestVoteResponse{RPCHeader: header(self.ServerID()), Term: term}
				case *raft.RequestPreVoteRequest:
					answer = &raft.RequestPreVoteResponse{RPCHeader: header(self.ServerID()), Term: term}
				}
				rpc.Respond(answer, nil)
			case <-t.Context().Done():
				return
			}
		}
	}()
	for i := range 10 { // heartbeats are answered meanwhile
		g.works("after" + string(rune('a'+i)))
		time.Sleep(50 * time.Millisecond)
	}
	if term := g.leader().raft.CurrentTerm(); term > 1<<32 {
		t.Errorf("the cluster is in term %d", term)
	}
}

// TestHostile_RaftRequestsInAnothersName: raft votes for and follows whom a request names. All requests that raft knows
// are tried.
func TestHostile_RaftRequestsInAnothersName(t *testing.T) {
	memnet.Bubble(t, testHostile_RaftRequestsInAnothersName)
}

func testHostile_RaftRequestsInAnothersName(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	leader, from := g.leader(), g.follower()
	term := leader.raft.CurrentTerm()
	peer := g.hostile(from.env.self, listen(t))
	requests := map[string]func(to raft.ServerID, named raft.RPCHeader) error{
		"AppendEntries": func(to raft.ServerID, named raft.RPCHeader) error {
			return peer.raft.AppendEntries(to, "", &raft.AppendEntriesRequest{RPCHeader: named, Term: term}, &raft.AppendEntriesResponse{})
		},
		"RequestVote": func(to raft.ServerID, named raft.RPCHeader) error {
			req := &raft.RequestVoteRequest{RPCHeader: named, Term: term + 1, LastLogTerm: term, LastLogIndex: 1 << 40, LeadershipTransfer: true}
			return peer.raft.RequestVote(to, "", req, &raft.RequestVoteResponse{})
		},
		"RequestPreVote": func(to raft.ServerID, named raft.RPCHeader) error {
			return peer.raft.(raft.WithPreVote).RequestPreVote(to, "", &raft.RequestPreVoteRequest{RPCHeader: named, Term: term + 1}, &raft.RequestPreVoteResponse{})
		},
		"InstallSnapshot": func(to raft.ServerID, named raft.RPCHeader) error {
			return peer.raft.InstallSnapshot(to, "", &raft.InstallSnapshotRequest{
				RPCHeader: named, SnapshotVersion: 1, Term: term, LastLogIndex: 1 << 40, Configuration: raft.EncodeConfiguration(leader.members.configuration()),
			}, &raft.InstallSnapshotResponse{}, strings.NewReader(""))
		},
		"TimeoutNow": func(to raft.ServerID, named raft.RPCHeader) error {
			return peer.raft.TimeoutNow(to, "", &raft.TimeoutNowRequest{RPCHeader: named}, &raft.TimeoutNowResponse{})
		},
	}
	transport := reflect.TypeFor[*raft.NetworkTransport]()
	for i := range transport.NumMethod() {
		m := transport.Method(i)
		for k := range m.Type.NumIn() {
			if m.Type.In(k).Implements(reflect.TypeFor[raft.WithRPCHeader]()) && strings.HasSuffix(m.Type.In(k).String(), "Request") && requests[m.Name] == nil {
				t.Errorf("raft has the request %s, which is not tried here", m.Name)
			}
		}
	}
	for _, n := range g.nodes {
		if n == from || n == leader {
			continue
		}
		for _, named := range []raft.RPCHeader{
			header(leader.env.self.ServerID()), header("x.9"), {ProtocolVersion: raft.ProtocolVersionMax},
		} {
			for name, request := range requests {
				if request(n.env.self.ServerID(), named) == nil {
					t.Errorf("%s in the name of %q was taken", name, named.ID)
				}
			}
		}
	}
	if now := leader.raft.CurrentTerm(); now != term {
		t.Errorf("the term was %d and is %d", term, now)
	}
	// Only its leader may have a node stand for election, and nobody the leader itself.
	for _, n := range g.nodes {
		if n != from {
			req := &raft.TimeoutNowRequest{RPCHeader: header(from.env.self.ServerID())}
			if err := peer.raft.TimeoutNow(n.env.self.ServerID(), "", req, &raft.TimeoutNowResponse{}); err == nil {
				t.Errorf("%s stands for election because %s says so", n.ID(), from.ID())
			}
		}
	}
	g.works("after")
}

// TestHostile_RequestsThatRaftPanicsOn: a node goes on after a request that is not whole.
func TestHostile_RequestsThatRaftPanicsOn(t *testing.T) {
	memnet.Bubble(t, testHostile_RequestsThatRaftPanicsOn)
}

func testHostile_RequestsThatRaftPanicsOn(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	leader, from := g.leader(), g.follower()
	peer := g.hostile(from.env.self, listen(t))
	term := leader.raft.CurrentTerm()
	for _, n := range g.nodes {
		if n == from {
			continue
		}
		last := n.raft.LastIndex()
		for what, entry := range map[string]*raft.Log{
			"no entry":              nil,
			"a broken membership":   {Index: last + 1, Term: term, Type: raft.LogConfiguration, Data: []byte("?")},
			"an entry of type 99":   {Index: last + 1, Term: term, Type: 99},
			"an entry of next term": {Index: last + 1, Term: term + 1, Type: raft.LogNoop},
		} {
			req := &raft.AppendEntriesRequest{
				RPCHeader: header(from.env.self.ServerID()), Term: term, Entries: []*raft.Log{entry}, LeaderCommitIndex: last + 1,
			}
			if err := peer.raft.AppendEntries(n.env.self.ServerID(), "", req, &raft.AppendEntriesResponse{}); err == nil {
				t.Errorf("%s: was taken", what)
			}
		}
	}
	g.works("after")
}

// TestRegression_ALeaderThatStopsWhileItSendsASnapshot: half of a snapshot has come from
// the leader, and then nothing. Its receiver votes all the same, so that another leads.
func TestRegression_ALeaderThatStopsWhileItSendsASnapshot(t *testing.T) {
	memnet.Bubble(t, testRegression_ALeaderThatStopsWhileItSendsASnapshot)
}

func testRegression_ALeaderThatStopsWhileItSendsASnapshot(t *testing.T) {
	g := startGroup(t, 3)
	g.ready()
	g.works("before")
	leader, receiver := g.leader(), g.follower()
	id := leader.env.self.ServerID()
	peer := g.hostile(leader.env.self, listen(t))
	const size = 4 << 20
	stopped := make(chan struct{})
	rest, resume := io.Pipe()
	defer resume.Close()
	half := io.MultiReader(bytes.NewReader(make([]byte, size/2)), told{stopped}, rest)
	go func() {
		_ = peer.raft.InstallSnapshot(receiver.env.self.ServerID(), "", &raft.InstallSnapshotRequest{
			RPCHeader: header(id), SnapshotVersion: 1, Term: leader.raft.CurrentTerm(),
			LastLogIndex: 1 << 40, LastLogTerm: 1, Size: size,
			Configuration: raft.EncodeConfiguration(leader.members.configuration()),
		}, &raft.InstallSnapshotResponse{}, half)
	}()
	<-stopped
	time.Sleep(200 * time.Millisecond) // the receiver has read what there is
	leader.net.Close()

	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for _, n := range g.nodes {
		if n == leader {
			continue
		}
		for {
			if _, err := n.Do(ctx, put("room", "after"+n.ID(), `1`)); err == nil {
				break
			}
			if ctx.Err() != nil {
				t.Fatalf("no write succeeds on %s", n.ID())
			}
		}
	}
}

// told is an empty part of a stream that tells when it is reached.
type told struct{ reached chan struct{} }

func (r told) Read([]byte) (int, error) { close(r.reached); return 0, io.EOF }

func header(from raft.ServerID) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from), Addr: []byte(from)}
}
