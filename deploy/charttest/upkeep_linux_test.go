package charttest

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

const readme = "deploy/README.md"

// standIns replace kubectl port-forward, which only a real kubelet offers: conclave runs in the network of conclave-0.
const standIns = `
in_pod() {
	net=/run/netns/$(kubectl get pod "$1" -o jsonpath='{.metadata.uid}'); shift
	nsenter --net="$net" ./conclave "$@"
}
conclave() { in_pod conclave-0 "$@"; }
`

func TestChart_on_one_machine_gets_new_certificates_keys_and_policies(t *testing.T) {
	tier.Long(t)
	need(t, "helm", "kubectl", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "ip", "openssl")
	enterWorkspace(t)
	startControlPlane(t)
	k := startKubelet(t)
	createSecrets(t)
	pods := []string{"conclave-0", "conclave-1", "conclave-2"}
	inPod := func(pod, args string) string {
		return standIns + "in_pod " + pod + " " + args +
			" --server localhost:7600 --ca certs/ca.crt --operator-key operator.key"
	}

	t.Log("== install on one small machine")
	run(t, "kubectl delete node m1 m2 m3 m4; rmdir deploy; ln -s repo/deploy .; "+resize("m0", "2", "4Gi"))
	steps := regexp.MustCompile("(?s)```sh\n(helm install .*?)```").FindStringSubmatch(read(t, "repo/"+readme))[1]
	flags := inlineOf(t, readme, "Kubernetes", "--set antiAffinity")
	run(t, standIns+strings.Replace(steps, " --wait", " --wait --set minReadySeconds=0 "+flags, 1))

	run(t, standIns+regexp.MustCompile("(?m)^conclave cluster status --server localhost.*").FindString(read(t, "repo/"+readme)))

	t.Log("== reach each pod by its name")
	servers := run(t, "helm get notes conclave | grep -o 'https://conclave-0[^ ]*'")
	first := inlineOf(t, readme, "Kubernetes", "https://conclave-0")
	if !strings.HasPrefix(servers, first+",") || strings.Count(servers, ",") != 2 {
		t.Fatalf("want three names from %s on, got %s", first, servers)
	}
	onEachPod := func(what, script, want string) {
		t.Helper()
		for server := range strings.SplitSeq(servers, ",") {
			client := "put() { nsenter --net=/run/netns/client ./conclave put kept answer 1 --lasting --ca certs/ca.crt " +
				"--server " + server + ` --token-file "$@"; }` + "\n"
			eventually(t, server+" "+what, prints(t, client+script, want))
		}
	}
	onEachPod("serves", "put app.token", "")

	t.Log("== renew the certificates")
	const serial = "openssl x509 -noout -serial"
	old := run(t, serial+" < certs/conclave-0.pem")
	renew := standIns + stepsOf(t, readme, "Renew the certificates")
	run(t, "./conclave cert new --out other --nodes n1; mv ca.key own.key; cp other/ca.key .")
	if out, err := try(t, renew); err == nil || run(t, serial+" < certs/conclave-0.pem") != old {
		t.Fatalf("the key of another cluster was used: %s", out)
	}
	run(t, "mv own.key ca.key; rm -r certs\n"+renew)
	if run(t, serial+" < certs/conclave-0.pem") == old {
		t.Error("the certificate is the old one")
	}
	if strings.Contains(run(t, "test -s ca.key; ls certs; kubectl describe secret conclave-certs"), "ca.key") {
		t.Error("the CA's key is among the certificates")
	}
	k.syncSecrets()
	for _, pod := range pods {
		eventually(t, pod+" presents its new certificate", prints(t,
			"openssl s_client -connect "+pod+".conclave-peers.conclave.svc:7400 < /dev/null 2> /dev/null | "+serial,
			run(t, serial+" < certs/"+pod+".pem")))
	}

	t.Log("== add a signing key")
	replaceSecret := stepsOf(t, readme, "Add or retire a signing key")
	run(t, `openssl rand -hex 32 > conclave-access/next.secret
		sed -i 's/\[{id: app,/[{id: next, secret_file: next.secret}, {id: app,/' conclave-access/keys.yaml
		./conclave token new --keys conclave-access/keys.yaml --key next --user app --role server --room '*' > next.token
		`+replaceSecret)
	onEachPod("does not know the key yet", "! put next.token --json", "unknown_key")
	k.syncSecrets()
	for _, pod := range pods {
		eventually(t, pod+" lists the key", prints(t, inPod(pod, "cluster status --json"), `"id":"next"`))
	}
	onEachPod("accepts both keys", "put next.token; put app.token", "")

	t.Log("== retire the old key")
	run(t, `rm conclave-access/app.secret
		sed -i 's/{id: app, secret_file: app.secret}, //' conclave-access/keys.yaml
		`+replaceSecret)
	if strings.Contains(run(t, "kubectl describe secret conclave-access"), "app.secret") {
		t.Error("the secret still has the retired key")
	}
	k.syncSecrets()
	onEachPod("accepts only the new key", "put next.token; ! put app.token --json", "unknown_key")

	t.Log("== change the policy, while the pods still have the old file")
	run(t, "echo 'roles: {guest: {join: true, read: lobby}}' > conclave-access/policy.yaml\n"+replaceSecret)
	apply := strings.TrimSpace(stepsOf(t, readme, "Change the policy")) + " --yes" // there is no terminal to confirm on
	if out := run(t, standIns+apply); !strings.Contains(out, "Applied the policy") {
		t.Errorf("the policy was not applied: %s", out)
	}
	status := inPod("conclave-0", "cluster status")
	eventually(t, "the warning asks for the operator's copy", prints(t, status, "your own, current copy"))
	k.syncSecrets()
	eventually(t, "the warning ends", func() error {
		out, err := try(t, status)
		if err == nil && strings.Contains(out, "differs") {
			err = errors.New(out)
		}
		return err
	})
}
