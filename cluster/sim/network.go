package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// Conditions say how well the network works on links that are not cut. Probabilities are per message. The zero value
// is a perfect network without delay.
type Conditions struct {
	Delay, Jitter time.Duration // one way: Delay plus up to Jitter
	Spike         float64       // probability of a delay twenty times as long
	Loss          float64       // a raft RPC or its answer is lost, or its connection breaks
	Duplicate     float64       // a raft RPC arrives twice
	Reset         float64       // a message on the node channel breaks its connection
}

// LAN is a good network. On Rough faults are frequent, on Lossy very frequent.
var (
	LAN   = Conditions{Delay: 200 * time.Microsecond, Jitter: 300 * time.Microsecond}
	Rough = Conditions{
		Delay: 500 * time.Microsecond, Jitter: 4 * time.Millisecond,
		Spike: 0.01, Loss: 0.005, Duplicate: 0.01, Reset: 0.002,
	}
	Lossy = Conditions{
		Delay: time.Millisecond, Jitter: 15 * time.Millisecond,
		Spike: 0.05, Loss: 0.05, Duplicate: 0.1, Reset: 0.03,
	}
)

const (
	rpcTimeout  = 500 * time.Millisecond // a raft RPC without an answer
	dialTimeout = time.Second            // a connection that cannot be made
	stallLimit  = 15 * time.Second       // a raft message that does not get through is lost by then
	queueLimit  = 4096                   // requests waiting for a connection
)

// TCP's pauses between retransmissions double from the first to the last, until it gives up.
const (
	firstRetransmit = 200 * time.Millisecond
	lastRetransmit  = 2 * time.Minute
	tcpGivesUp      = 15 * time.Minute
)

// Network connects the hosts of a simulated cluster. Links have a direction and connect hosts, whatever addresses
// they have.
//
// Messages on a cut link behave as in reality. A raft RPC is lost, or delivered late if the link heals. A connection
// of the node channel holds its messages, in order, until the connection breaks or TCP's first retransmission after
// the link has healed.
type Network struct {
	done chan struct{} // closed by Close
	wg   *tasks        // every goroutine of the network

	mu    sync.Mutex // guards what follows, and the fields of hosts
	rng   *rand.Rand
	cond  Conditions
	hosts map[string]*host
	addrs map[string]*host
	cuts  map[link]chan struct{} // closed when the link heals; see LoseLarge for those with one host
	// severed are the links on which new connections are refused. The first host of the link is the one that dials.
	severed map[link]bool
	dropped map[link]chan struct{} // like severed, but see Drop; closed when the link heals
	blocked map[link]bool          // every link that has ever been cut, severed or dropped
	half    chan link              // see Midway; nil if no test waits

	roundTrip time.Duration          // see Options.RoundTrip
	distances map[link]time.Duration // drawn when a link is first used

	timeout     atomic.Int64 // see nodeTimeout
	waitsForTCP atomic.Bool  // the node channel replaces no connection: a defect that the checkers must find
}

type link struct{ from, to string }

// host is a machine with a fixed name and an address that may change. It implements cluster.Network for the process
// that runs on it.
type host struct {
	net  *Network
	name string

	addr      string
	moves     int           // see Move
	paused    chan struct{} // closed on resume; nil while running
	lag       time.Duration // of the raft messages that it receives
	bandwidth int           // bytes of log entries that it receives in a second; 0 means no limit
	transport *transport    // nil while no process listens
	channel   *channel
	calls     map[string]int // raft requests that this host is handling, by the host that sent them
}

// NewNetwork returns a network. It uses rng only under its own lock.
func NewNetwork(rng *rand.Rand, cond Conditions) *Network {
	return &Network{
		done: make(chan struct{}), wg: newTasks(), rng: rng, cond: cond,
		hosts: map[string]*host{}, addrs: map[string]*host{}, cuts: map[link]chan struct{}{}, severed: map[link]bool{},
		dropped: map[link]chan struct{}{}, blocked: map[link]bool{}, distances: map[link]time.Duration{},
	}
}

// Host returns the cluster.Network for the process on a host. The first call for a name makes the host and gives it
// its address.
func (n *Network) Host(name, addr string) cluster.Network {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	if h == nil {
		h = &host{net: n, name: name, addr: addr, calls: map[string]int{}}
		n.hosts[name], n.addrs[addr] = h, h
	}
	return h
}

