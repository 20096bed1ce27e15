package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/load"
)

// limited is a cluster with TLS and tokens whose nodes can be given a CPU quota, and the people who use it.
type limited struct {
	*balanced
	certs, keys string
	servers     []string         // as clients are given them
	addresses   []string         // if set, the name in servers resolves to these, for the people of startCalls
	devices     []*client.Client // each has its own address and user
	operators   []*client.HTTP   // one for the admin port of each node
	arrived     atomic.Int64     // numbers the people
}

// startLimited starts nodes that differ only in their address, so that a proxy can check one port on all of them.
// RELEASE names the directory of another version's binary.
func startLimited(t *testing.T, nodes int, args ...string) *limited {
	l := &limited{balanced: &balanced{testCluster: &testCluster{t: t}, addr: freeAddr(t)}, keys: testKeys(t)}
	l.certs = newCertificates(t, "n1,n2,n3", "--hosts", "127.0.1.1,127.0.1.2,127.0.1.3")
	l.ca = filepath.Join(l.certs, trustedFile)
	_, adminPort, _ := net.SplitHostPort(freeAddr(t))
	operator := client.StaticToken(signed(t, l.keys, "test", "operator", time.Hour))
	for i := range nodes {
		id, host := fmt.Sprint("n", i+1), fmt.Sprint("127.0.1.", i+1)
		n := l.add(id, "--cert", filepath.Join(l.certs, id+".pem"), "--admin", host+":"+adminPort)
		n.http, n.token = strings.Replace(n.http, "127.0.0.1", host, 1), operator
		n.admin = "http://" + host + ":" + adminPort
		l.servers = append(l.servers, "https://"+n.http)
		if release := os.Getenv("RELEASE"); release != "" {
			n.program = filepath.Join(release, "conclave")
		}
		l.operators = append(l.operators, newClient(t, client.Config{
			Servers: []string{n.admin}, Token: operator, Patience: patience,
		}))
		t.Cleanup(func() { l.operators[i].Close() })
	}
	l.found(append(args, "--auth", "jwt", "--keys", l.keys)...)
	if _, err := l.operators[0].SetPolicy(t.Context(), "*", json.RawMessage(callsPolicy), nil); err != nil {
		t.Fatal(err)
	}
	return l
}

// addReplica starts a second node without a vote, which clients are not told of.
func (l *limited) addReplica(args ...string) {
	first := l.nodes[0]
	n := l.add("n2", append(args, "--cert", filepath.Join(l.certs, "n2.pem"), "--admin", freeAddr(l.t),
		"--auth", "jwt", "--keys", l.keys, "--replica", "--join", first.dialled())...)
	n.token, n.admin = first.token, "http://"+n.args[slices.Index(n.args, "--admin")+1]
	n.start()
	n.ready()
}

// connect makes the devices. All people share them, since a new client would first ask for the server's version, which
// browsers do not.
func (l *limited) connect(devices int) {
	l.devices = make([]*client.Client, devices)
	secure := trusting(l.t, l.ca)
	tokens := l.guestTokens(devices)
	l.each(devices, func(i int) (err error) {
		from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 2, 0, byte(i+1))}}
		l.devices[i], err = client.Dial(l.t.Context(), client.Config{
			Servers: l.servers, TLS: secure, Token: client.StaticToken(tokens[i]), DialContext: from.DialContext,
		})
		return err
	})
	l.t.Cleanup(func() { l.each(devices, func(i int) error { return l.devices[i].Close() }) })
}

func (l *limited) each(n int, f func(i int) error) {
	l.t.Helper()
	if err := load.InParallel(n, f); err != nil {
		l.t.Fatal(err)
	}
}

// limitCPU gives each node a control group with so many percent of a core, also after a restart.
func (l *limited) limitCPU(percent int) {
	t, parent, file, quota := l.t, "/sys/fs/cgroup", "cpu.max", fmt.Sprint(percent*1000, " 100000")
	if _, err := os.Stat("/sys/fs/cgroup/cpu/cpu.cfs_quota_us"); err == nil {
		parent, file, quota = "/sys/fs/cgroup/cpu", "cpu.cfs_quota_us", fmt.Sprint(percent*1000)
	}
	for _, n := range l.nodes {
		group, err := os.MkdirTemp(parent, "conclave-")
		if err != nil {
			t.Fatalf("a CPU quota needs root and control groups: %v", err)
		}
		members := filepath.Join(group, "cgroup.procs")
		t.Cleanup(func() {
			n.kill()
			if err := os.Remove(group); err != nil {
				t.Error(err)
			}
		})
		saveFile(t, filepath.Join(group, file), quota)
		saveFile(t, members, strconv.Itoa(n.cmd.Process.Pid))
		n.within = []string{"sh", "-c", `echo $$ >"$0" && exec "$@"`, members}
	}
}

