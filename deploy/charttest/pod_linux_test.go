package charttest

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// pod has the fields of a pod that the kubelet uses.
type pod struct {
	Metadata struct{ Name, UID, DeletionTimestamp string }
	Spec     struct {
		RestartPolicy                 string
		NodeName                      string
		TerminationGracePeriodSeconds int
		Containers                    []container
		Volumes                       []struct {
			Name                  string
			Secret                struct{ SecretName string }
			PersistentVolumeClaim struct{ ClaimName string }
		}
	}
	ip string
}

type container struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   struct{ FieldRef struct{ FieldPath string } }
	}
	EnvFrom []struct{ SecretRef struct{ Name string } }
	Ports   []struct {
		Name          string
		ContainerPort int
	}
	ReadinessProbe struct {
		HTTPGet struct{ Path, Port, Scheme string }
	}
	VolumeMounts []struct{ Name, MountPath string }
}

// runPod keeps the pod's container running until wanted ends, and then removes the pod. An image with the tag
// "fails-on-POD" does not start in that pod.
func (k *kubelet) runPod(wanted context.Context, p *pod) {
	ctx, name := k.t.Context(), p.Metadata.Name
	if _, err := try(k.t, fmt.Sprintf(`ip netns add %s
		ip link add %[2]s type veth peer name eth0 netns %[1]s
		ip link set %[2]s master pods up
		ip -n %[1]s address add %[2]s/24 dev eth0
		ip -n %[1]s link set eth0 up
		ip -n %[1]s link set lo up`, p.Metadata.UID, p.ip)); err != nil && ctx.Err() == nil {
		k.t.Error(err)
	}
	for ; wanted.Err() == nil; pause(wanted, 2*time.Second) {
		if p.report(wanted, false) == nil && !strings.HasSuffix(p.Spec.Containers[0].Image, ":fails-on-"+name) {
			err := k.runContainer(wanted, p)
			fmt.Fprintln(k.logs[name], "the container has ended:", err)
			if p.Spec.RestartPolicy == "Never" {
				p.finish(wanted, err)
			}
		}
	}
	if _, err := try(k.t, "ip link delete "+p.ip); err != nil && ctx.Err() == nil {
		k.t.Error(err)
	}
	options := map[string]any{"gracePeriodSeconds": 0, "preconditions": map[string]string{"uid": p.Metadata.UID}}
	for ; ctx.Err() == nil; pause(ctx, time.Second) {
		err := call(ctx, "DELETE", inNamespace+"/pods/"+name, options, nil)
		if err == nil || strings.Contains(err.Error(), "404 Not Found") || strings.Contains(err.Error(), "409 Conflict") {
			return
		}
	}
}

// finish reports the result of a pod that runs once, until the pod is deleted.
func (p *pod) finish(wanted context.Context, result error) {
	status := map[string]string{"phase": "Succeeded"}
	if result != nil {
		status["phase"] = "Failed"
	}
	for ; wanted.Err() == nil; pause(wanted, time.Second) {
		path := inNamespace + "/pods/" + p.Metadata.Name + "/status"
		if call(wanted, "PATCH", path, map[string]any{"status": status}, nil) == nil {
			<-wanted.Done()
		}
	}
}

