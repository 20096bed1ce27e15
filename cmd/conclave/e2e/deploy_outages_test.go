package e2e

import (
	"encoding/json"
	"fmt"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// scrape has the values that Prometheus gets from a cluster at one moment, by series.
type scrape map[string]float64

// course gives the scrape of each minute.
type course func(minute int) scrape

// tiles are the values of the dashboard's tiles. Each turns red at 0.
type tiles struct{ leader, spareVoters, serving float64 }

// observed has the scrapes of three real nodes in several states.
type observed struct {
	healthy, oneDead, twoDead, allDead scrape
	rollingRestart                     []scrape
}

// outage is a state that begins after ten healthy minutes, and how it must look twenty minutes later.
type outage struct {
	name   string
	course course
	alerts string // all that fire, without the prefix Conclave
	tiles  tiles
}

func outages(t *testing.T, o observed) []outage {
	green := tiles{1, 1, 3}
	stays := func(s scrape) course { return func(int) scrape { return s } }
	// rises changes the series that begin with a prefix, which the real nodes must have.
	rises := func(prefix string, from, perMinute float64) course {
		o.healthy.value(t, prefix)
		return func(minute int) scrape { return o.healthy.with(prefix, from+perMinute*float64(minute)) }
	}
	is := func(prefix string, value float64) course { return rises(prefix, value, 0) }
	rooms, bytes := o.healthy.value(t, "conclave_rooms_limit{"), o.healthy.value(t, "conclave_state_bytes_limit{")
	return []outage{
		{"a dead node", stays(o.oneDead), "NodeDown MemberUnhealthy NoFailureTolerated", tiles{1, 0, 2}},
		{"a lost majority", stays(o.twoDead), "NodeDown NoLeader NotReady", tiles{}},
		{"all nodes are dead", stays(o.allDead), "NodeDown NoLeader", tiles{}},
		{"a crash loop", rises(`process_start_time_seconds{instance="n1"`, 0, 60), "NodeRestarts", green},
		{"a full disk", is(`conclave_disk_free_bytes{instance="n1"`, 1e6), "DiskFull", green},
		{"the limit rooms", is("conclave_rooms{", rooms), "RoomsNearLimit", green},
		{"the limit bytes", is("conclave_state_bytes{", bytes), "NearLimit", green},
		{"the limit peers", is("conclave_peers{", o.healthy.value(t, "conclave_peers_limit{")), "PeersNearLimit", green},
		{"the limit lasting_rooms", is("conclave_lasting_rooms{", rooms/2), "LastingRoomsNearShare", green},
		{"the limit lasting_bytes", is("conclave_lasting_bytes{", bytes/2), "LastingRoomsNearShare", green},
		{"a caller's quota", is("conclave_caller_share_ratio{", 1), "CallerNearShare", green},
		{"the limit of connections", rises("conclave_connections_refused_total{", 0, 9), "ConnectionsAtLimit", green},
		{"an overload", rises(`conclave_connections_dropped_total{instance="n1"`, 0, 900), "Overloaded", green},
		{"a full outbox", rises("conclave_webhook_dropped_total{", 0, 1), "WebhookDrops", green},
		{"a stuck webhook", rises("conclave_webhook_waiting_seconds{", 0, 60), "WebhookWaits", green},
	}
}

func TestDeploy_alerts_and_tiles_show_each_outage(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	needPrometheus(t, "promtool")
	o := observeCluster(t)
	day := func(minute int) scrape { // with a rolling upgrade at noon
		if minute < 12*60 {
			return o.rollingRestart[0]
		}
		return o.rollingRestart[min(minute-12*60, len(o.rollingRestart)-1)]
	}
	tests := []any{promTest(t, outage{name: "a healthy day", course: day, tiles: tiles{1, 1, 3}}, 24*60)}
	for _, x := range outages(t, o) {
		bad := x.course
		x.course = func(minute int) scrape {
			if minute < 10 {
				return o.healthy
			}
			return bad(minute - 10)
		}
		tests = append(tests, promTest(t, x, 30))
	}
	rules, _ := filepath.Abs("../../../deploy/prometheus/alerts.yaml")
	text, _ := json.Marshal(map[string]any{"rule_files": []string{rules}, "tests": tests}) // JSON is YAML
	file := filepath.Join(t.TempDir(), "outages.yaml")
	saveFile(t, file, string(text))
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// observeCluster scrapes three nodes with a webhook during a rolling restart, and while they die one after the other.
func observeCluster(t *testing.T) (o observed) {
	dir := t.TempDir()
	secret, url, _ := webhookReceiver(t)
	keys, hook := filepath.Join(dir, "keys"), filepath.Join(dir, "results.yaml")
	saveFile(t, filepath.Join(dir, "secret"), secret)
	saveFile(t, keys, "keys: [{id: results, secret_file: secret}]")
	saveFile(t, hook, "url: "+url+"\nkey: results")
	c := startCluster(t, 3, "--keys", keys)
	if _, errs, code := c.conclave(c.urls(0), "webhook", "set", hook); code != 0 {
		t.Fatal(errs)
	}
	settled := func(serving, healthy float64) (s scrape) {
		eventually(t, fmt.Sprint(serving, " nodes serve"), func() bool {
			s = scrapeCluster(t, c)
			return s.sum("conclave_ready{") == serving && s.sum("conclave_raft_has_leader{") == serving &&
				s.sum("conclave_member_healthy{") == healthy && s.sum("conclave_failure_tolerance{") == max(0, healthy-2)
		})
		return s
	}
	o.rollingRestart = []scrape{settled(3, 3)}
	for _, n := range c.nodes {
		n.stop()
		o.rollingRestart = append(o.rollingRestart, scrapeCluster(t, c))
		n.start()
		o.rollingRestart = append(o.rollingRestart, settled(3, 3))
	}
	o.healthy = settled(3, 3)
	c.nodes[0].kill()
	o.oneDead = settled(2, 2)
	c.nodes[1].kill()
	o.twoDead = settled(0, 0)
	c.nodes[2].kill()
	o.allDead = settled(0, 0)
	return o
}

var sampleLine = regexp.MustCompile(`(?m)^(\w+)(?:\{(.*)\})? (\S+)$`)

// scrapeCluster keeps the metrics that the alerts or the tiles use, and adds the labels and `up`, as Prometheus does.
func scrapeCluster(t *testing.T, c *testCluster) scrape {
	used := readFile(t, "../../../deploy/prometheus/alerts.yaml") + strings.Join(tileQueries(t), " ")
	s := scrape{}
	for _, n := range c.nodes {
		metrics, up := bodyOf(n.url()+"/metrics"), "up 1\n"
		if metrics == "" {
			up = "up 0\n"
		}
		for _, m := range sampleLine.FindAllStringSubmatch(up+metrics, -1) {
			if strings.Contains(used, m[1]) {
				series := fmt.Sprintf(`%s{instance=%q,job="conclave",cluster="main",%s}`, m[1], n.id, m[2])
				s[series], _ = strconv.ParseFloat(m[3], 64)
			}
		}
	}
	// These two describe the machine that runs the test.
	return s.with("conclave_timer_delay_seconds{", 0.001).with("conclave_disk_free_bytes{", 1e11)
}

// with returns a copy in which all series that begin with a prefix have another value.
func (s scrape) with(prefix string, value float64) scrape {
	changed := maps.Clone(s)
	for series := range s {
		if strings.HasPrefix(series, prefix) {
			changed[series] = value
		}
	}
	return changed
}

func (s scrape) sum(prefix string) (sum float64) {
	for series, value := range s {
		if strings.HasPrefix(series, prefix) {
			sum += value
		}
	}
	return sum
}

// value returns the value of any series that begins with a prefix.
func (s scrape) value(t *testing.T, prefix string) float64 {
	for series, value := range s {
		if strings.HasPrefix(series, prefix) {
			return value
		}
	}
	t.Fatalf("the nodes have no series %s…}", prefix)
	return 0
}

// tileQueries returns the queries of the dashboard's tiles, for the test's cluster.
func tileQueries(t *testing.T) (queries []string) {
	for _, p := range readDashboard(t).Panels {
		if p.Type != "stat" {
			continue
		}
		if !p.Targets[0].Instant {
			t.Fatalf("the tile %q queries a range, so it would show an old value after an outage has begun", p.Title)
		}
		queries = append(queries, strings.NewReplacer("$job", "conclave", "$cluster", "main").Replace(p.Targets[0].Expr))
	}
	if len(queries) != 3 {
		t.Fatalf("the table of outages has 3 tiles, and the dashboard %d", len(queries))
	}
	return queries
}

// promTest returns a test for promtool. It expects the alerts that have fired at any time, and the tiles at the end.
func promTest(t *testing.T, x outage, minutes int) map[string]any {
	var checks []any
	expect := func(query string, samples ...any) {
		end := fmt.Sprint(minutes, "m")
		checks = append(checks, map[string]any{"expr": query, "eval_time": end, "exp_samples": samples})
	}
	var firing []any
	for name := range strings.FieldsSeq(x.alerts) {
		firing = append(firing, map[string]any{"labels": `{alertname="Conclave` + name + `"}`, "value": 1})
	}
	expect(`max by (alertname) (max_over_time(ALERTS{alertstate="firing"}[1d]))`, firing...)
	values := []float64{x.tiles.leader, x.tiles.spareVoters, x.tiles.serving}
	for i, query := range tileQueries(t) {
		expect(query, map[string]any{"labels": "{}", "value": values[i]})
	}
	return map[string]any{
		"name": x.name, "interval": "1m", "input_series": inputSeries(x.course, minutes), "promql_expr_test": checks,
	}
}

// inputSeries writes a course in promtool's notation. Prometheus marks a series as stale when a scrape lacks it.
func inputSeries(c course, minutes int) (input []any) {
	values := map[string][]string{}
	var before scrape
	for minute := range minutes + 1 {
		now := c(minute)
		for series, value := range now {
			if values[series] == nil {
				values[series] = slices.Repeat([]string{"_"}, minutes+1)
			}
			values[series][minute] = strconv.FormatFloat(value, 'f', -1, 64)
		}
		for series := range before {
			if _, stays := now[series]; !stays {
				values[series][minute] = "stale"
			}
		}
		before = now
	}
	for series, list := range values {
		input = append(input, map[string]string{"series": series, "values": strings.Join(list, " ")})
	}
	return input
}
