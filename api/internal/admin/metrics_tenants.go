package admin

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/internal/limit"
	"conclave/api/internal/service"
	"conclave/fsm"
)

// maxTenantsInMetrics bounds the series, of which each tenant has up to 12.
const maxTenantsInMetrics = 100

var (
	descTenants = newDesc("conclave_tenants_limited",
		"Policies that have limits. The other metrics of tenants cover the 100 that are nearest to a limit.")
	descTenantLimit = newDesc("conclave_tenant_limit",
		"A limit of all rooms under a policy: rooms, peers, bytes or total_writes_per_s.", "policy", "limit")
	descTenantUsed = newDesc("conclave_tenant_used",
		"What the rooms under a policy hold of a limit: rooms, peers or bytes.", "policy", "limit")
	descTenantWrites = newDesc("conclave_tenant_writes_total",
		"Writes through this node to the rooms under a policy, as total_writes_per_s counts them.", "policy")
	descTenantRefused = newDesc("conclave_tenant_refused_total",
		"Requests to this node that a limit of a policy has refused.", "policy", "limit")
)

// tenantCollector reports the tenants whose policies have limits.
type tenantCollector struct {
	node    service.Node
	tenants *service.Tenants
}

// limitedTenant is what the metrics say of one tenant.
type limitedTenant struct {
	policy   fsm.PolicyInfo
	held     []heldOfLimit
	figures  service.TenantFigures
	fullness float64 // of the limit that is nearest, at which it is 1
}

type heldOfLimit struct {
	limit      string
	used, most int64
}

func (tenantCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descTenants, descTenantLimit, descTenantUsed, descTenantWrites, descTenantRefused} {
		ch <- d
	}
}

func (c tenantCollector) Collect(ch chan<- prometheus.Metric) {
	v := c.node.View()
	var all []limitedTenant
	for _, p := range v.Policies() {
		if p.HasLimits() {
			all = append(all, c.read(v, p))
		}
	}
	ch <- prometheus.MustNewConstMetric(descTenants, prometheus.GaugeValue, float64(len(all)))
	slices.SortStableFunc(all, func(a, b limitedTenant) int { return cmp.Compare(b.fullness, a.fullness) })
	for _, t := range all[:min(len(all), maxTenantsInMetrics)] {
		t.collect(ch)
	}
}

func (c tenantCollector) read(v *fsm.View, p fsm.PolicyInfo) limitedTenant {
	t := limitedTenant{policy: p, figures: c.tenants.Figures(p.Rooms)}
	t.fullness = t.figures.BurstUsed
	used, _ := v.PolicyUse(p.Rooms)
	for _, held := range []heldOfLimit{
		{"rooms", int64(used.Rooms), p.Policy.Limits.Rooms},
		{"peers", int64(used.Peers), p.Policy.Limits.Peers},
		{"bytes", int64(used.Bytes), p.Policy.Limits.Bytes},
	} {
		if held.most > 0 {
			t.held, t.fullness = append(t.held, held), max(t.fullness, float64(held.used)/float64(held.most))
		}
	}
	return t
}

func (t *limitedTenant) collect(ch chan<- prometheus.Metric) {
	send := func(d *prometheus.Desc, kind prometheus.ValueType, value int64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, kind, float64(value), append([]string{t.policy.Rooms}, labels...)...)
	}
	sendLimit := func(name string, most int64) {
		send(descTenantLimit, prometheus.GaugeValue, most, name)
		send(descTenantRefused, prometheus.CounterValue, t.figures.Refused[name], name)
	}
	send(descTenantWrites, prometheus.CounterValue, t.figures.Writes)
	for _, held := range t.held {
		send(descTenantUsed, prometheus.GaugeValue, held.used, held.limit)
		sendLimit(held.limit, held.most)
	}
	if perS := t.policy.Policy.Limits.TotalWritesPerS; perS > 0 {
		sendLimit(limit.TotalWrites, perS)
	}
}
