package charttest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// The custom resources that Traefik watches, as kind:plural. Their definitions here accept any content.
var customKinds = map[string]string{
	"traefik.io/v1alpha1": `IngressRoute:ingressroutes IngressRouteTCP:ingressroutetcps IngressRouteUDP:ingressrouteudps
		Middleware:middlewares MiddlewareTCP:middlewaretcps ServersTransport:serverstransports TLSOption:tlsoptions
		ServersTransportTCP:serverstransporttcps TLSStore:tlsstores TraefikService:traefikservices`,
	"gateway.networking.k8s.io/v1": `GatewayClass:gatewayclasses Gateway:gateways HTTPRoute:httproutes
		GRPCRoute:grpcroutes TLSRoute:tlsroutes BackendTLSPolicy:backendtlspolicies ReferenceGrant:referencegrants`,
	"monitoring.coreos.com/v1": "ServiceMonitor:servicemonitors",
}

const gatewayAndEndpoints = `
{"apiVersion": "networking.k8s.io/v1", "kind": "IngressClass", "metadata": {"name": "traefik"},
  "spec": {"controller": "traefik.io/ingress-controller"}}
{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "GatewayClass", "metadata": {"name": "traefik"},
  "spec": {"controllerName": "traefik.io/gateway-controller"}}
{"apiVersion": "gateway.networking.k8s.io/v1", "kind": "Gateway", "metadata": {"name": "public"},
  "spec": {"gatewayClassName": "traefik", "listeners": [
    {"name": "web", "protocol": "HTTP", "port": 8000, "allowedRoutes": {"namespaces": {"from": "Same"}}}]}}
{"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "addressType": "IPv4",
  "metadata": {"name": "by-hand", "labels": {"kubernetes.io/service-name": "conclave"}},
  "ports": [{"name": "https", "port": 7400}], "endpoints": [{"addresses": ["10.245.0.2"], "conditions": {"ready": true}}]}
`

// One node runs with the secrets of the manual, in place of the chart's pods. Traefik reads the chart's objects from
// the API server. Prometheus gets the configuration that its operator makes of the ServiceMonitor.
func TestChart_works_with_Traefik_and_Prometheus(t *testing.T) {
	tier.Long(t)
	home, _ := os.UserHomeDir()
	t.Setenv("PATH", os.Getenv("PATH")+":"+filepath.Join(home, ".cache/conclave/traefik/bin"))
	need(t, "helm", "kubectl", "etcd", "kube-apiserver", "ip", "traefik", "prometheus", "curl")
	if os.Getenv(isolated) == "" {
		cannotRun(t, "network namespaces need root")
	}
	repo, _ := filepath.Abs("../..")
	binary := cmp.Or(os.Getenv("CONCLAVE"), filepath.Join(repo, "bin/conclave"))
	t.Chdir(t.TempDir())
	run(t, fmt.Sprintf("ln -s %q repo; test -x %q; ln -s %[2]q conclave", repo, binary))
	startAPIServer(t)
	defineCustomKinds(t)
	runManual(t)
	run(t, `ip address replace 10.245.0.2/32 dev lo
		kubectl create configmap conclave-ca --from-file certs/ca.crt
		helm install conclave repo/deploy/helm --set replicas=0,serviceMonitor.enabled=true,service.port=443 \
			--set ingress.enabled=true,ingress.host=ingress.example.com,ingress.className=traefik \
			--set 'httpRoute.enabled=true,httpRoute.hostnames={route.example.com}' \
			--set-json 'httpRoute.parentRefs=[{"group": "gateway.networking.k8s.io", "kind": "Gateway", "name": "public"}]'
		echo '`+gatewayAndEndpoints+`' | kubectl create -f -
		./conclave token new --keys conclave-access/keys.yaml --key app --user app --role server --room '*' > app.token`)
	background(t, `./conclave serve --id conclave-0 --data data --bootstrap-expect 1 --cert certs/conclave-0.pem
		--http 10.245.0.2:7400 --admin 10.245.0.2:7600 --auth jwt --keys conclave-access/keys.yaml
		--policy conclave-access/policy.yaml --monitor-secret-file conclave-access/monitor.secret`)
	background(t, `traefik --global.checkNewVersion=false --entryPoints.web.address=:8000 --log.level=INFO
		--entryPoints.websecure.address=:8443 --entryPoints.websecure.http.tls=true
		--providers.kubernetesIngress --providers.kubernetesCRD --providers.kubernetesGateway`)
	writePrometheusConfig(t)
	background(t, "prometheus --config.file=prometheus.json --storage.tsdb.path=tsdb --web.listen-address=127.0.0.1:9090")

	for _, through := range []string{"https://ingress.example.com:8443", "http://route.example.com:8000"} {
		curl := fmt.Sprintf(`curl -sSk --fail-with-body --noproxy '*' --resolve %s:127.0.0.1 `+
			`-H "Authorization: Bearer $(cat app.token)" %s/v1/rooms/a%%2Fb`, strings.Split(through, "//")[1], through)
		eventually(t, "a client writes through "+through, prints(t, curl+` -X PUT --json '{}'`, `"a/b"`))
	}
	eventually(t, "Prometheus has scraped the node",
		prints(t, "curl -sSg --noproxy '*' 'http://127.0.0.1:9090/api/v1/query?query=conclave_ready==1'", `"conclave_ready"`))
}

