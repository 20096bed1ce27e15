package charttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// The machines m0 to m2 are much larger than m3 and m4, so the scheduler would choose them. No pod runs.
func TestChart_spreads_pods_over_zones(t *testing.T) {
	tier.Long(t)
	need(t, "helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "ip")
	enterWorkspace(t)
	startControlPlane(t)
	run(t, `for m in m0 m1 m2; do `+resize("$m", "64", "256Gi")+`; done
		for m in m3 m4; do `+resize("$m", "1", "2Gi")+`; done
		kubectl create namespace conclave
		git -C repo -c safe.directory='*' archive "$(repo/.ci/commit-of 0.13.0)" deploy/helm | tar -x`)
	const (
		helm    = "helm install conclave repo/deploy/helm "
		zone    = " topology.kubernetes.io/zone="
		byRacks = `--set-json 'topologySpreadConstraints=[{"maxSkew": 1, "topologyKey": "rack",
			"whenUnsatisfiable": "DoNotSchedule", "labelSelector": {"matchLabels": {"app.kubernetes.io/name": "conclave"}}}]'`
	)
	// want has the zones of the pods, in alphabetical order; - is a machine without one.
	for _, test := range []struct{ name, zones, install, want string }{
		{"no zones", "-----", helm, "---"},
		{"three zones", "aaabc", helm, "abc"},
		{"two zones", "aaabb", helm, "aab"},
		{"the plain manifest", "aaabc", "kubectl apply -f repo/deploy/kubernetes/conclave.yaml", "abc"},
		{
			"the values of an earlier chart", "aaabc",
			"helm install conclave deploy/helm --set replicas=0; " + upgrade + "replicas=3", "abc",
		},
		{
			"the user's constraint, which excludes m4", "aaabc",
			"kubectl label node m0 m1 m2 m3 rack=r1; " + helm + byRacks, "aab",
		},
	} {
		for i, name := range test.zones {
			if name != '-' {
				run(t, fmt.Sprintf("kubectl label node m%d --overwrite"+zone+"%c", i, name))
			}
		}
		run(t, test.install)
		var got []byte
		for _, machine := range awaitMachines(t) {
			got = append(got, test.zones[machine[1]-'0'])
		}
		slices.Sort(got)
		if string(got) != test.want {
			t.Errorf("%s: got pods in the zones %s, want %s", test.name, got, test.want)
		}
		run(t, `helm uninstall conclave --ignore-not-found
			kubectl delete -f repo/deploy/kubernetes/conclave.yaml --ignore-not-found
			kubectl delete pod --all --force`)
	}
}

// resize returns the command that changes what a machine offers to pods.
func resize(machine, cpu, memory string) string {
	return fmt.Sprintf(`kubectl patch node %s --subresource status -p '{"status": {"allocatable": {"cpu": %q, "memory": %q}}}'`,
		machine, cpu, memory)
}

// awaitMachines waits until the scheduler has placed three pods, and returns their machines.
func awaitMachines(t *testing.T) (machines []string) {
	t.Helper()
	eventually(t, "three pods are scheduled", func() error {
		out, err := try(t, "kubectl get pod -o jsonpath='{.items[*].spec.nodeName}'")
		machines = strings.Fields(out)
		if err == nil && len(machines) != 3 {
			err = fmt.Errorf("only on %v", machines)
		}
		return err
	})
	return machines
}
