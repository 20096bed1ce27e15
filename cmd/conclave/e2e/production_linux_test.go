package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/internal/tier"
)

// inWorld runs a script in the isolated network of testdata/production/world.sh.
func inWorld(t *testing.T, script string) {
	t.Helper()
	for _, tool := range strings.Fields("pebble certutil chromium ip setpriv openssl curl python3 systemd-analyze") {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("this test needs %s", tool)
		}
	}
	isolated := []string{"--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"}
	probe := exec.CommandContext(t.Context(), "unshare", append(isolated, "true")...)
	if out, err := probe.CombinedOutput(); err != nil {
		t.Skipf("this test needs root and namespaces: %v: %s", err, out)
	}
	repo, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 10*patience)
	defer cancel()
	shell := exec.CommandContext(ctx, "unshare", append(isolated, "bash", "-c",
		`. "$FIXTURES/world.sh"; trap 'echo "failed: $BASH_COMMAND"' ERR`+"\n"+script)...)
	shell.Dir, shell.WaitDelay = t.TempDir(), time.Second
	shell.Env = []string{
		"PATH=/usr/sbin:/usr/bin:/sbin:/bin", "GORACE=" + os.Getenv("GORACE"), "BINARY=" + binary, "REPO=" + repo,
		"FIXTURES=" + filepath.Join(repo, "cmd/conclave/e2e/testdata/production"),
	}
	out, err := shell.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}

func oneServerPage(t *testing.T, heading string) string {
	t.Helper()
	return strings.Join(commandsUnder(t, "../../../docs/one-server.md", heading), "")
}

// manualStep returns one of the blocks of commands under a heading.
func manualStep(t *testing.T, page, heading string, block int) string {
	t.Helper()
	return commandsUnder(t, "../../../docs/"+page+".md", heading)[block]
}

const appPolicy = `echo 'roles: {guest: {join: true, read: vote/$user, write: vote/$user}}' >policy.yaml
`

func TestProduction_one_server_from_the_archive_and_its_growth_to_three(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	start := oneServerPage(t, "Start the server")
	if n := strings.Count(start, "\n"); n > 3 {
		t.Errorf("the page needs %d commands, want at most 3", n)
	}
	// The archive holds a launcher, because compressing the binary would take longer than the rest of the test.
	inWorld(t, appPolicy+`
printf '#!/bin/sh\nexec /run/conclave "$@"\n' >launcher
"$REPO/deploy/package.sh" 1.0.0 linux/amd64 launcher .
`+start+`
await public rooms.example.com /readyz
`+oneServerPage(t, "Check it")+`
prints '^https://rooms.example.com/console/#/\?token=ey' conclave console --print
prints unauthenticated public rooms.example.com /v1/rooms
systemd-analyze verify conclave.service >"$WORK/verify.log" 2>&1
test -z "$(grep conclave "$WORK/verify.log")"
systemctl restart conclave
await public rooms.example.com /readyz
browse
await ls /var/lib/conclave-server/backups/conclave-rooms-example-com-*.backup
`+manualStep(t, "one-server", "Copy backups off the machine", 1)+`
conclave snapshot inspect "$WORK"/machines/vault.example.com/srv/*.backup
conclave snapshot save newest.backup
systemctl stop conclave
rm -r /var/lib/conclave-server/data
`+manualStep(t, "backups", "Restore servers of init", 1)+`
await prints '^"forbidden"' conclave get lobby vote/ada --raw
conclave init update

(n=0; until [ -e "$WORK/grown" ]; do conclave put lobby tick "$((++n))" --open 5m >/dev/null; sleep 0.5; done) &
writer=$!
`+manualStep(t, "one-server", "Grow to three", 0)+`
await prints 'may fail +1 more voter' conclave cluster status
await public b.example.com /readyz
await public c.example.com /readyz
touch "$WORK/grown"
wait $writer
test "$(grep -c 'obtained a certificate' "$WORK/rooms.example.com.log")" = 1
test "$(grep -c 'Issued certificate' "$WORK/pebble.log")" = 3

# The first server loses its disk, and must rejoin the others instead of starting an empty cluster.
systemctl stop conclave
await prints '^"forbidden"' conclave get lobby vote/ada --raw
rm -r /var/lib/conclave-server/data
systemctl start conclave
await prints '^"forbidden"' conclave get lobby vote/ada --raw --server https://rooms.example.com
`)
}

