package cluster

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"
	"github.com/hashicorp/raft"
)

const (
	// relayPause is the time between two sendings, in which messages are collected. After a longer pause a message
	// goes at once.
	relayPause = 10 * time.Millisecond
	// maxRelayRequests is how many unanswered requests a member may have.
	maxRelayRequests = 4
	// relayBytes is about how large a request may be. A single message may be larger.
	relayBytes = 64 << 10
	// Limits of what may wait, before it is distributed and then for each member.
	maxRelayMessages = 16_384
	maxRelayBytes    = 4 << 20
)

// relay sends ephemeral messages from this node to all other members, without the log. Each message is sent once: if
// the connection breaks, it may be lost. While a member is slow or unreachable, the latest messages wait for it
// (Latest).
//
// The goroutine run does the sending. It sleeps while there is nothing to send.
type relay struct {
	*env
	channel Channel
	members *memberList

	wake signal // wakes run

	mu           sync.Mutex
	unsent       []*Ephemeral // from this node's clients, for all members
	unsentBytes  int
	queues       map[raft.ServerID]*memberQueue
	number       uint64                          // of the latest request that this node has sent
	lastRequests map[raft.ServerID]requestNumber // the latest from each member
	observers    []*func([]*Ephemeral)
	superseded   uint64
	lost         uint64
	failed       uint64 // requests with messages that were not answered
}

// memberQueue holds what waits for one member.
type memberQueue struct {
	waiting  Latest
	inFlight int
	// unreachable means that the last request was not answered. From retry on, one request without messages asks
	// whether the member is back; until it is answered, the messages wait.
	unreachable bool
	retry       time.Time
}

// requestNumber orders the requests of a member. A request with a lower number than the last one comes late, over an
// old connection. It is ignored: its messages would replace newer ones.
type requestNumber struct{ incarnation, number uint64 }

// relayRequest carries messages in the order of sending. Number grows with each request of an incarnation, over all
// its connections.
type relayRequest struct {
	Incarnation uint64            `cbor:"1,keyasint"`
	Number      uint64            `cbor:"2,keyasint"`
	Messages    []cbor.RawMessage `cbor:"3,keyasint,omitempty"` // each an Ephemeral
}

// Relay sends a message to the other members. Each gets it at most once, and in the order of the calls. Relay does
// not block.
func (n *Node) Relay(e *Ephemeral) { n.relay.enqueue(e) }

func (r *relay) enqueue(e *Ephemeral) {
	r.mu.Lock()
	r.unsent = append(r.unsent, e)
	r.unsentBytes += e.Size()
	for len(r.unsent) > maxRelayMessages || r.unsentBytes > maxRelayBytes && len(r.unsent) > 1 {
		r.unsentBytes -= r.unsent[0].Size()
		r.unsent = r.unsent[1:]
		r.lost++
	}
	r.mu.Unlock()
	r.wake.send()
}

// ObserveEphemeral adds a function that receives the messages of other members, in their order. f must not block.
// remove removes it.
func (n *Node) ObserveEphemeral(f func([]*Ephemeral)) (remove func()) { return n.relay.observe(f) }

func (r *relay) observe(f func([]*Ephemeral)) (remove func()) {
	entry := &f
	r.mu.Lock()
	defer r.mu.Unlock()
	r.observers = append(r.observers[:len(r.observers):len(r.observers)], entry)
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.observers = without(r.observers, entry)
	}
}

// Relayed returns how many messages did not reach a member: superseded by newer ones while the member was slow or
// unreachable, and lost because too many waited.
func (n *Node) Relayed() (superseded, lost uint64) {
	superseded, lost, _ = n.relay.counts()
	return superseded, lost
}

// RelayFailures returns how many requests with messages a member has not confirmed. Their messages may be lost.
func (n *Node) RelayFailures() uint64 {
	_, _, failed := n.relay.counts()
	return failed
}

func (r *relay) counts() (superseded, lost, failed uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.superseded, r.lost, r.failed
}

// run sends what waits, then pauses so that more messages share the next request.
func (r *relay) run() {
	var retry <-chan time.Time // nil unless messages wait for an unreachable member
	for {
		select {
		case <-r.done:
			return
		case <-r.wake:
		case <-retry:
		}
		retry = nil
		if d := r.sendWaiting(time.Now()); d > 0 {
			retry = time.After(d)
		}
		if !r.sleep(relayPause) {
			return
		}
	}
}

// relaySend is a request that is about to be sent to a member.
type relaySend struct {
	to       raft.ServerID
	queue    *memberQueue
	messages []*Ephemeral // none if the request asks whether the member is back
	number   uint64
}

