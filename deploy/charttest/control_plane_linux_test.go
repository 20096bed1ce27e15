package charttest

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	apiServer = "https://127.0.0.1:26443"
	apiToken  = "admin-token"
)

// startAPIServer starts etcd and the API server in the current directory.
func startAPIServer(t *testing.T) {
	dir, _ := os.Getwd()
	t.Setenv("KUBECONFIG", filepath.Join(dir, "kubeconfig"))
	t.Setenv("HOME", dir)
	run(t, `ip link set lo up
		openssl genrsa -out sa.key 2048
		echo '`+apiToken+`,admin,1,"system:masters"' > tokens.csv
		kubectl config set-cluster test --server `+apiServer+` --certificate-authority api/apiserver.crt
		kubectl config set-credentials admin --token `+apiToken+`
		kubectl config set-context test --cluster test --user admin --namespace conclave
		kubectl config use-context test`)
	background(t, `etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:26379
		--advertise-client-urls http://127.0.0.1:26379 --listen-peer-urls http://127.0.0.1:26380`)
	background(t, `kube-apiserver --etcd-servers http://127.0.0.1:26379 --bind-address 127.0.0.1 --secure-port 26443
		--advertise-address 127.0.0.1 --endpoint-reconciler-type none --cert-dir api --token-auth-file tokens.csv
		--service-account-key-file sa.key --service-account-signing-key-file sa.key --service-account-issuer `+apiServer+`
		--service-cluster-ip-range 10.96.0.0/24 --disable-admission-plugins TaintNodesByCondition
		--enable-priority-and-fairness=false`)
	eventually(t, "the API server is ready", func() error { return call(t.Context(), "GET", "/readyz", nil, nil) })
}

// startControlPlane also starts the controller manager and the scheduler, and creates five machines and five volumes.
func startControlPlane(t *testing.T) {
	startAPIServer(t)
	background(t, `kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false --controllers
		statefulset,endpointslice,persistentvolume-binder,garbagecollector,serviceaccount,disruption`)
	background(t, `kube-scheduler --kubeconfig kubeconfig --secure-port 0 --leader-elect=false`)
	for i := range 5 {
		for path, object := range map[string]string{
			"nodes": `{"metadata": {"name": "m%d", "labels": {"kubernetes.io/hostname": "m%[1]d"}}, "status": {
				"capacity": {"cpu": "4", "memory": "8Gi", "pods": "10"}, "conditions": [{"type": "Ready", "status": "True"}]}}`,
			"persistentvolumes": `{"metadata": {"name": "v%d"}, "spec": {"capacity": {"storage": "20Gi"},
				"accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused/v%[1]d"}}}`,
		} {
			if err := call(t.Context(), "POST", "/api/v1/"+path, json.RawMessage(fmt.Sprintf(object, i)), nil); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// background runs a server until the test ends, and restarts it if it exits, as an init system would.
func background(t *testing.T, commandLine string) {
	args := strings.Fields(commandLine)
	log := openLog(t, filepath.Base(args[0]))
	ended := make(chan struct{})
	t.Cleanup(func() { <-ended })
	go func() {
		defer close(ended)
		for ctx := t.Context(); ctx.Err() == nil; pause(ctx, time.Second) {
			cmd := exec.CommandContext(ctx, args[0], args[1:]...)
			cmd.Stdout, cmd.Stderr = log, log
			fmt.Fprintln(log, "exited:", cmd.Run())
		}
	}()
}

// openLog creates NAME.log, whose end is shown if the test fails.
func openLog(t *testing.T, name string) *os.File {
	log, err := os.OpenFile(name+".log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		log.Close()
		if text := read(t, log.Name()); t.Failed() {
			t.Logf("%s:\n%s", log.Name(), text[max(0, len(text)-3000):])
		}
	})
	return log
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// unverified accepts any certificate, as the probes of a kubelet do.
var unverified = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}

// call sends a request to the API server. in and out may be nil.
func call(ctx context.Context, method, path string, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, apiServer+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+apiToken)
	if req.Header.Set("Content-Type", "application/json"); method == "PATCH" {
		req.Header.Set("Content-Type", "application/strategic-merge-patch+json")
	}
	resp, err := unverified.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if body, err = io.ReadAll(resp.Body); err != nil || resp.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, body)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(body, out)
}