func TestProduction_a_guest_can_try_the_starter_policy(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	_, start, _ := strings.Cut(oneServerPage(t, "Start the server"), "\n")
	inWorld(t, "install_conclave\n"+start+`
await public rooms.example.com /readyz
cd /srv/rooms.example.com
await prints 'public/' conclave policy get
`+oneServerPage(t, "Try the policy")+`
prints '^"hello"' conclave get demo user/ada/note --raw
prints forbidden conclave put demo user/bob/note 1 --token-file ada.token --server https://rooms.example.com
`)
}

func TestProduction_a_cluster_of_three(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	inWorld(t, appPolicy+"install_conclave\n"+oneServerPage(t, "Start with three")+`
for host in a b c; do await public $host.example.com /readyz; done
browse
await prints 'may fail +1 more voter' conclave cluster status
test "$(grep -c 'Issued certificate' "$WORK/pebble.log")" = 3
prints 'already matches' conclave apply
prints 'conclave_certificate_renewal_failing 0' public b.example.com /metrics \
  -H "Authorization: Bearer $(cat node/monitor.secret)" >/dev/null

# b's certificate is replaced by one that is due, so b must renew it.
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=old -days 1 \
  -addext subjectAltName=DNS:b.example.com -keyout old.key -out new.crt 2>/dev/null
stored=$(echo "$WORK"/machines/b.example.com/state/acme/*/b.example.com.pem)
{ cat old.key; openssl x509 -in new.crt -key old.key -days 0; } >"$stored"
ssh root@b.example.com systemctl restart conclave
await public b.example.com /readyz
test "$(grep -c 'Issued certificate' "$WORK/pebble.log")" = 4
`)
}

func TestProduction_the_blocks_for_HAProxy_Caddy_and_Traefik_work(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	for name, start := range map[string]string{
		"HAProxy": `tee -a pebble/root.crt "$SSL_CERT_FILE" </srv/ca.crt >/dev/null
sed -i s,/etc/ssl/rooms.pem,/srv/n2.pem, block.yaml
"$proxy" -db -f block.yaml`,
		"Caddy": `printf '{\nacme_ca %s\nadmin off\n}\nimport block.yaml\n' "$CONCLAVE_ACME_URL" >Caddyfile
"$proxy" run --config Caddyfile`,
		// With a certificate at hand, Traefik orders none, which would take it up to a minute.
		"Traefik": `sed -i 's|^tls:|&\n  certificates: [{certFile: /srv/n2.pem, keyFile: /srv/n2.pem}]|' block.yaml
tee -a pebble/root.crt "$SSL_CERT_FILE" </srv/ca.crt >/dev/null
"$proxy" --global.checkNewVersion=false --entryPoints.websecure.address=:443 \
  --providers.file.filename=block.yaml --certificatesResolvers.acme.acme.caServer="$CONCLAVE_ACME_URL" \
  --certificatesResolvers.acme.acme.tlsChallenge=true --certificatesResolvers.acme.acme.storage=acme.json`,
	} {
		t.Run(name, func(t *testing.T) {
			path := findProxy(t, strings.ToLower(name))
			block := strings.ReplaceAll(proxyConfig(t, strings.ToLower(name)), "/etc/conclave/", "/srv/")
			// Only n2 runs, so the proxy must also avoid the nodes that are down.
			inWorld(t, "proxy="+path+"\ncat >block.yaml <<'END'\n"+block+`END
install_conclave
printf '192.0.2.3 n1.internal n3.internal\n192.0.2.1 n2.internal\n' >>/etc/hosts
conclave cert new --nodes n2 --hosts rooms.example.com --out /srv
env -u CONCLAVE_ACME_URL \
  conclave serve --id n2 --data data --bootstrap-expect 1 --cert /srv/n2.pem --auth none --http 192.0.2.1:7400 \
  --cors-origin https://rooms.example.com --trusted-proxies 192.0.2.1/32 --admin 192.0.2.1:7600 >node.log 2>&1 &
await grep 'n2 ready' node.log
`+start+` >proxy.log 2>&1 &
await public rooms.example.com /conclave/readyz
export CONCLAVE_SERVER=https://rooms.example.com/conclave
conclave put class/1 poll/1 '"pizza"' --open 10m
prints '^"pizza"' conclave get class/1 poll/1 --raw
conclave watch class/1 >watch.log 2>&1 &
await grep pizza watch.log
await ssh root@a.example.com "curl -sSf $CONCLAVE_SERVER/v1/rooms/class%2F1/stores/default/keys/k -X PUT --json 1 \
  -H 'Origin: https://rooms.example.com' -H 'Conclave-Audit: test' -H 'X-Forwarded-For: 198.51.100.1'"
await grep 'action=write_key.*address=192.0.2.2' node.log
`)
		})
	}
}

