package dev

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// devWatcher prints what happens in dev's cluster: that it is up, which node leads, and that a dead node is back. Only
// one goroutine uses it.
type devWatcher struct {
	nodes   []*devNode
	out     *lineWriter
	data    string
	kept    bool
	restart time.Duration
	timeout time.Duration // raft's
	demo    *devDemo
	auth    *devAuth // nil: clients need no tokens
	policy  devPolicy
	webhook devWebhook
	quiet   bool
	json    bool // print readyLine instead of the guide

	guided atomic.Bool      // the guide was printed; other goroutines read it
	leader string           // the last one printed; "" for none
	term   uint64           // its term
	pids   map[string]int64 // the processes that were printed, by node
}

// devPoll is how often dev asks the nodes for their state. Until one leads, tests are waiting, so it asks more often.
const (
	devPoll   = 200 * time.Millisecond
	startPoll = 25 * time.Millisecond
)

func (d *devWatcher) watch(ctx context.Context) {
	var clients []*client.HTTP
	for _, n := range d.nodes {
		cfg := client.Config{Servers: []string{"http://" + n.http}, Patience: -1}
		if d.auth != nil {
			cfg.Token = d.auth.operator
		}
		h, err := client.NewHTTP(cfg)
		if err != nil {
			d.out.print("%s: %v", n.id, err) // cannot happen: the address is valid
			return
		}
		defer h.Close()
		clients = append(clients, h)
	}
	tick := time.NewTicker(startPoll)
	defer tick.Stop()
	for {
		asked := d.processes()
		answers := d.ask(ctx, clients)
		if ctx.Err() != nil {
			return
		}
		leader, _ := d.leading(asked, answers)
		if i := slices.IndexFunc(d.nodes, func(n *devNode) bool { return n.id == leader }); i >= 0 {
			tick.Reset(devPoll)
			d.policy.apply(ctx, clients[i], d.out)
			d.webhook.follow(ctx, clients[i], d.out)
		}
		d.printChanges(ctx, asked, answers)
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// processes returns the process ids of the nodes, 0 for a dead one.
func (d *devWatcher) processes() map[string]int64 {
	pids := make(map[string]int64, len(d.nodes))
	for _, n := range d.nodes {
		pids[n.id] = n.pid.Load()
	}
	return pids
}

// ask asks all nodes at the same time. A node that has lost its leader answers late.
func (d *devWatcher) ask(ctx context.Context, clients []*client.HTTP) []*wire.Cluster {
	ctx, cancel := context.WithTimeout(ctx, d.timeout+time.Second)
	defer cancel()
	answers := make([]*wire.Cluster, len(clients))
	var asked sync.WaitGroup
	for i, h := range clients {
		asked.Go(func() { answers[i], _ = h.Cluster(ctx) }) // no answer: dead, or starting
	}
	asked.Wait()
	return answers
}

// printChanges prints what has changed since the last answers. asked are the processes at the time of the questions.
func (d *devWatcher) printChanges(ctx context.Context, asked map[string]int64, answers []*wire.Cluster) {
	leader, term := d.leading(asked, answers)
	if d.demo.leader.Store(nil); leader != "" {
		d.demo.leader.Store(&leader)
	}
	if !d.guided.Load() {
		if leader != "" && !slices.Contains(answers, nil) && d.policy.ready() && d.webhook.set && d.allReady(ctx) {
			d.guided.Store(true)
			d.leader, d.term, d.pids = leader, term, d.processes()
			d.printGuide()
		}
		return
	}
	for i, n := range d.nodes {
		if pid := n.pid.Load(); pid != 0 && pid != d.pids[n.id] && answers[i] != nil && answers[i].Leader != nil {
			d.pids[n.id] = pid
			d.out.print("%s is back (pid %d)", n.id, pid)
		}
	}
	switch {
	case leader == d.leader:
	case leader == "":
		d.leader = ""
		d.out.print("there is no leader: reads and writes wait, or fail with unavailable")
	case term >= d.term:
		d.leader, d.term = leader, term
		d.out.print("%s leads now (term %d)%s", leader, term, d.hint())
	}
}

// leading returns the leader according to the answers. If they differ, that of the highest term counts. A leader does
// not count if its process has ended since, or was started again: the other nodes have not noticed that yet.
func (d *devWatcher) leading(asked map[string]int64, answers []*wire.Cluster) (leader string, term uint64) {
	for _, a := range answers {
		if a == nil || a.Leader == nil || a.Term < term {
			continue
		}
		for _, n := range d.nodes {
			if n.id == *a.Leader && n.pid.Load() != 0 && n.pid.Load() == asked[n.id] {
				leader, term = n.id, a.Term
			}
		}
	}
	return leader, term
}

// hint says how to kill the leader.
func (d *devWatcher) hint() string {
	for _, n := range d.nodes {
		if pid := n.pid.Load(); n.id == d.leader && pid != 0 {
			return fmt.Sprintf("; kill it: %s %d", cli.KillCommand, pid)
		}
	}
	return ""
}

// printGuide prints the nodes, and commands to try.
func (d *devWatcher) printGuide() {
	var b strings.Builder
	switch {
	case d.json:
		d.describeLAN(&b)
		d.out.print("%s%s", &b, d.readyJSON())
		return
	case d.quiet:
		d.describeLAN(&b)
		d.out.print("%s%s: %s", &b, d.upLine(), d.servers())
		return
	case d.demo.static != "":
		fmt.Fprintf(&b, "\nOpen %s to see your page.\n", d.demo.url())
	case d.auth == nil:
		fmt.Fprintf(&b, "\nOpen %s to see two people share a room.\n", d.demo.url())
		fmt.Fprintf(&b, "For an app of your own: %s new my-app\n", cli.CommandName())
	}
	if d.auth == nil {
		fmt.Fprintf(&b, "The console shows the nodes and all rooms: http://%s/console/\n", d.nodes[0].http)
	}
	fmt.Fprintf(&b, "\n%s; data and logs in %s", d.upLine(), d.data)
	if !d.kept {
		b.WriteString(" (removed at the end)")
	}
	b.WriteString("\n\n")
	for _, n := range d.nodes {
		fmt.Fprintf(&b, "  %s  http://%s  pid %d", n.id, n.http, n.pid.Load())
		if n.id == d.leader {
			b.WriteString("  leads")
		}
		b.WriteString("\n")
	}
	if d.auth != nil {
		d.auth.suggest(&b, d.servers())
	} else if d.demo.static == "" {
		d.suggest(&b)
	}
	if len(d.nodes) > 1 {
		fmt.Fprintf(&b, "\nThen kill the leader%s and continue: another node takes over",
			strings.TrimPrefix(d.hint(), "; kill it"))
		if d.restart > 0 {
			fmt.Fprintf(&b, ", and the dead node is started again after %v", d.restart)
		}
		b.WriteString(".\n")
	}
	if d.auth == nil {
		d.suggestJoin(&b)
	}
	d.describeLAN(&b)
	b.WriteString("Ctrl-C stops all nodes.\n")
	d.out.print("%s", b.String())
}

// suggestJoin prints the command that adds a node. Its ports follow those of the nodes and of the page.
func (d *devWatcher) suggestJoin(b *strings.Builder) {
	var peers []string
	for _, n := range d.nodes {
		peers = append(peers, n.peer)
	}
	after := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr) // dev has made the address
		first, _ := strconv.Atoi(port)
		return fmt.Sprint("127.0.0.1:", first+Nodes+1)
	}
	id := fmt.Sprint("n", len(d.nodes)+1)
	fmt.Fprintf(b, "\nTo add a node:\n\n  %s serve --id %s --auth none --data \"%s\" --http %s --peer %s --join %s\n\n",
		cli.CommandName(), id, filepath.Join(d.data, id), after(d.nodes[0].http), after(peers[0]), strings.Join(peers, ","))
}

// servers returns the value of --server.
func (d *devWatcher) servers() string {
	var urls []string
	for _, n := range d.nodes {
		urls = append(urls, "http://"+d.demo.lan.addr(n.http))
	}
	return strings.Join(urls, ",")
}

// suggest prints commands for clients without tokens.
func (d *devWatcher) suggest(b *strings.Builder) {
	fmt.Fprintf(b, `
Try, in other terminals:

  %[1]s watch demo --server http://%[3]s,http://%[4]s
  %[1]s put demo spotlight '"ada"' --open 5m --server http://%[2]s
  %[1]s get demo spotlight --server http://%[4]s
  curl -X PUT 'http://%[2]s/v1/rooms/demo/stores/default/keys/pinned?open_ms=300000' -d '{"text":"hello"}'
  curl -N 'http://%[3]s/v1/rooms/demo/events'
  %[1]s lock demo stage --open 5m --server %[5]s -- sleep 5
  %[1]s cluster status --server %[5]s
`, cli.CommandName(), d.nodes[0].http, d.nodes[1%len(d.nodes)].http, d.nodes[2%len(d.nodes)].http, d.servers())
}