func defineCustomKinds(t *testing.T) {
	for api, kinds := range customKinds {
		group, version, _ := strings.Cut(api, "/")
		for pair := range strings.FieldsSeq(kinds) {
			kind, plural, _ := strings.Cut(pair, ":")
			scope, versions := "Namespaced", []string{version}
			switch kind {
			case "GatewayClass":
				scope = "Cluster"
			case "ReferenceGrant":
				versions = append(versions, "v1beta1")
			}
			for i, name := range versions {
				versions[i] = fmt.Sprintf(`{"name": %q, "served": true, "storage": %t, "subresources": {"status": {}},
					"schema": {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": true}}}`,
					name, i == 0)
			}
			definition := fmt.Sprintf(`{"metadata": {"name": "%s.%s",
				"annotations": {"api-approved.kubernetes.io": "unapproved, for a test"}},
				"spec": {"group": %[2]q, "scope": %q, "names": {"kind": %q, "plural": %[1]q}, "versions": [%[5]s]}}`,
				plural, group, scope, kind, strings.Join(versions, ","))
			const path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
			if err := call(t.Context(), "POST", path, json.RawMessage(definition), nil); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// writePrometheusConfig copies the values of secrets into the configuration unchanged, as the operator does.
func writePrometheusConfig(t *testing.T) {
	field := func(path string) string {
		return run(t, "kubectl get servicemonitor conclave -o jsonpath='{.spec.endpoints[0]."+path+"}'")
	}
	secret := func(path string) string {
		var s struct{ Data map[string][]byte }
		if err := call(t.Context(), "GET", inNamespace+"/secrets/"+field(path+".name"), nil, &s); err != nil {
			t.Fatal(err)
		}
		return string(s.Data[field(path+".key")])
	}
	config := fmt.Sprintf(`{"scrape_configs": [{"job_name": "conclave", "scrape_interval": "1s", "scheme": %q,
		"authorization": {"credentials": %q}, "tls_config": {"ca_file": "scraped.crt", "server_name": %q},
		"static_configs": [{"targets": ["10.245.0.2:7600"]}]}]}`,
		field("scheme"), secret("authorization.credentials"), field("tlsConfig.serverName"))
	for name, text := range map[string]string{
		"prometheus.json": strings.ReplaceAll(config, "\t", ""), "scraped.crt": secret("tlsConfig.ca.secret"),
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}
