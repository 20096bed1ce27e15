package api

import (
	"runtime"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"conclave/client/wire"
	"conclave/fsm"
)

// metrics are the node's metrics for Prometheus. They have their own registry, so that one process can run
// several servers. No label has a value that a client chooses, so the number of series is bounded.
type metrics struct {
	registry *prometheus.Registry
	requests *prometheus.CounterVec // by method, route and status
	// By method and route; a request that waits for a lock counts as long as it waits.
	seconds    *prometheus.HistogramVec
	verbs      *prometheus.HistogramVec // by verb; see seconds
	errors     *prometheus.CounterVec   // by code
	sockets    prometheus.Gauge         // connections: WebSocket and events
	full       *prometheus.CounterVec   // connections refused, by kind and limit
	watchers   prometheus.Gauge         // connections with filters
	frames     prometheus.Counter       // sent to watchers
	resets     *prometheus.CounterVec   // by reason
	ephemeral  prometheus.Counter       // ephemeral messages sent to watchers
	superseded prometheus.Counter       // ephemeral messages that a slow watcher did not get because of a newer one
	lost       prometheus.Counter       // ephemeral messages dropped because a queue was full
	refused    *prometheus.CounterVec   // by kind of bucket
	batches    *prometheus.CounterVec   // by status; a batch is repeated when it is sent again to a new leader
	commands   prometheus.Counter       // divided by applied batches: how many commands share one
}

// requestBuckets are the upper bounds of the histograms of requests, in seconds.
var requestBuckets = []float64{.0005, .001, .002, .005, .01, .02, .05, .1, .25, .5, 1, 5}

func newMetrics(certificates map[string]func() time.Time) *metrics {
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
	m := &metrics{
		registry: registry,
		requests: counter("conclave_http_requests_total",
			"HTTP requests answered, by route and status.", "method", "route", "status"),
		seconds: auto.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "conclave_http_request_seconds",
			Help:    "Time to answer an HTTP request, by route; without sockets and event streams.",
			Buckets: requestBuckets,
		}, []string{"method", "route"}),
		verbs: auto.NewHistogramVec(prometheus.HistogramOpts{
			Name:    "conclave_socket_request_seconds",
			Help:    "Time to answer a request over a socket, by verb. An acquire takes as long as it waits for the lock.",
			Buckets: requestBuckets,
		}, []string{"do"}),
		errors: counter("conclave_errors_total",
			"Requests answered with an error, over HTTP and sockets, by the error's code.", "code"),
		sockets: gauge("conclave_sockets", "Open connections: WebSocket and events."),
		full: counter("conclave_connections_refused_total",
			"Connections (http) and sockets (socket) refused, because the "+
				"node or the client's address has too many.", "kind", "limit"),
		watchers: gauge("conclave_watchers", "Connections that watch a room."),
		frames:   counter("conclave_watch_frames_total", "Frames of events sent to watchers.").WithLabelValues(),
		resets: counter("conclave_watch_resets_total",
			"Watchers told to drop the state that they have, by reason.", "reason"),
		ephemeral:  counter("conclave_ephemeral_sent_total", "Ephemeral messages sent to watchers.").WithLabelValues(),
		superseded: dropped.WithLabelValues("superseded"),
		lost:       dropped.WithLabelValues("full"),
		refused: counter("conclave_rate_limited_total",
			"Requests refused by a rate limit. Limits of writes: peer, token, "+
				"hello (of a connection). Limits of work: work (of a peer), token_work, address_work, room_work, "+
				"node_work. Limit of reads: bytes_out (of an address).", "kind"),
		batches: counter("conclave_batches_total",
			"Batches of commands in the log: applied, or why they were not.", "status"),
		commands: counter("conclave_commands_total", "Commands applied, from all nodes.").WithLabelValues(),
	}
	// These exist from the start, at 0. Otherwise Prometheus would miss the first event.
	for code := range wire.Codes {
		m.errors.WithLabelValues(string(code))
	}
	for _, why := range []reset{resetCompacted, resetSession, resetRestored, resetSlow, resetPolicy} {
		m.resets.WithLabelValues(string(why))
	}
	m.verbs.WithLabelValues("hello")
	return m
}

