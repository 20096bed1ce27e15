package charttest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

const (
	// The probes must work although the client port expects the PROXY protocol from the kubelet's address.
	install = `helm install conclave repo/deploy/helm --set drainDelaySeconds=1,minReadySeconds=0 \
		--set proxyProtocol={10.244.0.1/32},ingress.enabled=true,ingress.host=rooms.example.com \
		--set-json 'extraEnv=[{"name": "CONCLAVE_DISK_LIMIT", "value": "5m"}]'`
	upgrade = "helm upgrade conclave repo/deploy/helm --reuse-values --set "
	// This client connects from another address.
	asClient = "nsenter --net=/run/netns/client ./conclave --ca certs/ca.crt --server conclave.conclave.svc:7400 "
	// This is what the manual runs through kubectl port-forward.
	asOperator = `nsenter --net="/run/netns/$(kubectl get pod conclave-0 -o jsonpath='{.metadata.uid}')" \
		./conclave --ca certs/ca.crt --server localhost:7600 --operator-key operator.key `
	withToken = " --token-file app.token"
)

func TestChart_from_install_to_uninstall(t *testing.T) {
	tier.Long(t)
	need(t, "helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "ip")
	enterWorkspace(t)
	startControlPlane(t)
	k := startKubelet(t)
	createSecrets(t)
	applyOverRelease(t)
	reuseValuesOfRelease(t)

	t.Log("== install, at first without a keys file")
	run(t, `kubectl get secret conclave-access -o yaml > access.yaml
		kubectl patch secret conclave-access -p '{"data": {"keys.yaml": null}}'`)
	run(t, install)
	eventually(t, "a node refuses to start", prints(t, "grep -A9 keys.yaml conclave-0.log", "exit status 2"))
	run(t, "kubectl delete secret conclave-access; kubectl create -f access.yaml")
	awaitRollout(t, 3)
	eventually(t, "a client writes", prints(t, asClient+"room open kept --lasting"+withToken+"; "+
		asClient+"put kept answer 4242"+withToken, ""))
	eventually(t, "a client without a token is refused", prints(t, "! "+asClient+"get kept answer", "token"))

	k.watchMajority(func() {
		t.Log("== upgrade")
		run(t, upgrade+"image.tag=next")
		awaitRollout(t, 3)

		t.Log("== roll back an upgrade that fails in the second pod")
		breakSecondPod(t)
		eventually(t, "the budget allows no eviction",
			prints(t, "kubectl get pdb conclave -o jsonpath='{.status.currentHealthy} {.status.disruptionsAllowed}'", "2 0"))
		eviction := json.RawMessage(`{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "conclave-0"}}`)
		err := call(t.Context(), "POST", inNamespace+"/pods/conclave-0/eviction", eviction, nil)
		if err == nil || !strings.Contains(err.Error(), "disruption budget") {
			t.Fatalf("evicting a second pod: %v", err)
		}
		run(t, ": > conclave-2.log; helm rollback conclave")
		eventually(t, "the healthy pod waits", prints(t, "cat conclave-2.log", "the majority needs this node"))
		run(t, "kubectl delete pod conclave-1 --wait=false")
		awaitRollout(t, 3)

		t.Log("== delete two pods at once")
		run(t, "kubectl delete pod conclave-0 conclave-1 --timeout "+patience.String())
		awaitRollout(t, 3)

		t.Log("== scale")
		run(t, upgrade+"replicas=5")
		awaitRollout(t, 5)
		awaitVoters(t, 5)
		for _, name := range []string{"conclave-4", "conclave-3"} {
			eventually(t, name+" is removed", func() error {
				_, refusal := try(t, asOperator+"cluster remove "+name) // an earlier attempt may have succeeded
				if out, err := try(t, asOperator+"cluster status --json"); err != nil || strings.Contains(out, name) {
					return errors.Join(refusal, err, errors.New(out))
				}
				return nil
			})
		}
		run(t, upgrade+"replicas=3")
		awaitRollout(t, 3)
		awaitVoters(t, 3)
	})

	t.Log("== uninstall with a pod down, and install again over the volumes")
	breakSecondPod(t)
	uninstall(t)
	run(t, install)
	awaitRollout(t, 3)
	eventually(t, "the data is still there", prints(t, asClient+"get kept answer"+withToken, "4242"))
	t.Run("disasters", surviveDisasters)
	uninstall(t)
}

// enterWorkspace changes to a new directory with links to the repository and the binary, and with the directories that
// the manual's steps meet at the top of a clone.
func enterWorkspace(t *testing.T) {
	if os.Getenv(isolated) == "" {
		cannotRun(t, "network namespaces need root")
	}
	repo, _ := filepath.Abs("../..")
	binary := cmp.Or(os.Getenv("CONCLAVE"), filepath.Join(repo, "bin/conclave"))
	t.Chdir(t.TempDir())
	run(t, fmt.Sprintf("ln -s %q repo; test -x %q; ln -s %[2]q conclave", repo, binary))
	run(t, "for name in $(git -C repo ls-tree -d --name-only HEAD); do mkdir $name; done")
}

// runManual runs the commands with which the manual creates the namespace and the secrets.
func runManual(t *testing.T) {
	page := read(t, "repo/deploy/README.md")
	script := `PATH=$PWD:$PATH; echo 'roles: {guest: {join: true}}' > policy.yaml` + "\n"
	for _, heading := range []string{"Keys and policy", "Kubernetes"} {
		script += regexp.MustCompile("(?s)\n## " + heading + "\n.*?```sh\n(.*?)```").FindStringSubmatch(page)[1]
	}
	run(t, script)
}

// createSecrets runs the commands of the manual, and prepares a client.
func createSecrets(t *testing.T) {
	runManual(t)
	run(t, `./conclave token new --keys conclave-access/keys.yaml --key app --user app --role server --room '*' > app.token
		ip netns add client
		ip link add client type veth peer name eth0 netns client
		ip link set client master pods up
		ip -n client address add 10.244.0.254/24 dev eth0
		ip -n client link set eth0 up`)
	out, _ := try(t, `helm template conclave repo/deploy/helm --set podSecurityContext.runAsNonRoot=false |
		kubectl apply --dry-run=server -f -`)
	if !violatesPodSecurity(out) {
		t.Fatalf("a violation of pod security goes unnoticed: %s", out)
	}
}

// applyOverRelease checks that neither the plain manifest nor the chart changes an immutable field of release 0.3.0.
func applyOverRelease(t *testing.T) {
	run(t, `kubectl create namespace old
		git -C repo -c safe.directory='*' show "$(repo/.ci/commit-of 0.3.0)":deploy/kubernetes/conclave.yaml > old.yaml
		sed 's/replicas: 3/replicas: 0/' old.yaml | kubectl apply -n old -f -`)
	out := run(t, "sed 's/replicas: 3/replicas: 0/' repo/deploy/kubernetes/conclave.yaml | kubectl apply -n old -f -")
	if strings.Contains(out, "created") {
		t.Errorf("an object has a new name: %s", out)
	}
	if strings.Contains(run(t, "kubectl get statefulset conclave -n old -o yaml"), "preStop") {
		t.Error("the old preStop hook is still there")
	}
	run(t, "helm install conclave repo/deploy/helm -n old --take-ownership --force-conflicts --set replicas=0")
}

// reuseValuesOfRelease upgrades the chart of 0.5.0, whose values lack all that was added since.
func reuseValuesOfRelease(t *testing.T) {
	out := run(t, `mkdir released
		git -C repo -c safe.directory='*' archive "$(repo/.ci/commit-of 0.5.0)" deploy/helm | tar -xC released
		helm install conclave released/deploy/helm -n reused --create-namespace --set replicas=0
		helm upgrade conclave repo/deploy/helm -n reused --reuse-values
		helm upgrade conclave repo/deploy/helm -n reused --reuse-values --set backups.url=s3://my-bucket
		helm get manifest conclave -n reused`)
	if !strings.Contains(out, "/data/node}") || !strings.Contains(out, "conclave-backups") ||
		strings.Contains(out, "KEEP_DAILY") {
		t.Errorf("want the old directory and retention with the bucket's secret, got: %s", out)
	}
}

// awaitRollout waits until there are n pods, and all of them are ready and up to date.
func awaitRollout(t *testing.T, n int) {
	t.Helper()
	eventually(t, fmt.Sprint(n, " pods are ready"), func() error {
		var set struct {
			Metadata struct{ Generation int }
			Status   struct{ ObservedGeneration, Replicas, ReadyReplicas, UpdatedReplicas int }
		}
		err := call(t.Context(), "GET", "/apis/apps/v1/namespaces/conclave/statefulsets/conclave", nil, &set)
		if s := set.Status; err == nil && (s.ObservedGeneration != set.Metadata.Generation ||
			s.Replicas != n || s.ReadyReplicas != n || s.UpdatedReplicas != n) {
			err = fmt.Errorf("%+v", set)
		}
		return err
	})
}

func awaitVoters(t *testing.T, n int) {
	t.Helper()
	eventually(t, fmt.Sprint(n, " nodes vote"), func() error {
		out, err := try(t, asOperator+"cluster status --json")
		if err == nil && strings.Count(out, `"voter":true`) != n {
			err = errors.New(out)
		}
		return err
	})
}

// breakSecondPod starts an upgrade that succeeds in conclave-2, and then leaves conclave-1 down.
func breakSecondPod(t *testing.T) {
	t.Helper()
	run(t, upgrade+"image.tag=fails-on-conclave-1")
	eventually(t, "conclave-1 is down", func() error {
		var p pod
		err := call(t.Context(), "GET", inNamespace+"/pods/conclave-1", nil, &p)
		if err == nil && !strings.Contains(p.Spec.Containers[0].Image, "fails") {
			err = errors.New("it has the old image")
		}
		return err
	})
}

// uninstall fails if a pod waits for the others, because stopWaitSeconds is much longer than patience.
func uninstall(t *testing.T) {
	t.Helper()
	run(t, "helm uninstall conclave")
	eventually(t, "all pods are gone", func() error {
		var pods struct{ Items []pod }
		err := call(t.Context(), "GET", inNamespace+"/pods", nil, &pods)
		if err == nil && len(pods.Items) > 0 {
			err = fmt.Errorf("%d are left", len(pods.Items))
		}
		return err
	})
}
