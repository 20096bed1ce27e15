package charttest

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"conclave/internal/tier"
)

var update = flag.Bool("update", false, "write the plain manifest")

const template = "helm template conclave ../helm "

const manifestHeader = `# Three nodes in Kubernetes. They need an image and two secrets: see deploy/README.md.
#   kubectl apply -n conclave -f deploy/kubernetes/conclave.yaml
# "make manifest" generates this file from the Helm chart in deploy/helm.
`

func TestManifest_is_generated_from_the_chart(t *testing.T) {
	tier.Long(t)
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
	tier.Long(t)
	need(t, "helm")
	run(t, "helm lint --strict ../helm")
	for values, want := range map[string]string{
		"backups.url=gs://b/rooms": "url",
		"dataDirectory=backups":    "dataDirectory",
		"recover.pod=conclave-2":   "needs replicas=0",
		"replica=3":                "replica",
		"replicas=many":            "replicas",
		"replicas=1":               "bootstrapExpect exceeds replicas",
		"bootstrapExpect=1":        "could start several clusters",
		"httpRoute.enabled=true":   "parentRefs is missing",
		"ingress.enabled=true":     "ingress.host is missing",
		"backups.url=s3://bucket,backups.existingClaim=mine":   "one destination",
		"recover.pod=conclave-2,replicas=0 --is-upgrade":       "only for helm template",
		"backups.restore=/data/backups,dataDirectory=new":      "restore with replicas=1",
		"service.type=LoadBalancer,auth.enabled=false":         "needs auth.enabled",
		"tls.certManager.enabled=true,replicas=7":              "would have no certificate",
		"tls.certManager.enabled=true,tls.existingSecret=mine": "not both",
	} {
		if out, err := try(t, template+"--set "+values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: want an error with %q, got: %s", values, want, out)
		}
	}
}

// The stand-in for the kubelet runs neither of these probes.
func TestChart_notices_a_started_node_and_ends_a_hung_one_soon(t *testing.T) {
	tier.Long(t)
	need(t, "helm")
	type probe struct {
		Period   int `yaml:"periodSeconds"`
		Failures int `yaml:"failureThreshold"`
		Grace    int `yaml:"terminationGracePeriodSeconds"`
	}
	rendered := run(t, template+"-s templates/statefulset.yaml")
	for name, want := range map[string]probe{"startupProbe": {1, 900, 30}, "livenessProbe": {10, 6, 30}} {
		var got probe
		path, err := yaml.PathString("$.spec.template.spec.containers[0]." + name)
		if err == nil {
			err = path.Read(strings.NewReader(rendered), &got)
		}
		if err != nil || got != want {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, want)
		}
	}
}

func TestChart_notes_give_backends_the_names_of_the_pods(t *testing.T) {
	tier.Long(t)
	need(t, "helm")
	const notes = "helm install rooms ../helm -n live --dry-run=client --set fullnameOverride=r,service.port=443,"
	out := run(t, notes+"replicas=2,bootstrapExpect=2")
	for _, want := range []string{
		"https://r.live.svc:443", "https://r-0.r-peers.live.svc:7400,https://r-1.r-peers.live.svc:7400",
	} {
		if !strings.Contains(out, " "+want+"\n") {
			t.Errorf("want a line with %s, got: %s", want, out)
		}
	}
	if out := run(t, notes+"replicas=0"); strings.Contains(out, "Give HTTP backends") {
		t.Errorf("want no list without pods, got: %s", out)
	}
}