// Open implements cluster.Network.
func (h *host) Open(
	self cluster.Identity, resolve func(raft.ServerID) (string, bool),
) (raft.Transport, cluster.Channel, error) {
	h.net.mu.Lock()
	defer h.net.mu.Unlock()
	if h.transport != nil || h.channel != nil {
		return nil, nil, fmt.Errorf("listen on %s: address in use", h.addr)
	}
	h.transport = newTransport(h, self, resolve)
	h.channel = newChannel(h, self, resolve)
	return h.transport, h.channel, nil
}

// nodeTimeout returns the nodes' Config.Timeout.
func (n *Network) nodeTimeout() time.Duration {
	return cmp.Or(time.Duration(n.timeout.Load()), time.Second)
}

// SetConditions changes how well the network works from now on.
func (n *Network) SetConditions(c Conditions) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cond = c
}

// Cut stops messages from one host to another, but not in the other direction.
func (n *Network) Cut(from, to string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.blocked[link{from, to}] = true
	if l := (link{from, to}); n.cuts[l] == nil {
		n.cuts[l] = make(chan struct{})
	}
}

// Reset breaks the connections that one host has made to another. Both processes live and can connect again at once.
func (n *Network) Reset(from, to string) {
	n.mu.Lock()
	c := n.hosts[from].channel
	n.mu.Unlock()
	if c != nil {
		c.reset(to)
	}
}

// Sever breaks the connections that one host has made to another, and refuses new ones until Heal, like a firewall
// that rejects. The other direction still works.
func (n *Network) Sever(from, to string) {
	n.mu.Lock()
	n.severed[link{from, to}], n.blocked[link{from, to}] = true, true
	n.mu.Unlock()
	n.Reset(from, to)
}

func (n *Network) isSevered(from, to *host) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.severed[link{from.name, to.name}]
}

// calls reports whether a host has connections to another, or raft there still handles one of its requests. A living
// process always has some.
func (n *Network) calls(from string, to *host) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[from]
	return to.calls[from] > 0 || h != nil && h.transport != nil && !n.severed[link{from, to.name}]
}

// handling counts raft requests while they are handled.
func (n *Network) handling(from, to *host, by int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	to.calls[from.name] += by
}

// Partition cuts all links between hosts of different groups. Hosts in no group keep their links.
func (n *Network) Partition(groups ...[]string) {
	for i, group := range groups {
		for j, other := range groups {
			for _, from := range group {
				for _, to := range other {
					if i != j {
						n.Cut(from, to)
					}
				}
			}
		}
	}
}

// Heal restores all links.
func (n *Network) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for l, healed := range n.cuts {
		close(healed)
		delete(n.cuts, l)
	}
	for l, healed := range n.dropped {
		close(healed)
		delete(n.dropped, l)
	}
	clear(n.severed)
}

// Pause holds all messages from and to a host, but refuses no connection: the process is stopped, its kernel is not.
func (n *Network) Pause(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[name]; h.paused == nil {
		h.paused = make(chan struct{})
	}
}

// Resume ends a Pause.
func (n *Network) Resume(name string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if h := n.hosts[name]; h.paused != nil {
		close(h.paused)
		h.paused = nil
	}
}

func (n *Network) setLag(name string, d time.Duration) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[name].lag = d
}

func (n *Network) lagOf(h *host) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	return h.lag
}

// transferTime returns how long the log entries of a raft request take to reach a host, in addition to its delay.
func (n *Network) transferTime(to *host, request any) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	req, ok := request.(*raft.AppendEntriesRequest)
	if !ok || to.bandwidth == 0 {
		return 0
	}
	return time.Duration(payload(req)) * time.Second / time.Duration(to.bandwidth)
}

// Swap exchanges the addresses of two hosts, as it may happen to pods that restart.
func (n *Network) Swap(a, b string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	x, y := n.hosts[a], n.hosts[b]
	x.addr, y.addr = y.addr, x.addr
	n.addrs[x.addr], n.addrs[y.addr] = x, y
}

// Move gives a host an address that no other has had. Packets to the old one are dropped, so a process that was killed
// meanwhile resets no connection.
func (n *Network) Move(name, addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	h := n.hosts[name]
	n.addrs[h.addr] = &host{net: n, name: h.addr, addr: h.addr, paused: make(chan struct{}), calls: map[string]int{}}
	h.addr, n.addrs[addr] = addr, h
	h.moves++
}

func (n *Network) movesOf(h *host) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return h.moves
}

// Midway returns a channel that receives the link of the next snapshot of which half has arrived.
func (n *Network) Midway() <-chan link {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.half = make(chan link, 1)
	return n.half
}

func (n *Network) midway(from, to *host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.half != nil {
		n.half <- link{from.name, to.name}
		n.half = nil
	}
}

