//go:build unix

package e2e

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// No HTTP requests run beside the sockets: their successes would make nginx forget that a node has failed.
func TestProduction_behind_one_address_sockets_keep_their_locks(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.OnlyGo(t)
	nginx := proxyConfig(t, "nginx")
	faults := map[string]func(*balanced){
		"rolling restart": func(b *balanced) {
			for _, n := range b.nodes {
				b.restartAfterAMoment(n)
			}
		},
		"blip":   func(b *balanced) { b.restartAfterAMoment(b.nodes...) },
		"frozen": func(b *balanced) { b.other(b.leader()).signal(syscall.SIGSTOP) },
	}
	for _, setUp := range []struct{ name, program, config string }{
		{"HAProxy", "haproxy", proxyConfig(t, "haproxy")},
		{"nginx", "nginx", nginx},
		{"nginx without TLS", "nginx", strings.ReplaceAll(nginx, "https://", "http://")},
	} {
		for name, fail := range faults {
			t.Run(setUp.name+", "+name, func(t *testing.T) {
				t.Parallel()
				b := startBalanced(t, setUp.program, setUp.config)
				var locks []*client.Lock
				for i := range 14 {
					lock, err := b.visit().Lock(t.Context(), fmt.Sprint("job", i))
					if err != nil {
						t.Fatal(err)
					}
					locks = append(locks, lock)
				}
				fail(b)
				time.Sleep(20 * time.Second) // longer than the grace period
				for i, lock := range locks {
					if err := cmp.Or(lock.Err(), lock.Unlock(t.Context())); err != nil {
						t.Errorf("lock %d: %v", i, err)
					}
				}
				for range 6 {
					b.visit()
				}
			})
		}
	}
}

func TestProduction_behind_nginx_the_script_loads_while_a_node_is_down(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGSTOP} {
		b := startBalanced(t, "nginx", strings.ReplaceAll(proxyConfig(t, "nginx"), "https://", "http://"))
		b.other(b.leader()).signal(signal)
		browser := &http.Client{Transport: &http.Transport{TLSClientConfig: trusting(t, b.ca)}, Timeout: patience}
		t.Cleanup(browser.CloseIdleConnections)
		for range b.nodes {
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+b.addr+"/conclave/sdk/client.js", nil)
			response, err := browser.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			response.Body.Close()
			if response.StatusCode != http.StatusOK {
				t.Errorf("%v: got %s", signal, response.Status)
			}
		}
	}
}

func TestProxy_behind_HAProxy_a_room_is_exported_with_a_CA(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	b := startBalanced(t, "haproxy", proxyConfig(t, "haproxy"))
	if _, err := b.visit().Put(t.Context(), "lunch", "pizza"); err != nil {
		t.Fatal(err)
	}
	out, problem, code := b.conclave([]string{"https://" + b.addr + "/conclave"}, "room", "export", "jobs", "--ca", b.ca)
	if code != 0 || !strings.Contains(out, "pizza") {
		t.Errorf("got exit code %d: %s%s", code, out, problem)
	}
}

// visit joins a room with a new client, which has as much time for that as a browser.
func (b *balanced) visit() *client.Room {
	ctx, cancel := context.WithTimeout(b.t.Context(), 10*time.Second)
	defer cancel()
	cfg := clientConfig(b.t, "https://"+b.addr+"/conclave")
	cfg.TLS = trusting(b.t, b.ca)
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { c.Close() })
	room, err := c.Join(ctx, "jobs", client.JoinOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return room
}

// restartAfterAMoment keeps nodes down for long enough that reconnecting clients meet them.
func (b *balanced) restartAfterAMoment(nodes ...*testNode) {
	for _, n := range nodes {
		if len(nodes) == 1 {
			n.stop()
		} else {
			n.kill()
		}
	}
	time.Sleep(1500 * time.Millisecond)
	for _, n := range nodes {
		n.start()
	}
	for _, n := range nodes {
		n.ready()
	}
}
