//go:build unix

package commands

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/job"
)

// runLock runs a shell command under the lock of a scripted node, which grants the fence 7 unless refuse has an error for
// the request.
func runLock(t *testing.T, o lockOptions, command string, refuse func(method string) string) (stderr string, err error) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if problem := refuse(r.Method); problem != "" {
			w.WriteHeader(http.StatusConflict)
			fmt.Fprint(w, problem)
			return
		}
		fmt.Fprint(w, `{"fence":7,"owner":"web1","expires_in_ms":1000,"rev":8}`)
	}))
	defer node.Close()
	h, err := client.NewHTTP(client.Config{Servers: []string{node.URL}, Patience: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer h.Close()
	var out lockedBuffer
	o.store, o.permits, o.busyCode = "default", 1, -1
	held, err := inheritedGrants(t.Context(), h)
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), "sh", "-c", command)
	err = underLock(t.Context(), &roomClient{HTTP: h, held: held}, "jobs", "a", &o, child, &out)
	return out.String(), err
}

func TestLock_a_late_release_is_no_loss(t *testing.T) {
	for reason, lost := range map[string]bool{"expired": false, "broken": true} {
		stderr, err := runLock(t, lockOptions{ttl: time.Hour}, "true", func(method string) string {
			if method != http.MethodDelete {
				return ""
			}
			return `{"code":"not_holder","retry":"never","details":{"reason":"` + reason + `"}}`
		})
		if (err != nil) != lost {
			t.Errorf("%s: got %v, %q", reason, err, stderr)
		}
	}
}

func TestLock_a_loss_names_an_expired_token(t *testing.T) {
	stderr, err := runLock(t, lockOptions{ttl: 3 * time.Second}, "sleep 60", func(method string) string {
		if method == http.MethodPost {
			return ""
		}
		return `{"code":"unauthenticated","retry":"never","detail":"the token has expired"}`
	})
	if err == nil || !strings.Contains(stderr, "the token has expired") {
		t.Errorf("got %v, %q", err, stderr)
	}
}

func TestLock_a_nested_command_that_fails_keeps_the_outer_grant(t *testing.T) {
	outer := grant{room: "jobs", store: "default", key: "a", fence: 7, owner: "web1", instance: "outer", ttl: time.Hour}
	for _, variable := range lockEnvironment(outer, job.NewMark()) {
		if held, ok := strings.CutPrefix(variable, cli.HeldVariable+"="); ok {
			t.Setenv(cli.HeldVariable, held)
		}
	}
	var acquires, releases atomic.Int32
	_, err := runLock(t, lockOptions{owner: "web1"}, "true", func(method string) string {
		if method == http.MethodDelete {
			releases.Add(1)
		} else if acquires.Add(1) == 1 {
			return `{"code":"unknown_outcome","retry":"unknown"}`
		}
		return ""
	})
	if err == nil || acquires.Load() != 2 || releases.Load() != 0 {
		t.Errorf("got %v after %d acquires and %d releases", err, acquires.Load(), releases.Load())
	}
}

// lockedBuffer collects what the job and the command write at the same time.
type lockedBuffer struct {
	mu sync.Mutex
	strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.Builder.Write(p)
}