// getMetrics answers GET /metrics. It ignores the query.
func (s *Server) getMetrics(c *gin.Context, in *input) error {
	if err := s.mayOperate(c); err != nil {
		return err
	}
	in.remote.charge(metricsBytes)
	promhttp.HandlerFor(s.metrics.registry, promhttp.HandlerOpts{}).ServeHTTP(c.Writer, c.Request)
	return nil
}

// countRequest counts a request by the pattern of its route, not by its path.
func (s *Server) countRequest(c *gin.Context) {
	start := time.Now()
	c.Next()
	route := c.FullPath()
	if route == "" {
		route = "none"
	}
	method := c.Request.Method
	if !knownMethod(method) {
		method = "other"
	}
	s.metrics.requests.WithLabelValues(method, route, strconv.Itoa(c.Writer.Status())).Inc()
	if route != routeSocket && route != routeEvents {
		s.metrics.seconds.WithLabelValues(method, route).Observe(time.Since(start).Seconds())
	}
}

// answered notes how long a request over a socket took.
func (m *metrics) answered(verb string, since time.Time) {
	m.verbs.WithLabelValues(verb).Observe(time.Since(since).Seconds())
}

// knownMethod bounds the values of a label: clients may send any word as a method.
func knownMethod(m string) bool {
	switch m {
	case "GET", "HEAD", "PUT", "POST", "PATCH", "DELETE", "OPTIONS":
		return true
	}
	return false
}

// observe counts applied batches and commands. It runs on the goroutine that applies the log.
func (m *metrics) observe(p *fsm.Published) {
	for _, b := range p.Batches {
		status := "stale"
		switch b.Status {
		case fsm.BatchApplied:
			status = "applied"
			m.commands.Add(float64(len(b.Results)))
		case fsm.BatchRepeated:
			status = "repeated"
		case fsm.BatchGap:
			status = "gap"
		}
		m.batches.WithLabelValues(status).Inc()
	}
}

// statusCollector reads the node's status when Prometheus asks for it. It does not ask the leader, so that nobody can
// burden the leader with metrics, and metrics come at once when there is no leader.
type statusCollector struct{ node Node }

var (
	descTerm    = newDesc("conclave_raft_term", "The raft term.")
	descApplied = newDesc("conclave_raft_applied_index", "The last log entry that this node has applied and published.")
	descCommit  = newDesc("conclave_raft_commit_index", "The last log entry that this node knows to be committed.")
	descConfig  = newDesc("conclave_raft_config_index", "The log index of the present membership.")
	descLeader  = newDesc("conclave_raft_leader", "1 on the leader, 0 elsewhere.")
	descHas     = newDesc("conclave_raft_has_leader", "1 when this node knows a leader.")
	descRev     = newDesc("conclave_rev", "The revision of the last change that this node has published.")
	descDisk    = newDesc("conclave_disk_write_seconds", "The duration of recent writes to the log, smoothed.")
	descLate    = newDesc("conclave_timer_delay_seconds",
		"How late this node's timers fire: the median of ten seconds. Above 0.03 it lacks processor time.")
	descReady  = newDesc("conclave_ready", "1 when this node can serve clients.")
	descAgreed = newDesc("conclave_state_agreed_index",
		"The newest log entry at which this node's state was compared and equal to that of the majority.")
	descDiffers = newDesc("conclave_state_divergence_total", "How often this node saw replicas with different states.")
	descRelay   = newDesc("conclave_ephemeral_relay_dropped_total",
		"Ephemeral messages not relayed to a slow or absent member: replaced by a newer one, or its queue was full.",
		"reason")
	descRooms      = newDesc("conclave_rooms", "Rooms with a session.")
	descPeers      = newDesc("conclave_peers", "Peers in all rooms.")
	descBytes      = newDesc("conclave_state_bytes", "Bytes that all rooms hold, as the limit counts them.")
	descRoomsLimit = newDesc("conclave_rooms_limit", "How many rooms there may be; missing without a limit.")
	descPeersLimit = newDesc("conclave_peers_limit", "How many peers there may be; missing without a limit.")
	descBytesLimit = newDesc("conclave_state_bytes_limit", "How many bytes all rooms may hold; missing without a limit.")
	descMembers    = newDesc("conclave_members", "Members of the cluster.", "voter")
	descSettings   = newDesc("conclave_member_settings_differ", "1 if the member's settings are unlike most.", "member")
	// The leader has the following of each member, and the other nodes have none.
	descHealthy = newDesc("conclave_member_healthy", "1 if the leader hears from the member.", "member")
	descLag     = newDesc("conclave_member_lag_entries", "Log entries that the member is behind the leader.", "member")
	descContact = newDesc("conclave_member_last_contact_seconds",
		"Time since the leader has heard from the member.", "member")
	descTolerate = newDesc("conclave_failure_tolerance", "How many more voters may fail. Only the leader has it.")
)

func newDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, labels, nil)
}

// Describe implements prometheus.Collector.
func (s statusCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descTerm, descApplied, descCommit, descConfig, descLeader, descHas, descRev,
		descDisk, descLate, descReady, descAgreed, descDiffers, descMembers, descRelay,
		descHealthy, descLag, descContact, descTolerate, descSettings,
		descRooms, descPeers, descBytes, descRoomsLimit, descPeersLimit, descBytesLimit,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (s statusCollector) Collect(ch chan<- prometheus.Metric) {
	st := s.node.OwnStatus()
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	gauge(descTerm, float64(st.Term))
	gauge(descApplied, float64(st.Applied))
	gauge(descCommit, float64(st.Commit))
	gauge(descConfig, float64(st.ConfigIndex))
	gauge(descLeader, boolToFloat(st.Leader == st.ID && st.ID != ""))
	gauge(descHas, boolToFloat(st.Leader != ""))
	gauge(descRev, float64(st.Rev))
	gauge(descAgreed, float64(st.Agreed))
	ch <- prometheus.MustNewConstMetric(descDiffers, prometheus.CounterValue, float64(st.Differing))
	gauge(descReady, boolToFloat(len(s.node.WhyNotReady()) == 0))
	superseded, lost := s.node.Relayed()
	ch <- prometheus.MustNewConstMetric(descRelay, prometheus.CounterValue, float64(superseded), "superseded")
	ch <- prometheus.MustNewConstMetric(descRelay, prometheus.CounterValue, float64(lost), "full")
	held, most := s.node.View().Totals()
	for _, total := range []struct {
		held, limit *prometheus.Desc
		n, most     int
	}{
		{descRooms, descRoomsLimit, held.Rooms, most.Rooms},
		{descPeers, descPeersLimit, held.Peers, most.Peers},
		{descBytes, descBytesLimit, held.Bytes, most.Bytes},
	} {
		gauge(total.held, float64(total.n))
		if total.most > 0 {
			gauge(total.limit, float64(total.most))
		}
	}
	// Each node reports only its own disk.
	voters := 0
	for _, m := range st.Members {
		if m.Voter {
			voters++
		}
		gauge(descSettings, boolToFloat(m.Differs != ""), m.ID)
		if m.ID == st.ID {
			gauge(descDisk, m.Disk.Seconds())
			gauge(descLate, m.Late.Seconds())
		}
		if st.FailureTolerance != nil {
			gauge(descHealthy, boolToFloat(m.Healthy), m.ID)
			gauge(descLag, float64(m.Lag), m.ID)
			gauge(descContact, m.LastContact.Seconds(), m.ID)
		}
	}
	if st.FailureTolerance != nil {
		gauge(descTolerate, float64(*st.FailureTolerance))
	}
	gauge(descMembers, float64(voters), "true")
	gauge(descMembers, float64(len(st.Members)-voters), "false")
}

// buildInfo is 1, with the versions as labels.
func buildInfo(version string) prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "conclave_build_info", Help: "1, with the versions of the build.",
		ConstLabels: prometheus.Labels{"version": version, "go": runtime.Version()},
	}, func() float64 { return 1 })
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

var _ prometheus.Collector = statusCollector{}