// Addr returns a host's current address.
func (n *Network) Addr(name string) string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.hosts[name].addr
}

// Kill ends the process on a host. Nothing that it still sends leaves the host, its connections are reset, and its
// address refuses connections until the next Open.
func (n *Network) Kill(name string) {
	n.mu.Lock()
	h := n.hosts[name]
	t, c := h.transport, h.channel
	h.transport, h.channel = nil, nil
	n.mu.Unlock()
	if t != nil {
		t.Close()
	}
	if c != nil {
		c.Close()
	}
}

// Close ends the network and waits for its goroutines. Close the nodes first.
func (n *Network) Close() {
	for name := range n.hosts {
		n.Kill(name)
	}
	close(n.done)
	n.wg.Wait()
}

// fate is what will happen to one message.
type fate struct {
	delay      time.Duration
	lost       bool // it is lost
	broken     bool // its connection breaks, and the sender learns it at once
	atCut      bool // it is lost if the link is cut; otherwise it waits for the link to heal
	answer     bool // lost and broken hit the answer, not the request
	duplicated bool
	lingers    bool // if its connection breaks, messages that were sent before still arrive
}

func (n *Network) fate() fate {
	n.mu.Lock()
	defer n.mu.Unlock()
	c, r := n.cond, n.rng
	f := fate{
		delay:      c.Delay,
		answer:     r.IntN(2) == 0,
		atCut:      r.IntN(2) == 0,
		duplicated: r.Float64() < c.Duplicate,
		lingers:    r.IntN(3) == 0,
	}
	if c.Jitter > 0 {
		f.delay += time.Duration(r.Int64N(int64(c.Jitter)))
	}
	if r.Float64() < c.Spike {
		f.delay *= 20
	}
	if r.Float64() < c.Loss {
		f.lost = r.IntN(2) == 0
		f.broken = !f.lost
	}
	return f
}

// chance returns true with probability p.
func (n *Network) chance(p func(Conditions) float64) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.rng.Float64() < p(n.cond)
}

// barrier returns what a message from one host to another must wait for: the end of a cut, or of the receiver's
// pause; nil if the way is free.
func (n *Network) barrier(from, to *host) (wait <-chan struct{}, cut bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if healed := n.cuts[link{from.name, to.name}]; healed != nil {
		return healed, true
	}
	return to.paused, false
}

// depart waits while the process on a host is paused: its messages do not leave. It returns false if stop closes
// first.
func (n *Network) depart(from *host, stop <-chan struct{}) bool {
	for {
		n.mu.Lock()
		paused := from.paused
		n.mu.Unlock()
		if paused == nil {
			return true
		}
		select {
		case <-stop:
			return false
		default:
		}
		select {
		case <-paused:
		case <-stop:
			return false
		case <-n.done:
			return false
		}
	}
}

// at returns the host with an address, nil if there is none.
func (n *Network) at(addr string) *host {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.addrs[addr]
}

// travel carries a message from one host to another. It returns false if the message is lost: stop has closed, or the
// link is cut and loseAtCut is set.
func (n *Network) travel(from, to *host, delay time.Duration, loseAtCut bool, stop <-chan struct{}) bool {
	if !n.sleep(delay+n.distance(from, to), stop) {
		return false
	}
	for {
		wait, cut := n.barrier(from, to)
		if wait == nil {
			return true
		}
		if cut && loseAtCut {
			return false
		}
		sent := time.Now()
		select {
		case <-wait:
		case <-stop:
			return false
		case <-n.done:
			return false
		}
		if cut && !n.retransmit(sent, stop) {
			return false
		}
	}
}

// retransmit waits until TCP next sends a packet that has been lost since a time. It returns false if stop closes first.
func (n *Network) retransmit(sent time.Time, stop <-chan struct{}) bool {
	for pause := firstRetransmit; sent.Before(time.Now()); pause = min(2*pause, lastRetransmit) {
		sent = sent.Add(pause)
	}
	return n.sleep(time.Until(sent), stop)
}

// distance returns the delay that a link adds to each message: between a quarter and three quarters of the round trip.
func (n *Network) distance(from, to *host) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	l := link{from.name, to.name}
	if n.roundTrip > 0 && n.distances[l] == 0 {
		n.distances[l] = n.roundTrip/4 + time.Duration(n.rng.Int64N(int64(n.roundTrip/2)))
	}
	return n.distances[l]
}

// sleep waits. It returns false if stop closes first.
func (n *Network) sleep(d time.Duration, stop <-chan struct{}) bool {
	if d <= 0 {
		return true
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-stop:
		return false
	case <-n.done:
		return false
	}
}
