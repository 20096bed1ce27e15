package charttest

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "write the plain manifest")

const template = "helm template conclave ../helm "

const manifestHeader = `# Three nodes in Kubernetes. They need an image and two secrets: see deploy/README.md.
#   kubectl apply -n conclave -f deploy/kubernetes/conclave.yaml
# "make manifest" generates this file from the Helm chart in deploy/helm.
`

func TestManifest_is_generated_from_the_chart(t *testing.T) {
	need(t, "helm")
	const path = "../kubernetes/conclave.yaml"
	want := manifestHeader + run(t, template) + "\n"
	if *update {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if read(t, path) != want {
		t.Error("deploy/kubernetes/conclave.yaml is stale: run make manifest")
	}
}

func TestChart_refuses_values_that_cannot_work(t *testing.T) {
	need(t, "helm")
	run(t, "helm lint --strict ../helm")
	for values, want := range map[string]string{
		"replica=3":            "replica",
		"replicas=many":        "replicas",
		"replicas=1":           "bootstrapExpect exceeds replicas",
		"ingress.enabled=true": "ingress.host is missing",
		"service.type=LoadBalancer,auth.enabled=false":         "needs auth.enabled",
		"tls.certManager.enabled=true,replicas=7":              "would have no certificate",
		"tls.certManager.enabled=true,tls.existingSecret=mine": "not both",
	} {
		if out, err := try(t, template+"--set "+values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: want an error with %q, got: %s", values, want, out)
		}
	}
}

func TestChart_renders_its_options(t *testing.T) {
	need(t, "helm")
	for _, test := range []struct{ values, has, lacks string }{
		{"auth.existingSecret=mine,serviceMonitor.enabled=true", `{name: "mine", key: monitor.secret}`, "conclave-access"},
		{"tls.existingSecret=mine,serviceMonitor.enabled=true", `{name: "mine", key: ca.crt}`, "conclave-certs"},
		{"auth.enabled=false,serviceMonitor.enabled=true", "CONCLAVE_AUTH, value: none", "conclave-access"},
		{"tls.certManager.enabled=true,tls.certManager.issuerRef.name=ours", "name: ours", "selfSigned"},
		{"networkPolicy.clients=null", "[{port: 7500}]", "[{port: 7400}]"},
		{"service.type=NodePort", "[{port: 7400}]", "conclave-client"},
		{"podDisruptionBudget.enabled=false,stopWaitSeconds=3600", "GracePeriodSeconds: 3660", "maxUnavailable"},
	} {
		out := run(t, template+"--set "+test.values)
		if !strings.Contains(out, test.has) || strings.Contains(out, test.lacks) {
			t.Errorf("%s: want %q and no %q, got: %s", test.values, test.has, test.lacks, out)
		}
	}
}
