package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/fsm"
	"conclave/internal/tier"
)

// hostileBackends are the loads of a tenant that signs its own tokens, with the keys file in HOSTILE_KEYS.
var hostileBackends = []hostileLoad{
	{"a backend that leaves with all its locks", (*hostility).leavingBackend},
	{"backends that flood their sockets", (*hostility).floodingBackends},
}

// A backend has no rate limit for its writes. Those of another tenant must succeed all the same, and the memory of each
// node must stay within its bound. The times are only logged: api/stack judges them in virtual time.
func TestG12_faults_of_hostile_backends(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.Alone(t)
	if raceEnabled || runtime.GOOS != "linux" {
		t.Skip("it needs the memory of a node without the race detector, from Linux")
	}
	keys, other := testKeys(t), client.SigningKey{ID: "quiet", Secret: strings.Repeat("q", 32)}
	saveFile(t, keys, strings.TrimSuffix(readFile(t, keys), "]")+", {id: quiet, secret_file: quiet}]")
	if err := os.WriteFile(filepath.Join(filepath.Dir(keys), "quiet"), []byte(other.Secret), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOSTILE_KEYS", keys)
	c := prepareCluster(t, 3)
	for _, n := range c.nodes {
		n.token = client.StaticToken(signed(t, keys, "test", "operator", time.Hour))
		n.within = []string{"env", "-u", "GOGC"} // the bound is for the default
	}
	c.found("--auth", "jwt", "--keys", keys, "--request-memory", fmt.Sprint(requestMemory))
	operator := newClient(t, client.Config{Servers: c.urls(0), Token: c.nodes[0].token})
	defer operator.Close()
	for _, rooms := range []string{"honest", "hostile-*"} {
		_, err := operator.SetPolicy(t.Context(), rooms, json.RawMessage(`{"roles":{}}`), nil)
		noError(t, err)
	}
	tenant, err := client.Dial(t.Context(), client.Config{Servers: c.urls(0), Token: client.ServerToken(other)})
	if err != nil {
		t.Fatal(err)
	}
	defer tenant.Close()
	honest, err := tenant.Join(t.Context(), "honest", client.JoinOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for i, kind := range hostileBackends {
		t.Run(kind.name, func(t *testing.T) {
			h := attack(t, c, kind.name, fmt.Sprint("hostile-", i))
			defer h.end()
			length := time.Duration(rounds(t, 3)) * 5 * time.Second
			loaded := writesOf(t, honest, length, func() bool { return h.rounds.Load() > 0 || h.over() })
			h.end()
			t.Logf("the quiet tenant: %v\n  hostile clients: %s", loaded, h.summary)
			for _, n := range c.nodes {
				peak := (&generatedLoad{t: t, node: n}).peakMemory()
				t.Logf("%s has had %d MiB resident", n.id, peak>>20)
				if peak > mostMemory {
					t.Errorf("that is more than %d MiB", mostMemory>>20)
				}
			}
		})
	}
}

// backend joins a persistent room. Each has a user and a room of its own, so that they share no work budget.
func (h *hostility) backend(i int) *rawPeer {
	name := fmt.Sprint(h.room, "-", i)
	token := signed(h.t, os.Getenv("HOSTILE_KEYS"), name, "server", time.Hour)
	return h.peerOf(name, i, fmt.Sprintf(`,"lasting":true,"token":%q`, token))
}

// floodingBackends sends puts over 300 sockets from 30 addresses, each with a full window. None may be closed.
func (h *hostility) floodingBackends() {
	put := `"do":"put","key":"k","value":` + quotedText(900) + `}`
	h.mayTimeOut = true
	peers := make([]*rawPeer, 300)
	for i := range peers {
		h.from = fmt.Sprint("127.0.1.", 1+i/10)
		peers[i] = h.backend(i)
		if peers[i] == nil {
			return
		}
	}
	for _, p := range peers {
		h.done.Go(func() {
			for h.ctx.Err() == nil && !h.t.Failed() {
				p.sayInWindow(put)
			}
		})
	}
	h.each(4*time.Second, func() {})
}

// leavingBackend takes as many locks as a backend may hold and leaves, which frees all of them in one command.
func (h *hostility) leavingBackend() {
	h.each(100*time.Millisecond, func() {
		p := h.backend(0)
		if p == nil {
			return
		}
		want := h.ok.Load() + fsm.BackendLocks
		for i := range fsm.BackendLocks {
			p.say(fmt.Sprintf(`"do":"acquire","key":"order-%d"}`, i))
		}
		if !within(patience, func() bool { return h.ctx.Err() != nil || h.ok.Load() >= want }) {
			h.fail("%d locks were not granted", want-h.ok.Load())
		}
		p.ask(`"do":"leave"}`)
	})
}
