package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// route is how the clients of a test reach the nodes.
type route struct {
	name  string
	start func(t *testing.T) *limited
}

var routes = []route{
	{"one_address", func(t *testing.T) *limited {
		l := startForRoutes(t, 3)
		l.servers = l.servers[:1]
		return l
	}},
	{"one_name", func(t *testing.T) *limited {
		l := startForRoutes(t, 3)
		l.servers = l.servers[:1]
		for _, n := range l.nodes {
			l.addresses = append(l.addresses, n.http)
		}
		return l
	}},
	{"three_addresses", func(t *testing.T) *limited { return startForRoutes(t, 3) }},
	{"nginx_ip_hash", func(t *testing.T) *limited { return startBehindNginx(t, "ip_hash") }},
	{"nginx_least_conn", func(t *testing.T) *limited { return startBehindNginx(t, "least_conn") }},
	{"server_with_replica", func(t *testing.T) *limited {
		l := startForRoutes(t, 1)
		l.addReplica(routeFlags...)
		return l
	}},
	{"one_address_with_delay", func(t *testing.T) *limited {
		l := startForRoutes(t, 3, "--drain-delay", "16s")
		l.servers = l.servers[:1]
		return l
	}},
	{"single_server_with_delay", func(t *testing.T) *limited { return startForRoutes(t, 1, "--drain-delay", "16s") }},
}

// The profile daily erases a call as soon as its last peer is lost.
var routeFlags = []string{"--stop-timeout", shippedStopTimeout.String(), "--profile", "daily"}

func startForRoutes(t *testing.T, nodes int, flags ...string) *limited {
	return startLimited(t, nodes, append(flags, routeFlags...)...)
}

// startBehindNginx uses the manual's recipe, with another method of balancing the sockets.
func startBehindNginx(t *testing.T, method string) *limited {
	const upstream = "upstream conclave_sockets {"
	config := proxyConfig(t, "nginx")
	if !strings.Contains(config, upstream) {
		t.Fatal("the recipe has no upstream for sockets")
	}
	l := startForRoutes(t, 3, strings.Fields(trustsProxy)...)
	l.behind("nginx", strings.Replace(config, upstream, upstream+method+";", 1))
	l.servers = []string{"https://" + l.addr + "/conclave"}
	return l
}

func TestServe_faults_of_a_restart_lock_out_no_client_with_one_route(t *testing.T) {
	tier.Long(t)
	tier.Alone(t)
	tier.Exhaustive(t)
	for _, r := range []route{routes[0], routes[4]} {
		t.Run(r.name, func(t *testing.T) { restartUnderCalls(r.start(t), (*limited).stopOrFail) })
	}
}

func TestServe_faults_of_a_restart_on_every_route(t *testing.T) {
	tier.Long(t)
	tier.Alone(t)
	tier.Exhaustive(t)
	kill := func(_ *limited, n *testNode) { n.kill() }
	for _, r := range routes {
		t.Run(r.name+"/stop", func(t *testing.T) { restartUnderCalls(r.start(t), (*limited).stopOrFail) })
		if strings.HasSuffix(r.name, "with_delay") {
			continue // the delay does not apply to a crash, and clients cannot see it
		}
		t.Run(r.name+"/kill", func(t *testing.T) { restartUnderCalls(r.start(t), kill) })
	}
}

func (l *limited) stopOrFail(n *testNode) {
	if code := n.stop(); code != 0 {
		l.t.Errorf("%s has ended with exit code %d", n.id, code)
	}
}

