package fsm

import (
	"weak"

	"conclave/internal/jsontext"
)

// State is the replicated state. Apply reads no clock, uses no random numbers, does no I/O and starts no goroutine. So
// equal states that apply the same log entries stay equal. One goroutine owns the State; all others read Views.
//
// Changes copy what they touch. Entries, peers, locks and records of nodes are immutable: a change replaces them.
// Sessions, stores and trees have a generation. While it is that of the State, they may be changed in place. Publish
// and marks begin a new generation, and the first change after that makes a copy. So a View costs three allocations, and
// costs nothing for a session that does not change.
type State struct {
	rev, index uint64
	now        int64    // cluster time, ms; never goes back
	wall       int64    // when the last log entry was made, Unix ms, for display only
	cluster    string   // "" before genesis
	former     []string // see Continuation.Former
	restored   uint64   // the revision at which the state came from a backup the last time, 0 if never
	rules      int      // see NewestRules; never goes down
	known      int      // not replicated: the highest rules that the program knows. No rule may ask it
	gen        uint64   // not replicated: it only says what may be changed in place

	itemIndex weak.Pointer[jsontext.ItemIndex] // not replicated: buffers for newItemIndex

	rooms    tree[*Session] // live sessions by room
	nodes    tree[*node]
	replicas tree[struct{}]
	endings  endings

	memories  tree[*Session] // by the names that have no live session: see remembered_rooms.go
	sequences sequences

	chosen Totals // the limits that an operator has set; 0: it follows the memory of the nodes

	policies    tree[*policyRecord] // by the pattern of their rooms
	policiesRev uint64              // of the last change of a policy
	revocations tree[revocation]
	revokedRev  uint64 // of the last revocation

	webhooks tree[*Webhook] // by name
	// deletedWebhooks are the names of webhooks that were deleted and not set again, the oldest first. Views share the
	// list, so it is replaced and never changed.
	deletedWebhooks []string
	// inheritedOutboxes is how many bytes all outboxes may hold because they did so before they had a share. It only
	// falls, and is 0 once they are within the share.
	inheritedOutboxes int

	// These are computed from the fields above, and are not in snapshots.
	most        Totals       // the limits in force: see updateTotals
	held        Totals       // what all sessions and outboxes hold
	callers     tree[Totals] // the part of held that counts for each address: see change.charge
	lasting     tree[Totals] // the part of callers that is in lasting sessions, and of held: see allLasting
	outboxes    outboxSize   // the part of held that is in outboxes
	surplus     surplusPools // responses that held leaves out
	accounts    accounts     // the shares of remembered responses
	policyBytes int
	under       tree[Totals] // what the sessions under a policy with limits hold, by the pattern of the policy
}

// NewState returns an empty state.
func NewState() *State { return &State{gen: 1, rules: FirstRules, known: NewestRules} }

// Publish returns a View of the state as it is now.
func (s *State) Publish() *View { return newView(s.copy()) }

// copy returns a copy that later changes of s do not affect.
func (s *State) copy() *State {
	s.gen++
	c := *s
	c.itemIndex = weak.Pointer[jsontext.ItemIndex]{}
	return &c
}

// restore returns the state to a copy that was made before.
func (s *State) restore(c *State) {
	gen := s.gen + 1
	*s = *c
	s.gen = gen
}
