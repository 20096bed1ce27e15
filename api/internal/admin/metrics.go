package admin

import (
	"runtime"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"conclave/api/internal/limit"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
)

// GetMetrics answers GET /metrics. It ignores the query.
func (s *Handlers) GetMetrics(c *gin.Context, in *web.Input) error {
	if err := s.front.MayOperate(c); err != nil {
		return err
	}
	in.Remote.Charge(limit.MetricsBytes)
	promhttp.HandlerFor(s.metrics.Registry, promhttp.HandlerOpts{}).ServeHTTP(c.Writer, c.Request)
	return nil
}

// statusCollector reads the node's status when Prometheus asks for it. It does not ask the leader, so that nobody can
// burden the leader with metrics, and metrics come at once when there is no leader.
type statusCollector struct{ node service.Node }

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
	descSilent  = newDesc("conclave_raft_silent_leader_elections_total",
		"How often this node stood for election because the leader was silent.")
	descRelay = newDesc("conclave_ephemeral_relay_dropped_total",
		"Ephemeral messages not relayed to a slow or absent member: replaced by a newer one, or its queue was full.",
		"reason")
	descRooms      = newDesc("conclave_rooms", "Rooms with a session.")
	descPeers      = newDesc("conclave_peers", "Peers in all rooms.")
	descBytes      = newDesc("conclave_state_bytes", "Bytes that all rooms hold, as the limit counts them.")
	descRoomsLimit = newDesc("conclave_rooms_limit", "How many rooms there may be; missing without a limit.")
	descPeersLimit = newDesc("conclave_peers_limit", "How many peers there may be; missing without a limit.")
	descSurplus    = newDesc("conclave_response_surplus_bytes", "Stored responses that the limit of bytes does not count.")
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
		descTerm, descApplied, descCommit, descConfig, descLeader, descHas, descRev, descSilent,
		descDisk, descLate, descReady, descAgreed, descDiffers, descMembers, descRelay,
		descHealthy, descLag, descContact, descTolerate, descSettings,
		descRooms, descPeers, descBytes, descRoomsLimit, descPeersLimit, descBytesLimit, descSurplus,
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
	ch <- prometheus.MustNewConstMetric(descSilent, prometheus.CounterValue, float64(st.SilentElections))
	gauge(descReady, boolToFloat(len(s.node.WhyNotReady()) == 0))
	superseded, lost := s.node.Relayed()
	ch <- prometheus.MustNewConstMetric(descRelay, prometheus.CounterValue, float64(superseded), "superseded")
	ch <- prometheus.MustNewConstMetric(descRelay, prometheus.CounterValue, float64(lost), "full")
	gauge(descSurplus, float64(s.node.View().SurplusBytes()))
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
