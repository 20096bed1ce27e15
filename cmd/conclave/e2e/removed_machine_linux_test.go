package e2e

import (
	"testing"

	"conclave/internal/tier"
)

func TestProduction_a_new_CA_locks_a_removed_machine_out(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	inWorld(t, lifeChecks+appPolicy+"install_conclave\n"+oneServerPage(t, "Start with three")+`
says 'may fail +1 more voter'
`+manualStep(t, "operations", "Remove a machine", 0)+`
on c systemctl disable --now conclave
for host in a b; do on $host "cd /srv/$host.example.com && conclave init update"; done

step the CA is rotated as in docs/tls.md
conclave cert new --nodes unused --out ../new
renewals() { [ "$(grep -c 'a new certificate is in use' "$WORK/$1.log")" -ge "$2" ]; }
round=0
for flags in '--ca-key ../a.example.com.ca/ca.key --trust ../new/ca.crt' '--ca-key ../new/ca.key --trust node/ca.crt' \
  '--ca-key ../new/ca.key'; do
  round=$((round + 1))
  for host in a.example.com b.example.com; do
    (cd ../$host && conclave cert new $flags && scp -p node/node.pem node/ca.crt root@$host:/srv/$host/node/)
    await renewals $host $round
  done
done
well 2 a.example.com

step the removed machine starts without data
mkdir "$(state c)/old"
mv "$(state c)/data" "$(state c)/backups" "$(state c)/old"
: >"$WORK/c.example.com.log"
on c systemctl start conclave
await grep -i 'certificate.*authority' "$WORK/c.example.com.log"
well 2 a.example.com
test -z "$(conclave cluster status | grep '^c-example-com ')"

step the private copy can still write directories
cp ../new/ca.key ../a.example.com.ca/
conclave init update b.example.com --out again
`)
}
