package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// Set are the node's metrics for Prometheus. They have their own registry, so that one process can run
// several servers. No label has a value that a client chooses, so the number of series is bounded.
type Set struct {
	Registry *prometheus.Registry
	Requests *prometheus.CounterVec // by method, route and status
	// By method and route; a request that waits for a lock counts as long as it waits.
	Seconds    *prometheus.HistogramVec
	verbs      *prometheus.HistogramVec // by verb; see seconds
	Errors     *prometheus.CounterVec   // by code
	Sockets    prometheus.Gauge         // connections: WebSocket and events
	Full       *prometheus.CounterVec   // connections refused, by kind and limit
	Dropped    prometheus.Counter       // connections that the node had no time for
	Watchers   prometheus.Gauge         // connections with filters
	Frames     prometheus.Counter       // sent to watchers
	Resets     *prometheus.CounterVec   // by reason
	Ephemeral  prometheus.Counter       // ephemeral messages sent to watchers
	Superseded prometheus.Counter       // ephemeral messages that a slow watcher did not get because of a newer one
	Lost       prometheus.Counter       // ephemeral messages dropped because a queue was full
	Refused    *prometheus.CounterVec   // by kind of bucket
	batches    *prometheus.CounterVec   // by status; a batch is repeated when it is sent again to a new leader
	commands   prometheus.Counter       // divided by applied batches: how many commands share one

	ClientSeconds prometheus.Counter     // see limit.Throttle
	costs         prometheus.Counter     // of applied commands
	Evicted       *prometheus.CounterVec // connections, by the pool of the ledger

	Load  LoadTable // the heaviest tenants, rooms, users and addresses
	Chart chartLog
}

// RequestBuckets are the upper bounds of the histograms of requests, in seconds.
var RequestBuckets = []float64{.0005, .001, .002, .005, .01, .02, .05, .1, .25, .5, 1, 5}

