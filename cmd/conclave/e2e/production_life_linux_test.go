package e2e

import (
	"strings"
	"testing"

	"conclave/internal/tier"
)

// lifeChecks are the shell functions of the test below.
const lifeChecks = `
step() { echo "=== $* (after ${SECONDS}s)"; }
says() { await prints "$1" conclave cluster status; }
statusz() { [ "$(curl -so /dev/null -w '%{http_code}' --cacert "$WORK/pebble/root.crt" "https://$1/statusz")" = "$2" ]; }
quiet() {
  conclave cluster status --json | python3 -c 'import json, sys
s = json.load(sys.stdin); print(s)
sys.exit(bool(s.get("warnings")) or sum(m["voter"] and m["healthy"] for m in s["members"]) != int(sys.argv[1]))' "$1"
}
# well VOTERS HOST waits until status has nothing to say, and an uptime checker agrees.
well() { await quiet "$1"; await statusz "$2" 200; }
on() { ssh "root@$1.example.com" "${@:2}"; }
state() { echo "$WORK/machines/$1.example.com/state"; }
crash() { kill -9 "$(cat "$WORK/$1.example.com.pid")"; await test ! -e "/proc/$(cat "$WORK/$1.example.com.pid")/exe"; }
wipe() { find "$WORK/machines/$1.example.com" -mindepth 2 -delete; }

# One client counts up, and notes what was acknowledged. Two others compete for a lock, and note their fencing tokens.
clients() {
  rm -f "$WORK/stop"
  (n=$(cat "$WORK/acknowledged"); until [ -e "$WORK/stop" ]; do
    n=$((n + 1))
    if conclave put life "n/$n" 1 --lasting 2>/dev/null >&2; then echo $n >"$WORK/acknowledged"; echo "n/$n" >>"$WORK/keys"; fi
    sleep 0.5
  done) &
  running=($!)
  for _ in 1 2; do
    (until [ -e "$WORK/stop" ]; do
      conclave lock life turn --lasting --ttl 5s --wait 5s --patience 5s 2>/dev/null -- \
        sh -c 'echo $CONCLAVE_LOCK_FENCE >>"$WORK/fences"; sleep 0.7' || sleep 1
    done) &
    running+=($!)
  done
}
# nothing_lost stops the clients, and checks every acknowledged write, and that no fencing token was granted twice.
nothing_lost() {
  local writes=$(wc -l <"$WORK/keys") locks=$(wc -l <"$WORK/fences")
  await sh -c "[ \$(wc -l <'$WORK/keys') -gt $writes ] && [ \$(wc -l <'$WORK/fences') -gt $locks ]"
  touch "$WORK/stop"
  wait "${running[@]}"
  conclave get life --store default --json | grep -oE 'n/[0-9]+' | sort -u >"$WORK/stored"
  test -z "$(sort "$WORK/keys" | comm -23 - "$WORK/stored")"
  sort -cnu "$WORK/fences"
  echo "$(wc -l <"$WORK/keys") writes and $(wc -l <"$WORK/fences") locks so far"
}
echo 0 >acknowledged
touch keys fences
`

