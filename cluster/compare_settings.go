package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Members tell each other the settings that must be equal: when one starts, and when its settings change. They do so
// beside the log, so this works without a leader, and with versions that tell nothing.
//
// A difference is only reported, because every change goes from node to node. There is one exception: a node that
// checks no tokens would open the whole cluster. It serves nobody until it knows that the cluster is open anyway.

// Settings are those that should be equal on all nodes.
type Settings struct {
	// Tokens says that the node checks tokens. It does not change while the node runs.
	Tokens bool `cbor:"1,keyasint,omitempty"`
	// Digests stand for the other settings, by their names. They must not reveal secrets. A setting is compared among
	// the nodes that have it.
	Digests map[string]string `cbor:"2,keyasint,omitempty"`
	// Warnings are the node's problems that need an operator, one on each line. They are passed on, not compared.
	Warnings string `cbor:"3,keyasint,omitempty"`
	// Advice is like Warnings, for what puts neither the service nor data at risk.
	Advice string `cbor:"4,keyasint,omitempty"`
	// LastBackup is when the node last completed a scheduled backup, in Unix ms, or 0.
	LastBackup int64 `cbor:"5,keyasint,omitempty"`
}

// settingTokens is the name of Settings.Tokens among the other settings.
const settingTokens = "auth"

// exchangeAgainAfter is after how many timeouts two members exchange settings that have not changed.
const exchangeAgainAfter = 30

// settingsExchange is what a node knows of the members' settings.
type settingsExchange struct {
	*env
	channel Channel
	members *memberList
	leader  *leaderWatch

	wakeBatcher signal                 // sent when cleared is closed
	cleared     chan struct{}          // closed when the node may pass requests of clients on to the cluster
	exposed     atomic.Pointer[string] // see Node.Exposed; nil means ""

	mu    sync.Mutex
	told  map[raft.ServerID]*Settings // by members, this node too; nil if the version of one tells nothing
	due   map[raft.ServerID]time.Time // when to tell a member again
	odd   map[raft.ServerID][]string  // the names of the settings in which a member differs
	asked map[raft.ServerID]bool      // a request is under way
}

func newSettingsExchange(
	e *env, channel Channel, members *memberList, leader *leaderWatch, wakeBatcher signal,
) *settingsExchange {
	x := &settingsExchange{
		env: e, channel: channel, members: members, leader: leader, wakeBatcher: wakeBatcher,
		cleared: make(chan struct{}), told: map[raft.ServerID]*Settings{},
		due: map[raft.ServerID]time.Time{}, asked: map[raft.ServerID]bool{},
	}
	if e.cfg.Settings != nil {
		x.told[e.self.ServerID()] = new(e.cfg.Settings())
	}
	if own := x.told[e.self.ServerID()]; own == nil || own.Tokens {
		close(x.cleared)
	}
	return x
}

// Exposed says why this node must serve nobody: it checks no tokens, and the cluster does. Otherwise it returns "".
func (n *Node) Exposed() string { return n.settings.whyExposed() }

func (x *settingsExchange) whyExposed() string {
	if why := x.exposed.Load(); why != nil {
		return *why
	}
	return ""
}

func (x *settingsExchange) isCleared() bool {
	select {
	case <-x.cleared:
		return true
	default:
		return false
	}
}

// await holds back a request that comes before the node knows whether it is exposed.
func (x *settingsExchange) await(ctx context.Context) error {
	if !x.isCleared() {
		select {
		case <-x.cleared:
		case <-ctx.Done():
			return &UnavailableError{"this node checks no tokens, and no majority has said the same in time"}
		}
	}
	return nil
}

// doubtLinks must precede the node's first heartbeat, so that a restart does not clear a broken link.
func (x *settingsExchange) doubtLinks() {
	for _, s := range x.members.configuration().Servers {
		if s.ID != x.self.ServerID() && x.cfg.Settings != nil {
			x.members.dials.Doubt(string(s.ID))
		}
	}
}

// run tells the members that are due, until the node closes.
func (x *settingsExchange) run() {
	for x.cfg.Settings != nil {
		changed := x.leader.changes()
		x.round(x.cfg.Settings())
		pause := x.timeout
		if !x.isCleared() && x.leader.takesBatches() && x.whyExposed() == "" { // clients wait
			pause /= 20
		}
		select {
		case <-x.done:
			return
		case <-changed:
		case <-time.After(pause):
		}
	}
}

func (x *settingsExchange) round(own Settings) {
	self := x.self.ServerID()
	x.mu.Lock()
	defer x.mu.Unlock()
	if old := x.told[self]; !maps.Equal(own.Digests, old.Digests) || own.Warnings != old.Warnings ||
		own.Advice != old.Advice || own.LastBackup != old.LastBackup {
		clear(x.due)
	}
	x.told[self] = &own
	for _, s := range x.members.configuration().Servers {
		if s.ID != self && !x.asked[s.ID] && !time.Now().Before(x.due[s.ID]) {
			x.due[s.ID] = time.Now().Add(exchangeAgainAfter * x.timeout)
			x.asked[s.ID] = x.spawn(func() { x.tell(s.ID, own) })
		}
	}
	x.compare()
}

