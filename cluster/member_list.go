package cluster

import (
	"context"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/consensus"
	"conclave/cluster/internal/health"
)

// memberList knows who the members are and where they respond, and sends requests to them.
type memberList struct {
	*env
	raft    *consensus.Raft
	channel Channel

	dials health.Dials // of settingsExchange, which dials every member regularly

	mu        sync.Mutex
	addrHints map[raft.ServerID]string // addresses of members that have moved; see resolve
}

// configuration returns the latest configuration in this node's log, committed or not. Raft counts votes by the same
// one.
func (ms *memberList) configuration() raft.Configuration {
	return ms.raft.GetConfiguration().Configuration()
}

func (ms *memberList) configIndex() uint64 { return ms.raft.ConfigurationIndex() }

// byID returns the member with that server id.
func (ms *memberList) byID(id raft.ServerID) (raft.Server, bool) {
	for _, server := range ms.configuration().Servers {
		if server.ID == id {
			return server, true
		}
	}
	return raft.Server{}, false
}

// isVoter reports whether a server id is that of a voter.
func (ms *memberList) isVoter(id string) bool {
	server, ok := ms.byID(raft.ServerID(id))
	return ok && server.Suffrage == raft.Voter
}

// named returns the member with that node name.
func (ms *memberList) named(node string) (raft.Server, bool) {
	for _, server := range ms.configuration().Servers {
		if nodeOf(server.ID) == node {
			return server, true
		}
	}
	return raft.Server{}, false
}

// resolve returns the address of a member for the transports. It is the one in the configuration, unless the joiner has
// reached the member elsewhere while it looks for a leader (setHint).
func (ms *memberList) resolve(id raft.ServerID) (string, bool) {
	ms.mu.Lock()
	addr, ok := ms.addrHints[id]
	ms.mu.Unlock()
	if ok {
		return addr, true
	}
	server, ok := ms.byID(id)
	return string(server.Address), ok
}

// setHint remembers where a member answers, for a cluster whose members have moved while they were down. An empty id
// removes all hints.
func (ms *memberList) setHint(id raft.ServerID, addr string) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if id == "" {
		ms.addrHints = nil
		return
	}
	if ms.addrHints == nil {
		ms.addrHints = map[raft.ServerID]string{}
	}
	ms.addrHints[id] = addr
}

// probe asks the node at addr to describe itself. It returns the zero Identity if nobody responds.
func (ms *memberList) probe(ctx context.Context, addr string) (who Identity, answer probeAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, ms.timeout)
	defer cancel()
	who, data, err := ms.channel.Dial(ctx, addr, methodProbe, encode(struct{}{}))
	if err == nil {
		err = decode(data, &answer)
	}
	return who, answer, err
}

// ipChannel is a Channel that knows the IP addresses behind the members' host names.
type ipChannel interface {
	// CallsFrom returns the IP addresses from which a server has connections to this node.
	CallsFrom(id raft.ServerID) []string
	// DialMember is like Dial, but uses the member's last known IP address while its name cannot be looked up.
	DialMember(ctx context.Context, id raft.ServerID, addr string, m Method, req []byte) (Identity, []byte, error)
}

// dial is like Channel.Dial, but a member's address keeps working without DNS. Joining, bootstrapping and restoring
// must not use it, because they trust whoever responds.
func (ms *memberList) dial(ctx context.Context, addr string, m Method, req []byte) (Identity, []byte, error) {
	if channel, ok := ms.channel.(ipChannel); ok {
		for _, server := range ms.configuration().Servers {
			if at, _ := ms.resolve(server.ID); at == addr {
				return channel.DialMember(ctx, server.ID, addr, m, req)
			}
		}
	}
	return ms.channel.Dial(ctx, addr, m, req)
}

// response is what Channel.Send passes to its callback.
type response struct {
	data []byte
	err  error
}

// ask sends a request to a member and waits for the answer.
func (ms *memberList) ask(ctx context.Context, to raft.ServerID, m Method, req, answer any) error {
	return ms.askUnless(ctx, nil, nil, to, m, req, answer)
}

// askUnless is like ask, but fails with errNotLeader when one of two channels is closed.
func (ms *memberList) askUnless(
	ctx context.Context, changed, linkChanged <-chan struct{}, to raft.ServerID, m Method, req, answer any,
) error {
	ch := make(chan response, 1)
	ms.channel.Send(ctx, to, m, encode(req), func(data []byte, err error) { ch <- response{data, err} })
	var out response
	select {
	case out = <-ch:
	case <-changed:
		return errNotLeader
	case <-linkChanged:
		return errNotLeader
	}
	if out.err != nil {
		return out.err
	}
	return decode(out.data, answer)
}

// askOtherVoters returns the first answer that is no error.
func (ms *memberList) askOtherVoters(ctx context.Context, m Method) (answer []byte, ok bool) {
	servers, asked := ms.configuration().Servers, 0
	responses := make(chan response, len(servers)) // never full: Send calls back once for each
	for _, s := range servers {
		if s.Suffrage == raft.Voter && s.ID != ms.self.ServerID() {
			asked++
			ms.channel.Send(ctx, s.ID, m, encode(struct{}{}), func(data []byte, err error) { responses <- response{data, err} })
		}
	}
	for range asked {
		if out := <-responses; out.err == nil {
			return out.data, true
		}
	}
	return nil, false
}

// whyUnresolved returns the reason if DNS has never answered for the leader's name, and otherwise "". If leader is
// empty, the name of any other member counts.
func (ms *memberList) whyUnresolved(leader raft.ServerID) string {
	for _, s := range ms.configuration().Servers {
		if ms.cfg.LookupFailure == nil || s.ID == ms.self.ServerID() || leader != "" && s.ID != leader {
			continue
		}
		if err := ms.cfg.LookupFailure(string(s.Address)); err != nil {
			return "it waits for DNS: " + err.Error()
		}
	}
	return ""
}

// awaitAnyAddress waits while the lookups of all other members' names fail, and reports whether it had to.
func (ms *memberList) awaitAnyAddress() (waited bool) {
	isKnown := func(s raft.Server) bool { return ms.cfg.LookupFailure(string(s.Address)) == nil }
	for ms.cfg.LookupFailure != nil {
		others := slices.DeleteFunc(slices.Clone(ms.configuration().Servers), func(s raft.Server) bool {
			return s.ID == ms.self.ServerID()
		})
		if slices.ContainsFunc(others, isKnown) || len(others) == 0 || !ms.sleep(ms.timeout/4) {
			break
		}
		waited = true
	}
	return waited
}