func TestProduction_the_life_of_a_cluster(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	_, start, _ := strings.Cut(oneServerPage(t, "Start the server"), "\n")
	inWorld(t, lifeChecks+appPolicy+`install_conclave
mount -t tmpfs -o size=120m tmpfs "$(state b)"
step one server
`+start+`
await public rooms.example.com /readyz
mkdir private && cd private
`+oneServerPage(t, "Keep a private copy")+`
cp -a . "$WORK/first-day"
well 1 rooms.example.com
conclave room open life --lasting
sed -i 's/join: true/join: true, peers: true/' node/policy.yaml
conclave apply --yes
says 'differs from this node'
sleep 1 # /statusz shares its result for that long
statusz rooms.example.com 200
cp node/policy.yaml "$WORK/first-day/node/"

step the server loses its data, and waits beside its backups
conclave put life first '"day"' --lasting
conclave snapshot save /var/lib/conclave-server/backups/conclave-rooms-example-com-20991231T000000Z.backup
systemctl stop conclave
rm -r /var/lib/conclave-server/data
systemctl start conclave
await prints 'started without data.*add the line "restore: ' conclave cluster status --patience 0 --server https://localhost
conclave cluster status --patience 0 --server https://localhost 2>"$WORK/advice" || true
grep -oE 'restore: [^"]+' "$WORK/advice" >>/srv/rooms.example.com/node/conclave.yaml
systemctl restart conclave
await prints '^"day"' conclave get life first --raw
says 'still set to restore a backup'
(cd /srv/rooms.example.com && conclave init update)
well 1 rooms.example.com
clients

step three servers
`+manualStep(t, "one-server", "Grow to three", 0)+`
says 'may fail +1 more voter'
says 'rooms-example-com: this member is set to bootstrap a cluster alone'
await statusz b.example.com 503
`+manualStep(t, "one-server", "Grow to three", 1)+`
well 3 b.example.com

step the first machine comes back with the files of the first day and a backup, and starts no second cluster
conclave snapshot save "$WORK/first-day/newest.backup"
crash rooms
says 'rooms-example-com: nothing listens'
rm -r /srv/rooms.example.com /var/lib/conclave-server/{data,backups}
cp -a "$WORK/first-day" /srv/rooms.example.com
pushd /srv/rooms.example.com
`+manualStep(t, "backups", "Restore servers of init", 1)+`
popd
await grep 'this node is a member of a running cluster' "$WORK/rooms.example.com.log"
says 'may fail +1 more voter'
says 'rooms-example-com: the join list is out of date'
`+manualStep(t, "one-server", "Grow to three", 1)+`
well 3 rooms.example.com

step a machine is replaced under its name, and then under another
crash c
wipe c
says 'c-example-com: nothing listens'
`+manualStep(t, "operations", "Replace a machine", 0)+`
well 3 c.example.com
crash c
says 'c-example-com: nothing listens'
await statusz b.example.com 503
`+manualStep(t, "operations", "Remove a machine", 0)+manualStep(t, "operations", "Replace a machine", 1)+`
says 'may fail +1 more voter'
says 'b-example-com: the join list is out of date.*names c.example.com:7500.*lacks d.example.com:7500'
`+manualStep(t, "operations", "Replace a machine", 2)+`
well 3 d.example.com

step the secret has leaked
cp app.env "$WORK/app.env"
guest() { public "$1" /v1/rooms/life/peers -H "Authorization: Bearer $(sign ada guest life)" --json '{"ttl_ms":60000}'; }
guest b.example.com
curl -sN --cacert "$WORK/pebble/root.crt" -H "Authorization: Bearer $(sign eve server life)" \
  https://d.example.com/v1/rooms/life/events >"$WORK/stream" &
stream=$!
await test -s "$WORK/stream"
cp node/keys.yaml "$WORK/keys.yaml"
`+oneServerPage(t, "Replace the app's secret")+`
await test ! -e /proc/$stream/exe
await guest b.example.com
well 3 b.example.com
(cd "$WORK"; prints unauthenticated guest b.example.com)
scp -p "$WORK/keys.yaml" root@d.example.com:/srv/d.example.com/node/
says 'd-example-com: it differs from the others in --keys'
(cd "$WORK"; prints 'the token was revoked' guest d.example.com)
scp -p node/keys.yaml root@d.example.com:/srv/d.example.com/node/

step a disk fills up
head -c 200M /dev/zero >"$(state b)/filler" 2>/dev/null || true
truncate -s -6M "$(state b)/filler"
says 'b-example-com: (the disk of .* is nearly full|nothing listens)'
await statusz d.example.com 503
rm "$(state b)/filler"
on b systemctl start conclave
well 3 b.example.com

step a certificate has expired, and is renewed
served=/srv/rooms.example.com/node/node.pem
openssl x509 -x509toreq -in $served -key $served -copy_extensions copyall |
  openssl x509 -req -copy_extensions copyall -CA ca.key -CAkey ca.key -days -1 >"$WORK/expired"
openssl pkey -in $served | cat - node/ca.crt >>"$WORK/expired"
install -m 644 "$WORK/expired" $served
says 'rooms-example-com: a certificate cannot be used.*has expired'
`+oneServerPage(t, "Renew a node's certificate")+`
await grep 'a new certificate is in use' "$WORK/rooms.example.com.log"
well 3 rooms.example.com
nothing_lost

step the majority is lost
await sh -c 'conclave get life "$(tail -n 1 "$WORK/keys")" --server https://rooms.example.com'
clients
crash b
crash d
says 'No leader: 2 of 3 voters are needed, 1 responds'
cp "$WORK/stored" "$WORK/keys" # the last writes may not have reached the node that is left
rm -r "$(state b)/data" "$(state d)/data"
systemctl stop conclave
conclave recover --data /var/lib/conclave-server/data --yes
systemctl start conclave
on b systemctl start conclave
on d systemctl start conclave
well 3 d.example.com
nothing_lost

step every disk is lost, and a backup is restored
rm /srv/rooms.example.com/newest.backup
conclave snapshot save /srv/rooms.example.com/newest.backup
crash rooms
crash b
crash d
rm -r /var/lib/conclave-server/data "$(state b)/data" "$(state d)/data"
pushd /srv/rooms.example.com
`+manualStep(t, "backups", "Restore servers of init", 1)+`
popd
on b systemctl start conclave
on d systemctl start conclave
await statusz b.example.com 200
await statusz d.example.com 200
says 'still set to restore'
(cd /srv/rooms.example.com && conclave init update)
well 3 b.example.com
clients
nothing_lost

step the backups move to a bucket
export WEED=`+seaweedFS(t)+`
(
  export AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret AWS_ENDPOINT_URL=http://192.0.2.1:9000
  object-store "$WORK/store" 192.0.2.1 9000 >"$WORK/store.out" 2>&1 &
  await curl -sSf -X POST http://192.0.2.1:9006/buckets/my-bucket/
  cd "$WORK" && conclave init --domain bucket.example.com --backups s3://my-bucket/rooms >/dev/null
)
conclave init update
for dir in . "$WORK"/machines/{rooms,b,d}.example.com/srv/*; do
  cp "$WORK/bucket.example.com/backups.env" "$dir"
  sed -i "s|^backup-dir:.*|$(grep ^backup-dir: "$WORK/bucket.example.com/node/conclave.yaml")|" "$dir/node/conclave.yaml"
done
on b systemctl restart conclave
await grep 'wrote a backup.*s3://my-bucket' "$WORK/b.example.com.log"
well 3 b.example.com
(
`+manualStep(t, "backups", "Practise a restore", 2)+`
) >"$WORK/drill.log" 2>&1 &
await grep CONCLAVE_TOKEN= "$WORK/drill.log"
prints '^"day"' conclave get life first --raw --server http://127.0.0.1:7490 \
  --token "$(sed -n 's/.*CONCLAVE_TOKEN=//p' "$WORK/drill.log")"

step all keys are replaced after that backup
cp operator.key "$WORK/operator.key"
`+oneServerPage(t, "Replace all keys")+`
well 3 d.example.com
prints unauthenticated conclave room list --operator-key "$WORK/operator.key"

step all three machines are lost
crash rooms
crash b
crash d
wipe b
wipe d
rm -r /srv/rooms.example.com /var/lib/conclave-server/*
`+manualStep(t, "backups", "Restore servers of init", 0)+`
for host in $(ls restored); do await statusz $host 200; done
for host in $(ls restored); do ssh root@$host "cd /srv/$host && conclave init update"; done
well 3 d.example.com
clients
nothing_lost
test "$(conclave policy unrevoke --key operator --json)" = '{"lifted":true,"unrevoked":"operator"}'
`)
}

