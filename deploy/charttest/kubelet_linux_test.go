package charttest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const inNamespace = "/api/v1/namespaces/conclave"

// kubelet stands in for the kubelets of all machines, and for DNS. It runs the real binary for each pod of the
// namespace "conclave", in a network namespace with a new address on a shared bridge.
type kubelet struct {
	t    *testing.T
	logs map[string]*os.File // by pod name

	mu      sync.Mutex      // guards what follows
	running map[string]bool // the pods that have a process
	fewest  int             // the lowest number of processes since watchMajority
}

func startKubelet(t *testing.T) *kubelet {
	run(t, `mount -t tmpfs run /run
		touch hosts && mount --bind hosts /etc/hosts
		ip link add pods address 02:00:00:00:00:01 type bridge
		ip address add 10.244.0.1/24 dev pods
		ip link set pods up`)
	t.Cleanup(func() { // for the next test's kubelet
		const script = `umount /etc/hosts; umount -l /run
			for link in $(ip -o link show master pods | cut -d' ' -f2 | cut -d@ -f1); do ip link delete $link || true; done
			ip link delete pods`
		if out, err := exec.CommandContext(context.Background(), "sh", "-ec", script).CombinedOutput(); err != nil {
			t.Errorf("%s: %v\n%s", script, err, out)
		}
	})
	k := &kubelet{t: t, logs: map[string]*os.File{}, running: map[string]bool{}}
	for i := range 5 {
		name := fmt.Sprint("conclave-", i)
		k.logs[name] = openLog(t, name)
	}
	k.logs["conclave-recover"] = openLog(t, "conclave-recover")
	var workers sync.WaitGroup
	t.Cleanup(workers.Wait)
	workers.Go(func() {
		terminate := map[string]context.CancelFunc{} // by pod UID
		for ctx := t.Context(); ctx.Err() == nil; pause(ctx, 500*time.Millisecond) {
			var pods struct{ Items []pod }
			if call(ctx, "GET", inNamespace+"/pods", nil, &pods) != nil || publishNames(ctx) != nil {
				continue // the API server is busy
			}
			for _, p := range pods.Items {
				if p.Spec.NodeName == "" {
					continue
				}
				if terminate[p.Metadata.UID] == nil {
					wanted, cancel := context.WithCancel(ctx)
					terminate[p.Metadata.UID] = cancel
					p.ip = fmt.Sprint("10.244.0.", len(terminate)+1)
					workers.Go(func() { k.runPod(wanted, &p) })
				}
				if p.Metadata.DeletionTimestamp != "" {
					terminate[p.Metadata.UID]()
				}
			}
		}
	})
	return k
}

// publishNames writes the DNS records of the services' endpoints into the hosts file.
func publishNames(ctx context.Context) error {
	var list struct {
		Items []struct {
			Metadata  struct{ Labels map[string]string }
			Endpoints []struct {
				Addresses  []string
				Hostname   string
				Conditions struct{ Ready bool }
			}
		}
	}
	if err := call(ctx, "GET", "/apis/discovery.k8s.io/v1/namespaces/conclave/endpointslices", nil, &list); err != nil {
		return err
	}
	lines := []string{"127.0.0.1 localhost\n"}
	for _, slice := range list.Items {
		service := slice.Metadata.Labels["kubernetes.io/service-name"] + ".conclave.svc"
		for _, e := range slice.Endpoints {
			if e.Conditions.Ready {
				lines = append(lines, fmt.Sprintln(e.Addresses[0], service, e.Hostname+"."+service))
			}
		}
	}
	slices.Sort(lines)
	text := strings.Join(lines, "")
	if old, err := os.ReadFile("hosts"); err != nil || string(old) == text {
		return err
	}
	return os.WriteFile("hosts", []byte(text), 0o644)
}

// syncSecrets writes changed secrets into the running pods, which a real kubelet does about once a minute.
func (k *kubelet) syncSecrets() {
	var pods struct{ Items []pod }
	if err := call(k.t.Context(), "GET", inNamespace+"/pods", nil, &pods); err != nil {
		k.t.Fatal(err)
	}
	for _, p := range pods.Items {
		if _, err := p.prepare(k.t.Context()); err != nil {
			k.t.Fatal(err)
		}
	}
}

func (k *kubelet) setRunning(name string, running bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.running[name] = true; !running {
		delete(k.running, name)
	}
	k.fewest = min(k.fewest, len(k.running))
}

// watchMajority runs steps, and fails the test if fewer than two nodes were running at any moment.
func (k *kubelet) watchMajority(steps func()) {
	k.t.Helper()
	k.mu.Lock()
	k.fewest = len(k.running)
	k.mu.Unlock()
	steps()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.fewest < 2 {
		k.t.Fatalf("the majority was lost: only %d nodes were running", k.fewest)
	}
}