// runContainer runs the binary once, and reports its readiness. When wanted ends, it sends SIGTERM.
func (k *kubelet) runContainer(wanted context.Context, p *pod) error {
	env, err := p.prepare(wanted)
	if err != nil {
		return err
	}
	args := append([]string{"--net=/run/netns/" + p.Metadata.UID, "./conclave"}, p.Spec.Containers[0].Args...)
	cmd := exec.CommandContext(k.t.Context(), "nsenter", args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = env, k.logs[p.Metadata.Name], k.logs[p.Metadata.Name]
	if err := cmd.Start(); err != nil {
		return err
	}
	k.setRunning(p.Metadata.Name, true)
	defer context.AfterFunc(wanted, func() {
		// Both fail only if the process has already ended.
		_ = cmd.Process.Signal(syscall.SIGTERM)
		time.AfterFunc(time.Duration(p.Spec.TerminationGracePeriodSeconds)*time.Second, func() { _ = cmd.Process.Kill() })
	})()
	ended := make(chan error, 1)
	go func() {
		err := cmd.Wait()
		k.setRunning(p.Metadata.Name, false)
		ended <- err
	}()
	for reported := false; ; {
		select {
		case err := <-ended:
			return err
		case <-time.After(time.Second):
		}
		if ready := p.probe(k.t.Context()); ready != reported && p.report(k.t.Context(), ready) == nil {
			reported = ready
		}
	}
}

// prepare writes the pod's secrets into volumes/POD, and returns its environment with paths that lead there. The
// directory outlives the pod, as its persistent volume does.
func (p *pod) prepare(ctx context.Context) (env []string, err error) {
	root, c := filepath.Join("volumes", p.Metadata.Name), p.Spec.Containers[0]
	for _, volume := range p.Spec.Volumes {
		if owner, ok := strings.CutPrefix(volume.PersistentVolumeClaim.ClaimName, "data-"); ok {
			root = filepath.Join("volumes", owner)
		}
	}
	for _, from := range c.EnvFrom {
		var secret struct{ Data map[string][]byte }
		if err := call(ctx, "GET", inNamespace+"/secrets/"+from.SecretRef.Name, nil, &secret); err != nil {
			return nil, err
		}
		for name, value := range secret.Data {
			env = append(env, name+"="+string(value))
		}
	}
	for _, mount := range c.VolumeMounts {
		if err := os.MkdirAll(root+mount.MountPath, 0o700); err != nil {
			return nil, err
		}
		for _, volume := range p.Spec.Volumes {
			if volume.Name != mount.Name || volume.Secret.SecretName == "" {
				continue
			}
			var secret struct{ Data map[string][]byte }
			if err := call(ctx, "GET", inNamespace+"/secrets/"+volume.Secret.SecretName, nil, &secret); err != nil {
				return nil, err
			}
			for name, content := range secret.Data {
				if err := os.WriteFile(filepath.Join(root, mount.MountPath, name), content, 0o640); err != nil {
					return nil, err
				}
			}
		}
	}
	fields := map[string]string{"metadata.name": p.Metadata.Name, "metadata.namespace": "conclave"}
	var references []string
	for _, e := range c.Env {
		value := strings.NewReplacer(references...).Replace(e.Value) + fields[e.ValueFrom.FieldRef.FieldPath]
		references = append(references, "$("+e.Name+")", value)
		if strings.HasPrefix(value, "/") {
			value = root + value
		}
		env = append(env, e.Name+"="+value)
	}
	return append(env, "GODEBUG=netdns=go"), nil // the image's binary is static
}

func (p *pod) probe(ctx context.Context) bool {
	c := p.Spec.Containers[0]
	get, port := c.ReadinessProbe.HTTPGet, 0
	for _, named := range c.Ports {
		if named.Name == get.Port {
			port = named.ContainerPort
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, "GET", fmt.Sprintf("%s://%s:%d%s", get.Scheme, p.ip, port, get.Path), nil)
	if err != nil {
		return false
	}
	resp, err := unverified.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode == http.StatusOK
}

// report sets the pod's status.
func (p *pod) report(ctx context.Context, ready bool) error {
	now := time.Now().Format(time.RFC3339)
	condition := map[string]string{"type": "Ready", "status": "False", "lastTransitionTime": now}
	if ready {
		condition["status"] = "True"
	}
	return call(ctx, "PATCH", inNamespace+"/pods/"+p.Metadata.Name+"/status", map[string]any{"status": map[string]any{
		"phase": "Running", "podIP": p.ip, "podIPs": []any{map[string]string{"ip": p.ip}}, "conditions": []any{condition},
	}}, nil)
}