// restartUnderCalls ends the node with the most sockets, starts it at once, and counts what the calls have lost. Unless
// the machine is slow, that node has more sockets than may close at once.
func restartUnderCalls(l *limited, end func(*limited, *testNode)) {
	t, calls := l.t, l.callsThatReconnectInTime()
	holders := calls / 2
	play := l.startCalls(calls, 0, holders)
	sockets := l.sockets()
	victim := l.nodes[slices.Index(sockets, slices.Max(sockets))]
	before := l.sessions()
	stopReading := l.readEvents(victim, 8)

	r := play(burstPhase{Rate: 20, during: func() {
		began := time.Now()
		end(l, victim)
		t.Logf("with %v sockets, %s has ended in %.1f s", sockets, victim.id, time.Since(began).Seconds())
		if strings.Contains(victim.since(), "time ran short") {
			t.Error("the log advises a longer --stop-timeout")
		}
		victim.start()
		victim.ready()
		if !within(patience, func() bool { return l.attachedPeers() >= 4*calls }) {
			t.Error("not everybody is back")
		}
	}})
	after := l.sessions()
	erased := slices.DeleteFunc(slices.Clone(before), func(session string) bool { return slices.Contains(after, session) })
	if len(before) != calls || r.LostPeers+r.LostLocks+len(erased) > 0 {
		t.Errorf("lost %d of %d peers, %d of %d locks and %d of %d calls",
			r.LostPeers, 4*calls, r.LostLocks, holders, len(erased), len(before))
	}
	// A node refuses streams only in its last moment, and a reader tries once a second.
	if most := stopReading(); most > 5 {
		t.Errorf("an event stream was refused %d times", most)
	}
}

// callsThatReconnectInTime measures how fast people join on this route. It returns 120 calls of four, or as many as can
// reconnect in two thirds of the 9 s for which their locks last (docs/proxy.md).
func (l *limited) callsThatReconnectInTime() int {
	const people, most, reconnectWithin = 100, 120, 6 * time.Second
	l.connect(8)
	rooms, began := make([]*client.Room, people), time.Now()
	l.each(people, func(i int) (err error) {
		rooms[i], err = l.devices[i%len(l.devices)].Join(l.t.Context(), fmt.Sprint("probe-", i/4), client.JoinOptions{})
		return err
	})
	perSecond := people / time.Since(began).Seconds()
	l.each(people, func(i int) error { return rooms[i].Leave(l.t.Context()) })
	eventually(l.t, "the rooms of the measurement have ended", func() bool { return len(l.sessions()) == 0 })
	calls := min(max(int(perSecond*reconnectWithin.Seconds()/4), 2), most)
	l.t.Logf("%.0f people join in a second, so there are %d calls", perSecond, calls)
	return calls
}

// sessions returns those of all rooms.
func (l *limited) sessions() (ids []string) {
	page, err := l.operators[0].Rooms(l.t.Context(), client.Limit(1000))
	noError(l.t, err)
	for _, room := range page.Rooms {
		ids = append(ids, room.Session)
	}
	return ids
}

// attachedPeers returns how many peers of all rooms have a connection.
func (l *limited) attachedPeers() (count int) {
	page, err := l.operators[0].Rooms(l.t.Context(), client.Limit(1000))
	noError(l.t, err)
	for _, room := range page.Rooms {
		peers, err := l.operators[0].Peers(l.t.Context(), room.Room)
		if err != nil {
			continue // the room has ended, which the caller counts
		}
		for _, p := range peers {
			if p.State == "attached" {
				count++
			}
		}
	}
	return count
}

// readEvents opens event streams that know only one node. stop returns how often it has refused one of them at most.
func (l *limited) readEvents(n *testNode, streams int) (stop func() (mostRefusals int)) {
	t := l.t
	ctx, cancel := context.WithCancel(t.Context())
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: trusting(t, l.ca)}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+n.http+"/v1/rooms/call-0/events?key=none", nil)
	noError(t, err)
	request.Header.Set("Authorization", "Bearer "+signed(t, l.keys, "backend", "operator", time.Hour))
	refusals := make([]int, streams)
	var reading sync.WaitGroup
	for i := range streams {
		response, err := web.Do(request) //nolint:bodyclose // the goroutine closes it
		if err != nil || response.StatusCode != http.StatusOK {
			t.Fatalf("open an event stream: %v, %v", response, err)
		}
		reading.Go(func() {
			for ctx.Err() == nil {
				if err == nil {
					body, _ := io.ReadAll(response.Body) // until the stream ends
					response.Body.Close()
					if strings.Contains(string(body), "draining") {
						refusals[i]++
					}
				}
				select {
				case <-ctx.Done():
				case <-time.After(time.Second):
				}
				response, err = web.Do(request) //nolint:bodyclose // the next turn closes it
			}
		})
	}
	return func() int {
		cancel()
		reading.Wait()
		web.CloseIdleConnections()
		return slices.Max(refusals)
	}
}
