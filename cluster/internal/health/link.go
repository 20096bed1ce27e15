package health

import (
	"cmp"
	"sync"
	"time"
)

// Contact is what a node's Raft knows of the leader at one moment.
type Contact struct {
	Now     time.Time
	Leads   bool      // this node is the leader
	Follows bool      // it knows another leader
	Since   time.Time // when it first saw that one
	Heard   time.Time // when that one's latest request arrived
}

// How many checks in a row must agree before a node is cut off, and before that ends without a leader's response. The
// first outlasts a second of lost packets, after which TCP stays silent until its retransmission at 1.4 s.
const (
	checksToCutOff = 3
	checksToReturn = 2
)

// Link decides whether a node takes clients. It is safe for concurrent use. A leader always takes them. Any other node
// steps aside if the leader's verdict says so, if its large packets are lost, or if it is cut off.
//
// A node is cut off if it knows no leader or its reports have had no response for a timeout, while another voter can
// serve a linearizable read. Without that second opinion, moving would not help the clients. If no follower can dial
// the leader, none can give it. Then the leader's own requests show that it serves, but only after DeadAfter timeouts,
// when it detaches this node's peers anyway: a leader that is merely slow must not get the clients of all nodes.
//
// That state changes only if several checks in a row agree, because during an election nodes learn of the new leader at
// different times. A response from a leader ends it at once.
type Link struct {
	timeout time.Duration

	mu         sync.Mutex
	answered   time.Time // when a leader last responded to a report
	verdict    string    // why that leader wants this node to step aside; "" if it does not
	sharesLoad bool      // see Verdict.SharesLoad; as of that response
	cutOff     bool
	seemed     bool // the result of the last check
	agreeing   int  // how many checks in a row have had that result
	packets    Packets
	yields     elections
}

// Packets says where a node's large messages arrive, while its small ones reach the leader.
type Packets int

// The results of a check with a large message.
const (
	PacketsArrive       Packets = iota
	PacketsLost                 // they do not reach the leader, and are not known to reach another voter
	PacketsLostToLeader         // they reach another voter
)

// NewLink returns the link of a node that has just started.
func NewLink(timeout time.Duration) *Link { return &Link{timeout: timeout} }

// Answer records a leader's response to a report. stepAside is the reason of its verdict, if that has StepAside.
func (k *Link) Answer(now time.Time, stepAside string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.answered, k.verdict = now, stepAside
}

// ShareLoad records whether the leader's latest verdict has SharesLoad.
func (k *Link) ShareLoad(shares bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.sharesLoad = shares
}

// Yield records that the node gives up leadership because of its disk or its network.
func (k *Link) Yield(now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.yields = append(k.yields, now)
}

// SetPackets records where the node's large messages arrive.
func (k *Link) SetPackets(p Packets) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.packets = p
}

// LosePackets records that large messages are lost, and keeps what is known about the other voters.
func (k *Link) LosePackets() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.packets = max(k.packets, PacketsLost)
}

// Complete adds what the link knows to the node's report.
func (k *Link) Complete(c Contact, r Report) Report {
	k.mu.Lock()
	defer k.mu.Unlock()
	r.Aside, r.LosesPackets = k.verdict != "" && !c.Leads, k.packets != PacketsArrive && !c.Leads
	r.ReachesOthers = r.LosesPackets && k.packets == PacketsLostToLeader
	r.Yields = k.yields.count(c.Now, k.timeout)
	return r
}

// Aside reports whether the node's clients should move.
func (k *Link) Aside(c Contact) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !c.Leads && (k.verdict != "" || k.packets != PacketsArrive && c.Follows || k.cutOff && !k.reaches(c))
}

// Reason returns why a node with that report is aside; "" if it only knows that it cannot reach the leader.
func (k *Link) Reason(c Contact, r Report) string {
	_, reason := r.ownFault(k.timeout)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.reaches(c) {
		return cmp.Or(reason, k.verdict)
	}
	// It learns of a new leader only after it has written the term.
	if reason == "" && !c.Follows && r.diskTime() > k.timeout/2 && r.Idle < k.timeout {
		return slowDiskReason(r)
	}
	return reason
}

// Hears reports whether the leader's own requests still arrive.
func (k *Link) Hears(c Contact) bool { return c.Follows && c.Now.Sub(c.Heard) < k.timeout/2 }

// Suspects reports whether the node may be cut off, and whether that is certain without a second opinion. A node that
// is aside already gives a new leader no time to respond. Among busy nodes responses are late, so there the leader's
// own requests count as a sign of life until it is certain.
func (k *Link) Suspects(c Contact) (suspects, certain bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	patience := k.timeout
	if k.sharesLoad && c.Now.Sub(c.Heard) < k.timeout {
		patience *= DeadAfter
	}
	suspects = (k.cutOff || k.verdict != "") && !k.reaches(c) || k.misses(c, patience)
	return suspects, k.Hears(c) && k.misses(c, DeadAfter*k.timeout)
}

// Check records whether the node seems to be cut off. Call it twice in each timeout.
func (k *Link) Check(c Contact, seems bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if seems != k.seemed {
		k.seemed, k.agreeing = seems, 0
	}
	k.agreeing++
	agree := k.agreeing >= checksToCutOff || !seems && k.agreeing >= checksToReturn
	reaches := k.reaches(c)
	if agree || reaches {
		k.cutOff = seems
	}
	if c.Leads || agree && !reaches { // the verdict is out of date
		k.verdict = ""
	}
}

// reaches reports whether the node leads, or a leader has responded within the last timeout.
func (k *Link) reaches(c Contact) bool {
	return c.Leads || c.Follows && c.Now.Sub(k.answered) <= k.timeout
}

// misses reports whether the node knows no leader, or has known it for d and had no response in that time.
func (k *Link) misses(c Contact, d time.Duration) bool {
	return !c.Leads && (!c.Follows || c.Now.Sub(c.Since) > d && c.Now.Sub(k.answered) > d)
}
