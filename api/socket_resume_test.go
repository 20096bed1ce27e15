package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"conclave/api/internal/watch"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// cutSink is the sink of a watcher that loses its connection instead of getting a reset.
type cutSink struct {
	frames
	rev uint64 // from which the watcher would resume
}

func (c *cutSink) Frame(rev uint64, payload []byte) error {
	if strings.HasPrefix(string(payload), `{"reset"`) {
		return watch.ErrClosing
	}
	c.rev = max(c.rev, rev)
	return c.frames.Frame(rev, payload)
}

func TestG7_AWatcherThatMissesTheResetForItsNewRightsCannotResume(t *testing.T) {
	const policy = `{"roles":{"host":{"all":true},"guest":{"join":true,"observe":true,"read":%s},
		"out":{"join":true,"observe":true,"read":["k"]}}}`
	for _, change := range []string{"role", "policy"} {
		for _, when := range []string{"while it watches", "while it resumes"} {
			t.Run(change+" "+when, func(t *testing.T) {
				memnet.Bubble(t, func(t *testing.T) {
					s, keys := newGuarded(t)
					s.setPolicy(keys, fmt.Sprintf(policy, "true"))
					host := s.sockets().join("r", keys.hello("eve", "host"))
					ada := s.sockets().join("r", keys.hello("ada", "guest")).hello
					out := &cutSink{rev: ada.Rev}
					resume := func() (*watch.Stream, bool) {
						by := fsm.Caller{Kind: fsm.CallerPeer, Peer: ada.Peer, User: "ada"}
						st := s.hub.NewStream("r", out, new(watch.Inbox), s.limits.RemoteOf(new(http.Request)), by)
						st.Pinned, st.Session, st.Self = true, ada.Session, ada.Peer
						return st, st.Resume(ada.Session, out.rev)
					}
					st, resumed := resume()
					fs, bad := parseFilters(t, `[{}]`)
					if !resumed || bad != nil {
						t.Fatal(resumed, bad)
					}
					st.Watch(fs)
					defer st.Watch(nil)
					if when == "while it watches" {
						if _, _, err := st.Follow(); err != nil {
							t.Fatal(err)
						}
					}

					host.must(nil, "put", `"key":"secret","value":"before"`)
					if change == "role" {
						host.must(nil, "set_role", fmt.Sprintf(`"peer":%q,"role":"out"`, ada.Peer))
					} else {
						s.setPolicy(keys, fmt.Sprintf(policy, `["k"]`))
					}
					host.must(nil, "put", `"key":"k","value":"after"`)
					if _, _, err := st.Follow(); err == nil {
						t.Fatalf("no reset after %s", out.frames)
					}
					if !slices.ContainsFunc(out.frames, func(f string) bool { return strings.Contains(f, "before") }) {
						t.Errorf("an event from before the change is missing: %s", out.frames)
					}
					if _, resumed := resume(); resumed {
						t.Errorf("it resumes with a key that it may not read, after %s", out.frames)
					}
				})
			})
		}
	}
}

// A hello can reach a node after its client has given up on the connection, which the node may not notice for long.
func TestSocket_ALateHelloDoesNotEndTheConnectionInUse(t *testing.T) {
	for name, test := range map[string]struct {
		resumes bool
		other   uint64 // the id of the other hello; that of the first is 5
		want    int
	}{
		"a copy of a join":   {false, 5, wire.CloseNoQuorum},
		"a copy of a resume": {true, 5, wire.CloseNoQuorum},
		"an earlier resume":  {true, 4, wire.CloseNoQuorum},
		"a later resume":     {true, 6, wire.CloseReplaced},
	} {
		t.Run(name, func(t *testing.T) {
			memnet.Bubble(t, func(t *testing.T) {
				s := newSocketServer(t, Config{})
				hello := func(id uint64, members string) *wsClient {
					c := s.dial("r")
					c.id = id - 1
					c.ws.SetPingHandler(func(string) error { return nil }) // a pong would make a repeated join fail
					c.must(&c.hello, "hello", `"v":1,"client":"ada"`+comma(members))
					return c
				}
				members := ""
				if test.resumes {
					members = hello(1, "").resuming()
				}
				first := hello(5, members)
				if other := hello(test.other, members); other.hello.Peer != first.hello.Peer {
					t.Fatalf("the hellos got %s and %s", first.hello.Peer, other.hello.Peer)
				}
				s.wantClose(first, test.want)
			})
		})
	}
}