// tell exchanges settings with a member. It uses a connection of its own: after a failure the lasting one waits before
// it dials again, which would delay more urgent requests. That also shows whether the link to the member works.
func (x *settingsExchange) tell(id raft.ServerID, own Settings) {
	ctx, cancel := context.WithTimeout(x.ctx, 2*x.timeout)
	defer cancel()
	addr, _ := x.members.resolve(id)
	endDial := x.members.dials.Begin(time.Now(), string(id))
	who, data, err := x.members.dial(ctx, addr, methodSettings, encode(own))
	endDial(time.Now(), who.ServerID() == id && (err == nil || errors.As(err, new(RemoteError))))
	var theirs *Settings
	if err == nil {
		err = decode(data, &theirs)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.asked, id)
	if who.ServerID() != id || err != nil && !errors.Is(err, errUnknownMethod(methodSettings)) {
		delete(x.due, id)
		return
	}
	x.told[id] = theirs
	x.compare()
}

// serve answers tell.
func (x *settingsExchange) serve(from Identity, theirs Settings) (any, error) {
	if x.cfg.Settings == nil {
		return nil, errUnknownMethod(methodSettings)
	}
	if _, member := x.members.byID(from.ServerID()); !member || from == x.self {
		return nil, errNotMember
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.told[from.ServerID()] = &theirs
	x.compare()
	return x.told[x.self.ServerID()], nil
}

// compare draws the conclusions from what was told, and logs those that are new. x.mu is held.
func (x *settingsExchange) compare() {
	members := x.members.configuration().Servers
	odd := oddSettings(members, x.told)
	for _, s := range members {
		switch names := odd[s.ID]; {
		case slices.Equal(names, x.odd[s.ID]):
		case names == nil:
			x.log.Info("a member's settings are those of the others again", "member", nodeOf(s.ID))
		default:
			x.log.Warn("a member's settings differ from those of the others", "member", nodeOf(s.ID),
				"settings", strings.Join(names, ","))
		}
	}
	x.odd = odd
	if x.told[x.self.ServerID()].Tokens {
		return
	}
	checking, known := whoChecksTokens(members, x.told)
	if checking != nil {
		why := fmt.Sprintf("this node checks no tokens, unlike %s: start it with --auth jwt and the same --keys",
			strings.Join(checking, " and "))
		if x.exposed.Swap(&why) == nil {
			x.log.Error("this node serves no clients", "reason", why)
		}
		return
	}
	x.exposed.Store(nil)
	if known && !x.isCleared() {
		close(x.cleared)
		x.wakeBatcher.send()
	}
}

// addTo says of each member which of its settings differ, and what it warns of.
func (x *settingsExchange) addTo(members []Member) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, s := range x.members.configuration().Servers {
		i := slices.IndexFunc(members, func(m Member) bool { return m.ID == nodeOf(s.ID) })
		if told := x.told[s.ID]; i >= 0 && told != nil {
			members[i].Warnings, members[i].Advice, members[i].LastBackup = told.Warnings, told.Advice, told.LastBackup
		}
	}
	for id, names := range x.odd {
		if i := slices.IndexFunc(members, func(m Member) bool { return m.ID == nodeOf(id) }); i >= 0 {
			members[i].Differs = strings.Join(names, ",")
		}
	}
}

// whoChecksTokens returns the voters that check tokens, unless a majority has said that it does not. So a voter that is
// down does not open the cluster. known reports whether a majority has answered at all.
func whoChecksTokens(members []raft.Server, told map[raft.ServerID]*Settings) (checking []string, known bool) {
	voters, answered, open := 0, 0, 0
	for _, s := range members {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		theirs, ok := told[s.ID]
		if ok {
			answered++
		}
		switch {
		case theirs == nil:
		case theirs.Tokens:
			checking = append(checking, nodeOf(s.ID))
		default:
			open++
		}
	}
	if open > voters/2 {
		checking = nil
	}
	return checking, answered > voters/2
}

// oddSettings returns, for each member, the sorted names of the settings whose value no majority shares.
func oddSettings(members []raft.Server, told map[raft.ServerID]*Settings) map[raft.ServerID][]string {
	type choice struct{ name, value string }
	chosenBy, have := map[choice][]raft.ServerID{}, map[string]int{}
	for _, s := range members {
		if theirs := told[s.ID]; theirs != nil {
			all := map[string]string{settingTokens: fmt.Sprint(theirs.Tokens)}
			maps.Copy(all, theirs.Digests)
			for name, value := range all {
				chosenBy[choice{name, value}] = append(chosenBy[choice{name, value}], s.ID)
				have[name]++
			}
		}
	}
	odd := map[raft.ServerID][]string{}
	for c, ids := range chosenBy {
		if len(ids) > have[c.name]/2 {
			continue
		}
		for _, id := range ids {
			odd[id] = append(odd[id], c.name)
			slices.Sort(odd[id])
		}
	}
	return odd
}