func TestProduction_backups_give_way_to_the_data(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	t.Parallel()
	inWorld(t, `install_conclave
mkdir disk
mount -t tmpfs -o size=100m tmpfs disk
export CONCLAVE_SERVER=http://127.0.0.1:7400
unset CONCLAVE_ACME_URL
start() {
  conclave serve --id n1 --data disk/data --bootstrap-expect 1 --timeout 200ms --backup-dir disk/backups --auth none \
    --backup-every 1s >>node.log 2>&1 &
  node=$!
  conclave health --patience 1m
}
start
value=\"$(head -c 60000 /dev/zero | tr '\0' x)\"
for room in 1 2 3 4 5 6; do
  conclave room open r$room --lasting
  for key in $(seq 16); do
    curl -sSf -o /dev/null -X PUT --json "$value" $CONCLAVE_SERVER/v1/rooms/r$room/stores/default/keys/$key
  done
done
await prints 'fewer than 24 backups fit beside the data' conclave cluster status
conclave put r1 1 1
test -z "$(grep 'no space left' node.log)"

# An earlier release has let its backups fill the disk.
kill $node
wait $node
newest=$(ls disk/backups/*.backup | tail -n 1)
for day in $(seq 10 28); do cp "$newest" disk/backups/conclave-n1-202001${day}T000000Z.backup 2>/dev/null || break; done
test "$(df --output=avail disk | tail -n 1)" -lt 100
start
conclave put r1 1 2
test -e "$newest"
`)
}