func New(certificates map[string]func() time.Time) *Set {
	registry := prometheus.NewRegistry()
	auto := promauto.With(registry)
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return auto.NewCounterVec(prometheus.CounterOpts{Name: name, Help: help}, labels)
	}
	gauge := func(name, help string) prometheus.Gauge {
		return auto.NewGauge(prometheus.GaugeOpts{Name: name, Help: help})
	}
	dropped := counter("conclave_ephemeral_dropped_total",
		"Ephemeral messages that a slow watcher did not get: a newer one replaced them, or the queue was full.", "reason")
	for port, expires := range certificates {
		auto.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "conclave_certificate_expires_timestamp_seconds", ConstLabels: prometheus.Labels{"port": port},
			Help: "When the certificate of a port ends, in Unix time.",
		}, func() float64 { return float64(expires().Unix()) })
	}
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	m := &Set{
		Registry: registry,
		Requests: counter("conclave_http_requests_total",
			"HTTP requests served, by route and status.", "method", "route", "status"),
		Seconds: auto.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "conclave_http_request_seconds",
			Help:    "Time to serve an HTTP request, by route; without sockets and event streams.",
			Buckets: RequestBuckets,
		}, []string{"method", "route"}),
		verbs: auto.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "conclave_socket_request_seconds",
			Help:    "Time to serve a request over a socket, by verb. An acquire takes as long as it waits for the lock.",
			Buckets: RequestBuckets,
		}, []string{"do"}),
		Errors: counter("conclave_errors_total",
			"Requests that ended with an error, over HTTP and sockets, by the error's code.", "code"),
		Sockets: gauge("conclave_sockets", "Open connections: WebSocket and events."),
		Full: counter("conclave_connections_refused_total",
			"Connections (http) and sockets (socket) refused, because the "+
				"node or the client's address has too many.", "kind", "limit"),
		Dropped: counter("conclave_connections_dropped_total",
			"Attempts to connect that the node has dropped for lack of CPU time, including TCP's repeats.").WithLabelValues(),
		Watchers: gauge("conclave_watchers", "Connections that watch a room."),
		Frames:   counter("conclave_watch_frames_total", "Frames of events sent to watchers.").WithLabelValues(),
		Resets: counter("conclave_watch_resets_total",
			"Watchers told to drop the state that they have, by reason.", "reason"),
		Ephemeral:  counter("conclave_ephemeral_sent_total", "Ephemeral messages sent to watchers.").WithLabelValues(),
		Superseded: dropped.WithLabelValues("superseded"),
		Lost:       dropped.WithLabelValues("full"),
		Refused: counter("conclave_rate_limited_total",
			"Requests refused by a rate limit. Limits of writes: peer, token, "+
				"hello (of a connection). Limits of work: work (of a peer), token_work, address_work, room_work, "+
				"node_work. Limit of reads: bytes_out (of an address). Writes that the node had no time for: overload. "+
				"Writes above a policy's total_writes_per_s: policy. Ends of rooms that a webhook had no space for: outbox.", "kind"),
		batches: counter("conclave_batches_total",
			"Batches of commands in the log: applied, or why they were not.", "status"),
		commands: counter("conclave_commands_total",
			"Commands applied, from all nodes, without the log that is replayed at a start.").WithLabelValues(),
		ClientSeconds: counter("conclave_client_work_seconds_total",
			"Time that this node has charged to callers for requests, responses and events, without waits.").WithLabelValues(),
		costs: counter("conclave_command_work_bytes_total",
			"Work of the commands applied, from all nodes, as work_per_s counts it.").WithLabelValues(),
		Evicted: counter("conclave_connections_evicted_total",
			"Connections closed because their caller held the most of a full pool: behind (unread events).", "pool"),
	}
	// These exist from the start, at 0. Otherwise Prometheus would miss the first event.
	for code := range wire.Codes {
		m.Errors.WithLabelValues(string(code))
	}
	for _, why := range []protocol.Reset{
		protocol.ResetCompacted, protocol.ResetSession, protocol.ResetRestored,
		protocol.ResetSlow, protocol.ResetPolicy,
	} {
		m.Resets.WithLabelValues(string(why))
	}
	m.verbs.WithLabelValues("hello")
	m.Evicted.WithLabelValues("behind")
	return m
}

// Answered notes how long a request over a socket took.
func (m *Set) Answered(verb string, since time.Time) {
	m.verbs.WithLabelValues(verb).Observe(time.Since(since).Seconds())
}

// Observer returns the observer of a node that counts applied batches and commands. It runs on the goroutine that
// applies the log.
func (m *Set) Observer(node string, incarnation uint64) func(*fsm.Published) {
	return func(p *fsm.Published) { m.count(sinceStart(p, node, incarnation)) }
}

// sinceStart leaves out the batches that a node replays or catches up on after its start, because they are not
// written now. Those are the ones before its own registration.
func sinceStart(p *fsm.Published, node string, incarnation uint64) []fsm.BatchOutcome {
	if self, _ := p.View.Node(node); self.Incarnation != incarnation {
		return nil
	}
	for i := range p.Batches {
		b := &p.Batches[i]
		if b.Process != 0 && b.Node == node && b.Incarnation == incarnation && b.Status == fsm.BatchApplied {
			return p.Batches[i:]
		}
	}
	return p.Batches
}

func (m *Set) count(batches []fsm.BatchOutcome) {
	for _, b := range batches {
		status := "stale"
		switch b.Status {
		case fsm.BatchApplied:
			status = "applied"
			m.commands.Add(float64(len(b.Results)))
			cost := 0
			for i := range b.Results {
				cost += b.Results[i].Cost
			}
			m.costs.Add(float64(cost))
		case fsm.BatchRepeated:
			status = "repeated"
		case fsm.BatchGap:
			status = "gap"
		}
		m.batches.WithLabelValues(status).Inc()
	}
}
