package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

func needPrometheus(t *testing.T, program string) {
	t.Helper()
	if _, err := exec.LookPath(program); err != nil {
		t.Skipf("this test needs %s, of Debian's package prometheus", program)
	}
}

func TestDeploy_the_alert_rules(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	needPrometheus(t, "promtool")
	for _, args := range []string{"test rules alerts_test.yaml", "check config --syntax-only prometheus.yaml"} {
		tool := exec.Command("promtool", strings.Fields(args)...)
		tool.Dir = "../../../deploy/prometheus"
		if out, err := tool.CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", args, err, out)
		}
	}
}

// The rules are those of deploy, without their delays.
func TestDeploy_an_alert_fires_while_all_nodes_are_down(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	needPrometheus(t, "prometheus")
	_, n := one(t, "--timeout", "200ms")
	admin, web, dir := freeAddr(t), freeAddr(t), t.TempDir()
	n.args = append(n.args, "--admin", admin)
	n.start()
	rules := readFile(t, "../../../deploy/prometheus/alerts.yaml")
	for name, text := range map[string]string{
		"alerts.yaml": regexp.MustCompile(`(?m)^ +for: .*\n`).ReplaceAllString(rules, ""),
		"config.yaml": fmt.Sprintf(`{global: {scrape_interval: 1s, evaluation_interval: 200ms}, rule_files: [alerts.yaml],
  scrape_configs: [{job_name: conclave, static_configs: [{targets: [%q], labels: {cluster: main}}]}]}`, admin),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	server := exec.Command("prometheus", "--config.file=config.yaml", "--storage.tsdb.path=data",
		"--web.listen-address="+web)
	server.Dir, server.Stderr = dir, &n.log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	defer server.Wait()
	defer server.Process.Kill()
	fire := func(want bool) func() bool {
		return func() bool {
			alerts := bodyOf("http://" + web + "/api/v1/alerts")
			return strings.Contains(alerts, "success") && strings.Contains(alerts, "ConclaveNoLeader") == want &&
				strings.Contains(alerts, "ConclaveNodeDown") == want
		}
	}
	eventually(t, "Prometheus sees a leader", func() bool {
		return strings.Contains(bodyOf("http://"+web+"/api/v1/query?query=conclave_raft_leader%3E0"), admin)
	})
	eventually(t, "no alert fires", fire(false))
	n.kill()
	eventually(t, "the alerts fire", fire(true))
	n.start()
	eventually(t, "the alerts are resolved", fire(false))
}

// Without them the keys of a login service cannot be fetched. The path is the first at which Go looks.
func TestDeploy_the_image_has_root_certificates(t *testing.T) {
	tier.OnlyGo(t)
	const roots = "/etc/ssl/certs/ca-certificates.crt"
	_, image, _ := strings.Cut(readFile(t, "../../../deploy/docker/Dockerfile"), "\nFROM scratch\n")
	if !strings.Contains(image, "COPY --from=build "+roots+" "+roots+"\n") {
		t.Errorf("the image lacks %s", roots)
	}
}