func TestChart_renders_its_options(t *testing.T) {
	tier.Long(t)
	need(t, "helm")
	for _, test := range []struct{ values, has, lacks string }{
		{"auth.existingSecret=mine,serviceMonitor.enabled=true", `{name: "mine", key: monitor.secret}`, "conclave-access"},
		{"tls.existingSecret=mine,serviceMonitor.enabled=true", `{name: "mine", key: ca.crt}`, "conclave-certs"},
		{"auth.enabled=false,serviceMonitor.enabled=true", "CONCLAVE_AUTH, value: none", "conclave-access"},
		{"tls.certManager.enabled=true,tls.certManager.issuerRef.name=ours", "name: ours", "selfSigned"},
		{"bootstrapExpect=1 --is-upgrade", `BOOTSTRAP_EXPECT, value: "1"`, "ServiceAccount\n"},
		{"enabled=true,fullnameOverride=rooms", "name: rooms-peers", "conclave-peers"},
		{"serviceAccount.create=true", `serviceAccountName: "conclave"`, "externalTrafficPolicy"},
		{"serviceAccount.name=mine", `serviceAccountName: "mine"`, "kind: ServiceAccount"},
		{"image.tag=v1,image.digest=sha256:" + strings.Repeat("a", 64), "conclave:v1@sha256:aaaa", "ServersTransport"},
		{"service.port=443", "port: 443, targetPort: 7400", "port: 7400, targetPort"},
		{"service.type=LoadBalancer", "externalTrafficPolicy: Local", "Policy: Cluster"},
		{"service.type=LoadBalancer,service.externalTrafficPolicy=Cluster", "Policy: Cluster", "Policy: Local"},
		{"backups.existingClaim=mine", "CONCLAVE_BACKUP_DIR, value: /backups}", "/data/backups"},
		{"extraEnv[0].name=CONCLAVE_BACKUP_DIR,extraEnv[0].value=/mine", "value: /mine", "/data/backups"},
		{"tls.certManager.enabled=true,tls.certManager.alsoTrustSecret=old", "peer-ca.crt,/certs/other-ca.crt", "-certs"},
		{"backups.url=s3://bucket,backups.existingSecret=mine", "optional: false", "/data/backups"},
		{"extraVolumeMounts[0].name=mine,extraVolumeMounts[0].mountPath=/tmp", "mountPath: /tmp", "conclave-tmp"},
		{"backups.keepWeekly=0", `KEEP_DAILY, value: "7"`, "KEEP_WEEKLY"},
		{"recover.pod=conclave-2,replicas=0", "claimName: data-conclave-2", "--yes"},
		{"httpRoute.enabled=true,httpRoute.parentRefs[0].name=envoy", `TLS_MIN, value: "1.2"`, "envFrom"},
		{"networkPolicy.clients=null", "[{port: 7500}]", "[{port: 7400}]"},
		{"service.type=NodePort", "[{port: 7400}]", "conclave-client"},
		{"podDisruptionBudget.enabled=false,stopWaitSeconds=3600", "GracePeriodSeconds: 3735", "maxUnavailable"},
		{"stopTimeoutSeconds=300", "GracePeriodSeconds: 1245", "value: 90s"},
		{"extraEnv[0].name=CONCLAVE_STOP_TIMEOUT,extraEnv[0].value=5m30s", "GracePeriodSeconds: 1275", "TIMEOUT, value: 90"},
		{"extraEnv[0].name=CONCLAVE_STOP_WAIT,extraEnv[0].value=1h", "GracePeriodSeconds: 3735", "STOP_WAIT, value"},
		{"extraEnv[0].name=CONCLAVE_DRAIN_DELAY,extraEnv[0].valueFrom.secretKeyRef.key=k", "Seconds: 1035", "DELAY, value"},
		{"extraEnv[0].name=CONCLAVE_DATA,extraEnv[0].value=/data/mine", "value: /data/mine", "CONCLAVE_DATA,"},
		{"extraEnv[0].name=CONCLAVE_HTTP,extraEnv[0].value=:7400", "CONCLAVE_HTTP_ADVERTISE,", "CONCLAVE_HTTP,"},
	} {
		out := run(t, template+"--set "+test.values)
		if !strings.Contains(out, test.has) || strings.Contains(out, test.lacks) {
			t.Errorf("%s: want %q and no %q, got: %s", test.values, test.has, test.lacks, out)
		}
	}
}
