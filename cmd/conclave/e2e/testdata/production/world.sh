# A small internet for the production tests, in network, mount and process namespaces of its own. It has this machine
# (rooms.example.com), five more machines, and Pebble as the only certificate authority. Nothing else is reachable.
# The test sets BINARY and FIXTURES, and runs this in an empty directory.
set -euo pipefail
export WORK=$PWD HOME=$PWD/home PATH=$FIXTURES/bin:/usr/local/bin:$PATH
trap '[ $? = 0 ] || tail -n 25 "$WORK"/*.log' EXIT

# await COMMAND… repeats a command until it succeeds.
await() {
  local deadline=$((SECONDS + 60))
  until "$@" >"$WORK/await.log" 2>&1; do
    [ $SECONDS -lt $deadline ] || { echo "never succeeded: $*"; return 1; }
    sleep 0.3
  done
}

# prints PATTERN COMMAND… succeeds if the command's output matches, whatever its exit code.
prints() {
  local out
  out=$("${@:2}" 2>&1) || true
  echo "$out"
  grep -qE -e "$1" <<<"$out"
}

mount -t tmpfs tmpfs /run
cp "$BINARY" /run/conclave
chmod 755 /run/conclave
for dir in /srv /var/lib /usr/local/bin /etc/systemd/system; do mount -t tmpfs tmpfs $dir; done
mkdir -p "$HOME" /var/lib/conclave-server /run/conclave-server

ip link set lo up
ip link add net type bridge
ip addr add 192.0.2.1/24 dev net
ip link set net up
printf '127.0.0.1 localhost\n192.0.2.1 rooms.example.com\n' >/run/hosts
last=1
for name in a b c vault d; do
  host=$name.example.com last=$((last + 1))
  ip netns add $host
  ip link add to-$name master net up type veth peer name eth0 netns $host
  ip -n $host addr add 192.0.2.$last/24 dev eth0
  ip -n $host link set eth0 up
  ip -n $host link set lo up
  echo "192.0.2.$last $host" >>/run/hosts
  mkdir -p machines/$host/{srv,state,units}
done
mkdir machines/rooms.example.com
ln -s /srv machines/rooms.example.com/srv
mount --bind /run/hosts /etc/hosts

/run/conclave cert new --nodes pebble --hosts 192.0.2.1 --out pebble >/dev/null
cat >pebble/config.json <<END
{"pebble": {"listenAddress": "192.0.2.1:14000", "managementListenAddress": "192.0.2.1:15000", "httpPort": 80,
  "tlsPort": 443, "certificate": "pebble/pebble.pem", "privateKey": "pebble/pebble.pem"}}
END
PEBBLE_VA_NOSLEEP=1 pebble -config pebble/config.json >pebble.log 2>&1 &
await curl -sSf --cacert pebble/ca.crt https://192.0.2.1:15000/roots/0 -o pebble/root.crt
cat pebble/ca.crt pebble/root.crt >/run/roots.crt
chmod 644 /run/roots.crt /run/hosts
export SSL_CERT_FILE=/run/roots.crt CONCLAVE_ACME_URL=https://192.0.2.1:14000/dir

# install_conclave stands for the manual's first command.
install_conclave() { ln -s /run/conclave /usr/local/bin/conclave; }

# public HOST PATH [ARGS…] requests a path as a client that trusts only the public authority.
public() { curl -sS --fail-with-body --max-time 20 --cacert "$WORK/pebble/root.crt" "https://$1$2" "${@:3}"; }

# sign USER ROLE ROOM prints a token as an app's backend would make it, from the variables that init has printed.
sign() {
  (
    . ./app.env
    encode() { basenc --base64url -w 0 | tr -d =; }
    head=$(printf '{"alg":"HS256","kid":"%s"}' "$CONCLAVE_KEY" | encode)
    claims=$(printf '{"sub":"%s","role":"%s","room":"%s","iat":%d,"exp":%d}' "$@" $EPOCHSECONDS \
      $((EPOCHSECONDS + 600)) | encode)
    echo "$head.$claims.$(printf %s "$head.$claims" | openssl dgst -sha256 -hmac "$CONCLAVE_SECRET" -binary | encode)"
  )
}

# browse lets Chromium, which trusts Pebble's root, join a room as a guest. It returns when the page has been refused a
# write that the policy forbids, and has written the refusal's code to a key that the policy allows.
browse() {
  local servers
  servers=$(sed -n 's/^CONCLAVE_SERVER=//p' app.env)
  mkdir -p "$HOME/.pki/nssdb" "$WORK/page"
  certutil -d "sql:$HOME/.pki/nssdb" -N --empty-password
  certutil -d "sql:$HOME/.pki/nssdb" -A -t C,, -n pebble -i "$WORK/pebble/root.crt"
  cat >"$WORK/page/index.html" <<END
<script type="module">
  import { joinRoom } from '${servers%%,*}/sdk/client.js'
  const room = await joinRoom('lobby', { servers: '$servers'.split(','), token: '$(sign ada guest lobby)' })
  const refusal = await room.set('vote/bob', 'Soup').catch(error => error.code)
  await room.set('vote/ada', refusal)
</script>
END
  python3 -m http.server 8000 --bind 127.0.0.1 --directory "$WORK/page" >"$WORK/page.log" 2>&1 &
  await curl -sf http://127.0.0.1:8000/
  TMPDIR=/run chromium --headless --no-sandbox --disable-gpu --disable-background-networking --no-proxy-server \
    --remote-debugging-port=0 --enable-logging=stderr --user-data-dir=/run/chromium \
    http://127.0.0.1:8000/ >"$WORK/chromium.log" 2>&1 &
  await prints '^"forbidden"' conclave get lobby vote/ada --raw
}