func TestProduction_a_wrong_domain_and_a_port_in_use_are_explained(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	inWorld(t, `install_conclave
conclave init --domain a.example.com
cd a.example.com
systemctl enable --now "$PWD/conclave.service"
await prints 'no certificate for a.example.com, because .* did not reach this node .*: point the name.s DNS records' \
  conclave cluster status
prints 'conclave_certificate_renewal_failing 1' curl -s --cacert node/ca.crt https://localhost/metrics \
  -H "Authorization: Bearer $(cat node/monitor.secret)" >/dev/null
cd node
prints 'address already in use; stop the program that listens there' \
  conclave serve --config conclave.yaml --data "$WORK/second"
`)
}

func TestProduction_a_node_with_only_an_ACME_certificate_keeps_it_across_a_restart(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	inWorld(t, `for start in first second; do
  /run/conclave serve --id n1 --data data --bootstrap-expect 1 --timeout 200ms --auth none --http 192.0.2.1:443 \
    --acme-domain rooms.example.com --acme-url "$CONCLAVE_ACME_URL" --acme-ca pebble/ca.crt >$start.log 2>&1 &
  await public rooms.example.com /readyz
  kill $!
  wait $!
done
test "$(grep -c 'Issued certificate' pebble.log)" = 1
`)
}

func TestProduction_a_CA_that_requires_an_external_account(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	inWorld(t, `key=$(openssl rand 32 | basenc --base64url | tr -d =)
sed 's/14000/14001/; s/15000/15001/
  s/"tlsPort"/"externalAccountBindingRequired": true, "externalAccountMACKeys": {"kid-1": "'$key'"}, &/' \
  pebble/config.json >pebble/eab.json
PEBBLE_VA_NOSLEEP=1 pebble -config pebble/eab.json >eab.log 2>&1 &
await curl -sSf --cacert pebble/ca.crt https://192.0.2.1:15001/roots/0 -o pebble/root.crt
printf 'kid-1\r\n%s\r\n' "$key" >eab
serve() {
  exec /run/conclave serve --id n1 --data data --bootstrap-expect 1 --timeout 200ms --auth none --http 192.0.2.1:443 \
    --acme-domain rooms.example.com --acme-url https://192.0.2.1:14001/dir "$@" >>node.log 2>&1
}
serve &
await grep -e --acme-eab-file node.log
kill $!
wait $!
serve --acme-eab-file eab &
await public rooms.example.com /readyz
`)
}