// enter joins the next person, and returns once it has the room's state. Every four people share a room.
func (l *limited) enter(ctx context.Context, onStatus func(client.Status)) (*client.Room, error) {
	person := int(l.arrived.Add(1)) - 1
	room, err := l.devices[person%len(l.devices)].Join(ctx, fmt.Sprint("call-", person/4),
		client.JoinOptions{OnStatus: onStatus})
	if err != nil {
		return nil, err
	}
	w, err := room.Watch(ctx, client.Filter{})
	if err == nil {
		_, err = w.Next(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, room.Close())
	}
	go func() {
		for range w.All(l.t.Context()) { //nolint:errcheck // the events only have to be read
		}
	}()
	return room, nil
}

// visit plays a person of `conclave bench calls`, who joins, writes, takes a lock and leaves. It reports whether all of
// that has succeeded. The person waits only so long to get in.
func (l *limited) visit(waits time.Duration) (served bool) {
	joining, cancel := context.WithTimeout(l.t.Context(), waits)
	defer cancel()
	room, err := l.enter(joining, nil)
	if err != nil {
		return false
	}
	defer room.Close()
	ctx, cancel := context.WithTimeout(l.t.Context(), 15*time.Second)
	defer cancel()
	if _, err := room.Add(ctx, "visits", 1); err != nil {
		return false
	}
	turn, err := room.Lock(ctx, "turns")
	if err != nil {
		return false
	}
	_, err = turn.Put(ctx, true)
	return errors.Join(err, turn.Unlock(ctx)) == nil
}

// dropped returns how many connections all nodes have dropped for lack of time.
func (l *limited) dropped() (sum int) {
	for _, n := range l.nodes {
		sum += int(max(0, n.adminMetric("conclave_connections_dropped_total")))
	}
	return sum
}

// verdicts asks the admin ports every two seconds until stop is called, which returns what they have said: whether a node
// was overloaded, and the first sign of a node that was not ready or not healthy.
func (l *limited) verdicts() (stop func() (overloaded bool, fault string)) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var asking sync.WaitGroup
	var overloaded bool
	var fault string
	asking.Go(func() {
		for round := 0; ctx.Err() == nil; round++ {
			i := round % len(l.nodes)
			if ready := bodyOf(l.nodes[i].admin + "/readyz"); !strings.Contains(ready, `"ready":true`) {
				fault = cmp.Or(fault, l.nodes[i].id+": "+ready)
			}
			status, err := l.operators[i].Cluster(ctx)
			if err != nil {
				status = &wire.Cluster{}
			}
			overloaded = overloaded || strings.Contains(fmt.Sprint(status.Warnings), "is overloaded")
			for _, m := range status.Members {
				if !m.Healthy {
					fault = cmp.Or(fault, fmt.Sprintf("%+v", m))
				}
			}
			select {
			case <-ctx.Done():
			case <-time.After(2 * time.Second):
			}
		}
	})
	return func() (bool, string) {
		cancel()
		asking.Wait()
		return overloaded, fault
	}
}

// seated are people who stay in their rooms while all nodes restart.
type seated struct {
	rooms    []*client.Room
	attached atomic.Int64 // how many are connected
	rejoined atomic.Int64 // how many have come back as new peers
	ended    atomic.Int64 // how many have lost their room
}

// seat joins so many people.
func (l *limited) seat(people int) *seated {
	s := &seated{rooms: make([]*client.Room, people)}
	l.each(people, func(i int) (err error) {
		var was client.State
		s.rooms[i], err = l.enter(l.t.Context(), func(now client.Status) {
			switch {
			case now.State == client.Attached:
				s.attached.Add(1)
			case was == client.Attached:
				s.attached.Add(-1)
			}
			if now.Rejoined {
				s.rejoined.Add(1)
			}
			if now.State == client.Ended && !errors.Is(now.Err, client.ErrClosed) {
				s.ended.Add(1)
			}
			was = now.State
		})
		return err
	})
	return s
}

func (s *seated) areAllAttached() bool { return int(s.attached.Load()) == len(s.rooms) }

// killAll kills the nodes, and waits until everybody has noticed.
func (l *limited) killAll(s *seated) {
	for _, n := range l.nodes {
		n.kill()
	}
	eventually(l.t, "everybody has noticed", func() bool { return s.attached.Load() == 0 })
}