// sendWaiting distributes the unsent messages to the members' queues and sends what may be sent. It returns the time
// until an unreachable member should be asked again, 0 if there is none.
func (r *relay) sendWaiting(now time.Time) (retry time.Duration) {
	members := r.members.configuration().Servers
	r.mu.Lock()
	unsent := r.unsent
	r.unsent, r.unsentBytes = nil, 0
	r.distribute(unsent, members)
	var out []relaySend
	for _, m := range members { // in a fixed order, so that a simulation can be repeated
		queue := r.queues[m.ID]
		if queue == nil {
			continue // this node itself
		}
		for queue.canSend(now) {
			o := relaySend{to: m.ID, queue: queue}
			if !queue.unreachable {
				o.messages = queue.waiting.Take(relayBytes)
			}
			r.number++
			o.number = r.number
			queue.inFlight++
			queue.retry = now.Add(r.timeout / 2)
			out = append(out, o)
		}
		if queue.unreachable && queue.waiting.Len() > 0 {
			if d := max(queue.retry.Sub(now), relayPause); retry == 0 || d < retry {
				retry = d
			}
		}
	}
	r.mu.Unlock()
	for _, o := range out {
		r.sendRequest(o)
	}
	return retry
}

// distribute adds messages to the queues of all other members, and drops the queues of former members. The caller
// holds mu.
func (r *relay) distribute(unsent []*Ephemeral, members []raft.Server) {
	burst := NewBurst(unsent)
	queues := make(map[raft.ServerID]*memberQueue, len(members))
	for _, m := range members {
		if m.ID == r.self.ServerID() {
			continue
		}
		queue := r.queues[m.ID]
		if queue == nil {
			queue = &memberQueue{}
		}
		queues[m.ID] = queue
		superseded, lost := queue.waiting.Add(burst, nil, maxRelayMessages, maxRelayBytes)
		r.superseded += uint64(superseded)
		r.lost += uint64(lost)
	}
	r.queues = queues
}

// canSend reports whether a request may be sent now.
func (q *memberQueue) canSend(now time.Time) bool {
	if q.unreachable {
		return q.waiting.Len() > 0 && q.inFlight == 0 && !now.Before(q.retry)
	}
	return q.waiting.Len() > 0 && q.inFlight < maxRelayRequests
}

// sendRequest sends one request. Only run calls it, so that requests are sent in order.
func (r *relay) sendRequest(o relaySend) {
	req := relayRequest{
		Incarnation: r.incarnation, Number: o.number, Messages: make([]cbor.RawMessage, len(o.messages)),
	}
	for i, e := range o.messages {
		if e.wire == nil { // one encoding for all members
			e.wire = encode(e)
		}
		req.Messages[i] = e.wire
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.deadline) // long, since a request that fails is not repeated
	r.channel.Send(ctx, o.to, methodRelay, encode(req), func(_ []byte, err error) {
		cancel()
		r.answered(o, err)
	})
}

// answered records whether a member has accepted a request. A node that does not know the method counts as
// unreachable too.
func (r *relay) answered(o relaySend, err error) {
	r.mu.Lock()
	o.queue.inFlight--
	o.queue.unreachable = err != nil
	if err != nil && len(o.messages) > 0 {
		r.failed++
	}
	r.mu.Unlock()
	r.wake.send()
}

// serve accepts a request of another member. Requests of former members are refused: their clients no longer belong
// to the cluster.
func (r *relay) serve(from Identity, data []byte, reply func([]byte, error)) {
	var req relayRequest
	if err := decode(data, &req); err != nil {
		reply(nil, fmt.Errorf("decode %T: %w", req, err))
		return
	}
	if !from.started(req.Incarnation) {
		reply(nil, fmt.Errorf("%s sent messages of incarnation %d, which belongs to another node",
			from.ServerID(), req.Incarnation))
		return
	}
	messages := make([]*Ephemeral, len(req.Messages))
	for i, data := range req.Messages {
		e := &Ephemeral{}
		err := decode(data, e)
		if err == nil {
			err = e.check()
		}
		if err != nil {
			reply(nil, fmt.Errorf("ephemeral message %d: %w", i, err))
			return
		}
		e.prepare()
		messages[i] = e
	}
	if _, member := r.members.byID(from.ServerID()); !member {
		reply(nil, errNotMember)
		return
	}
	if !r.deliver(from.ServerID(), req, messages) {
		reply(nil, RemoteError("a later request has already arrived"))
		return
	}
	reply(nil, nil)
}

// deliver passes messages to the observers. It returns false if a later request of that member has arrived before.
func (r *relay) deliver(from raft.ServerID, req relayRequest, messages []*Ephemeral) bool {
	// Hold the lock until all observers have the messages, so that those of two connections are not mixed.
	r.mu.Lock()
	defer r.mu.Unlock()
	last := r.lastRequests[from]
	if req.Incarnation < last.incarnation || req.Incarnation == last.incarnation && req.Number <= last.number {
		return false
	}
	r.lastRequests[from] = requestNumber{req.Incarnation, req.Number}
	if len(messages) > 0 {
		for _, f := range r.observers {
			(*f)(messages)
		}
	}
	return true
}
