package e2e

import (
	"encoding/json"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// The files in deploy set flags of serve by their variables. A misspelt one would be ignored.
func TestDeploy_sets_what_there_is(t *testing.T) {
	tier.OnlyGo(t)
	known := map[string]bool{}
	root, _ := newRoot()
	for name := range cli.FlagNames(root) {
		known[cli.Variable(name)] = true
	}
	found := 0
	err := filepath.WalkDir("../../../deploy", func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		for _, name := range regexp.MustCompile(`CONCLAVE_[A-Z_]+`).FindAllString(string(text), -1) {
			if found++; !known[name] {
				t.Errorf("%s: no command has a flag for %s", path, name)
			}
		}
		return err
	})
	if err != nil || found < 30 {
		t.Errorf("%d variables, %v", found, err)
	}
}

// query is a query of the alert rules or of the dashboard.
type query struct{ where, text string }

// deployedQueries returns the queries of the alert rules and of the dashboard.
func deployedQueries(t *testing.T) (all []query) {
	t.Helper()
	var rules struct {
		Groups []struct {
			Rules []struct{ Alert, Expr string }
		}
	}
	if err := yaml.Unmarshal([]byte(readFile(t, "../../../deploy/prometheus/alerts.yaml")), &rules); err != nil {
		t.Fatal(err)
	}
	for _, g := range rules.Groups {
		for _, r := range g.Rules {
			all = append(all, query{"the alert " + r.Alert, r.Expr})
		}
	}
	for _, p := range readDashboard(t).Panels {
		for _, target := range p.Targets {
			all = append(all, query{"the panel " + p.Title, target.Expr})
		}
	}
	return all
}

type dashboard struct {
	Templating struct {
		List []struct{ Name, Type string }
	}
	Panels []struct {
		ID          int
		Type, Title string
		Datasource  struct{ UID string }
		GridPos     struct{ X, Y, W, H int }
		Targets     []struct {
			Expr       string
			Instant    bool
			Datasource struct{ UID string }
		}
	}
}

func readDashboard(t *testing.T) (d dashboard) {
	t.Helper()
	if err := json.Unmarshal([]byte(readFile(t, "../../../deploy/grafana/conclave.json")), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// Grafana drops a panel whose id another one has, and draws panels that overlap over each other.
func TestDeploy_the_dashboard_is_well_formed(t *testing.T) {
	tier.OnlyGo(t)
	d := readDashboard(t)
	variables := ""
	for _, v := range d.Templating.List {
		variables += v.Type + " " + v.Name + "\n"
	}
	if variables != "datasource datasource\nquery job\nquery cluster\n" {
		t.Errorf("its variables are %s", variables)
	}
	ids, places := map[int]bool{}, map[[2]int]string{}
	for _, p := range d.Panels {
		if p.ID == 0 || ids[p.ID] || p.Title == "" {
			t.Errorf("the panel %q needs a title and an id of its own, not %d", p.Title, p.ID)
		}
		ids[p.ID] = true
		for x := p.GridPos.X; x < p.GridPos.X+p.GridPos.W; x++ {
			for y := p.GridPos.Y; y < p.GridPos.Y+p.GridPos.H; y++ {
				if other := places[[2]int{x, y}]; other != "" || x >= 24 {
					t.Errorf("the panel %q lies over %q, or outside", p.Title, other)
				}
				places[[2]int{x, y}] = p.Title
			}
		}
		if p.Type == "row" {
			continue
		}
		if len(p.Targets) == 0 || p.Datasource.UID != "${datasource}" {
			t.Errorf("the panel %q has no query, or a data source of its own", p.Title)
		}
		for _, target := range p.Targets {
			chosen := strings.Count(target.Expr, `{job="$job",cluster="$cluster"`)
			if target.Datasource.UID != "${datasource}" || chosen != len(metricName.FindAllString(target.Expr, -1)) {
				t.Errorf("the panel %q does not ask for the chosen cluster: %s", p.Title, target.Expr)
			}
		}
	}
}

// metricName finds the metrics of a node in a query.
var metricName = regexp.MustCompile(`\b(conclave|process|go)_\w+`)

// The metrics of a node that leads are compared with the page for operators, the alert rules and the dashboard.
func TestDeploy_the_names_of_metrics(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	dir := t.TempDir()
	secret, url, _ := webhookReceiver(t)
	keys, hook := filepath.Join(dir, "keys"), filepath.Join(dir, "results.yaml")
	saveFile(t, filepath.Join(dir, "secret"), secret)
	saveFile(t, keys, "keys: [{id: results, secret_file: secret}]")
	saveFile(t, hook, "url: "+url+"\nkey: results")
	c, n := one(t, "--keys", keys, "--backup-dir", t.TempDir())
	n.start()
	n.ready()
	if _, errs, code := c.conclave(c.urls(0), "webhook", "set", hook); code != 0 {
		t.Fatal(errs)
	}
	policy := filepath.Join(dir, "tenant.yaml")
	saveFile(t, policy, "{limits: {rooms: 40}, roles: {host: {all: true}}}")
	if _, errs, code := c.conclave(c.urls(0), "policy", "set", policy); code != 0 {
		t.Fatal(errs)
	}
	answer, err := http.Get(n.url() + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	metrics, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	page := readFile(t, "../../../docs/reference/metrics.md")
	served, ours := map[string]bool{}, 0
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (\w+) (\w+)`).FindAllStringSubmatch(string(metrics), -1) {
		name := m[1]
		if strings.HasPrefix(name, "conclave_") {
			if ours++; !strings.Contains(page, "`"+name+"`") {
				t.Errorf("docs/reference/metrics.md does not have %s", name)
			}
		}
		if m[2] == "histogram" {
			name += "_bucket"
		}
		served[name] = true
	}
	queries := deployedQueries(t)
	for _, q := range queries {
		names := metricName.FindAllString(q.text, -1)
		if len(names) == 0 && !strings.HasPrefix(q.text, "up{") { // Prometheus makes that one
			t.Errorf("%s asks for no metric: %s", q.where, q.text)
		}
		for _, name := range names {
			// This node has no certificate.
			if !served[name] && !strings.HasPrefix(name, "conclave_certificate_") {
				t.Errorf("%s uses %s, which a node does not serve", q.where, name)
			}
		}
	}
	if ours < 20 || len(queries) < 40 {
		t.Errorf("only %d metrics and %d queries", ours, len(queries))
	}
}
