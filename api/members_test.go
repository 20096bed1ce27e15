package api

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

const privatePolicy = `{"keep":{"chat":10},"roles":{
	"user":{"member":"member/$user","all":true},
	"visitor":{"join":"existing","read":true},
	"guest":{"join":true},
	"host":{"all":true}}}`

// club is the persistent room r under privatePolicy.
type club struct {
	*testServer
	keys *keyFile
}

func newClub(t *testing.T, members ...string) club {
	s, keys := newGuarded(t)
	s.store.advance(time.Second) // a deadline of 0 would be none
	s.setPolicy(keys, privatePolicy)
	c := club{s, keys}
	c.open(members...)
	return c
}

func (c club) backend(method, path, body string) reply {
	c.t.Helper()
	r := c.do(method, "/v1/rooms/r"+path, body, c.keys.as("app", "server")...)
	if r.status >= 300 {
		c.t.Fatalf("%s %s: %d %s", method, path, r.status, r.body)
	}
	return r
}

func (c club) open(members ...string) {
	c.t.Helper()
	c.backend("PUT", "", `{"lasting":true}`)
	for _, user := range members {
		c.add(user)
	}
}

func (c club) put(key, value string) { c.backend("PUT", "/stores/default/keys/"+key, value) }
func (c club) add(user string)       { c.put("member%2F"+user, "1") }
func (c club) remove(user string)    { c.backend("DELETE", "/stores/default/keys/member%2F"+user, "") }

// everywhere returns a token for all rooms.
func (c club) everywhere(user string) string {
	return c.keys.token(token.Claims{User: user, Role: "user", Rooms: []string{"*"}})
}

// leak writes the word secret in every way that reaches a watcher.
func (c club) leak() {
	c.put("secret", `"secret"`)
	c.backend("POST", "/messages", `{"topic":"chat","data":"secret"}`)
	c.backend("POST", "/messages", `{"topic":"news","data":"secret"}`)
	c.backend("POST", "/messages", `{"topic":"news","data":"secret","ephemeral":true}`)
	c.backend("POST", "/locks/default/secret-lock", `{"ttl_ms":1000,"owner":"o"}`)
	eve := c.sockets().join("r", c.keys.hello("eve", "host")+`,"name":"secret"`)
	eve.must(nil, "send", `"topic":"~presence","data":"secret","ephemeral":true`)
}

func isNotAMember(e *wire.Error) bool {
	return e != nil && e.Code == wire.Forbidden && e.Details["reason"] == "barred" && e.Details["action"] == "member"
}

func rawOf(frames []wsFrame) string {
	var all []string
	for _, f := range frames {
		all = append(all, f.raw)
	}
	return strings.Join(all, "\n")
}

// A stranger and a former member get from each route of a room what they would get if the room had never existed.
func TestG13_EachRouteRefusesWhoeverIsNotAMember(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "ada")
		peer, session := c.furnish(), c.store.View().Session("r").ID
		c.backend("PUT", "/barred/bob", "")
		c.remove("ada")
		asks := [][3]string{
			{"GET", "/stores/default/keys/k?consistency=stale"},
			{"PUT", "/stores/default/keys/member%2Fada?open_ms=1000", "1"},
			{"PUT", "/stores/default/keys/k?lasting=true", `"` + strings.Repeat("v", 1<<20+100) + `"`},
			{"PUT", "", `{"stores":{"default":{"member/ada":1,"member/bob":1}}}`},
			{"POST", "/txn", `{"then":[]}`},
			{"POST", "/txn", `{"then":[{"do":"get","room":"r2","key":"k"}]}`},
			{"POST", "/locks/default/held", `{"ttl_ms":1000,"wait_ms":1000,"owner":"o"}`},
			{"DELETE", "/locks/default/held?fence=1&owner=o"},
			{"GET", "/locks/default/held?fence=1"},
			{"POST", "/messages", `{"topic":"t","data":1,"ephemeral":true}`},
		}
		names := strings.NewReplacer(":room", "r", ":store", "default", ":key", "k", ":peer", peer, ":user", "nobody", ":id", "n9")
		for name, rule := range routeRules {
			method, path, _ := strings.Cut(name, " ")
			if path, ok := strings.CutPrefix(names.Replace(cmp.Or(rule.path, path)), "/v1/rooms/r"); ok && len(rule.who) > 0 {
				asks = append(asks, [3]string{method, path, rule.body})
			}
		}
		before := c.store.View().Rev()
		for _, user := range []string{"ada", "bob"} {
			bearer := []string{"Authorization", "Bearer " + c.everywhere(user)}
			for i, a := range asks {
				for _, headers := range [][]string{
					nil,
					{"Idempotency-Key", fmt.Sprint("i", i)},
					{protocol.HeaderSession, session},
					{protocol.HeaderPeer, peer, protocol.HeaderPeerKey, "wrong"},
				} {
					renews := a[0] == "PUT" && (strings.HasPrefix(a[1], "/locks") || strings.HasPrefix(a[1], "/peers"))
					if slices.Contains(headers, "Idempotency-Key") && (a[0] == "GET" || renews) {
						continue
					}
					ask := func(room string) reply {
						return c.do(a[0], "/v1/rooms/"+room+a[1], a[2], slices.Concat(headers, bearer)...)
					}
					used, unused := ask("r"), ask("unused")
					if used.body != unused.body || !maps.EqualFunc(used.header, unused.header, slices.Equal) {
						t.Errorf("%.80q with %v:\n%v %s\n%v %s", a, headers, used.header, used.body, unused.header, unused.body)
					}
					forBackends := strings.Contains(used.body, `"action":"inspect"`) || strings.Contains(used.body, `"action":"other_rooms"`)
					if headers == nil && !strings.Contains(used.body, `"action":"member"`) && !forBackends {
						t.Errorf("%.80q: %d %s", a, used.status, used.body)
					}
				}
			}
			batch := func(room string) string {
				const body = `{"requests":[{"method":"GET","path":"/v1/rooms/%s/stores/default"},{"method":"POST","path":"/v1/rooms/%[1]s/txn","body":{"then":[]}}]}`
				return c.do("POST", "/v1/batch", fmt.Sprintf(body, room), bearer...).body
			}
			if got := batch("r"); got != batch("unused") || strings.Count(got, `"action":"member"`) != 2 {
				t.Errorf("a batch: %s", got)
			}
			for _, path := range []string{"/v1/rooms", "/v1/sessions", "/v1/events?prefix=r"} {
				c.do("GET", path, "", bearer...).refused(wire.Forbidden)
			}
			c.do("GET", "/v1/caller", "", bearer...).want(200) // it is about no room
			for _, room := range []string{"r", "unused"} {
				for _, hello := range []string{
					`"lasting":true`, `"observe":true`, fmt.Sprintf(`"observe":true,"resume":{"session":%q,"rev":1}`, session),
					fmt.Sprintf(`"resume":{"session":%q,"peer":%q,"key":"wrong"}`, session, peer),
				} {
					socket := c.sockets().dial(room)
					if f := socket.do("hello", fmt.Sprintf(`"v":1,"token":%q,%s`, c.everywhere(user), hello)); !isNotAMember(f.Error) {
						t.Errorf("%s in %s: %s", hello, room, f.raw)
					}
					c.sockets().wantClose(socket, wire.CloseRemoved)
				}
			}
		}
		if c.store.View().Rev() != before {
			t.Error("a refused request has changed something")
		}
	})
}

// A verb that is on its way during the removal is refused, or gets no response before the socket closes.
func TestG13_NoVerbServesAFormerMember(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t)
		peer := c.furnish()
		for do, rule := range verbRules {
			for _, observes := range []bool{false, true} {
				c.add("ada")
				ada := c.sockets().join("r", fmt.Sprintf(`%s,"observe":%t`, c.keys.hello("ada", "user"), observes))
				ada.send("delete", `"key":"member/ada"`)
				id := ada.send(do, strings.ReplaceAll(rule.members, "PEER", peer))
				if code := ada.closeCode(); code != wire.CloseRemoved && do != "leave" {
					t.Errorf("%s (observer: %t): close code %d", do, observes, code)
				}
				synctest.Wait() // or the verb could reach the log when she is a member again
				for _, f := range ada.other {
					harmless := do == "leave" || do == "ping" || do == "cancel" || do == "writes" && strings.Contains(f.raw, `"member"`)
					if f.ID == id && f.Error == nil && !harmless {
						t.Errorf("%s (observer: %t): %s", do, observes, f.raw)
					}
				}
			}
		}
	})
}

// watcherKinds are hellos that take different paths through the hub.
var watcherKinds = []string{
	`"watch":[{}]`, `"watch":[{}],"interval_ms":1000`, `"watch":[{"keys":["before","secret"]}],"peer_count":true`,
	`"watch":[{"keys":["before","secret"]},{"topics":["*"]}],"deltas":true`, `"rights":true`,
}

func TestG13_EveryWayOfRemovalEndsEveryWatcher(t *testing.T) {
	for way, remove := range map[string]func(club){
		"delete":  func(c club) { c.remove("ada") },
		"prefix":  func(c club) { c.backend("POST", "/txn", `{"then":[{"do":"delete","prefix":"member/"}]}`) },
		"replace": func(c club) { c.backend("PUT", "/stores/default", `{"other":1}`) },
		"merge":   func(c club) { c.backend("PATCH", "/stores/default", `{"delete":["member/ada"]}`) },
		"ttl": func(c club) {
			c.put("member%2Fada?ttl_ms=1000", "1")
			c.store.advance(time.Second)
		},
		"binding": func(c club) {
			host := c.sockets().join("r", c.keys.hello("eve", "host"))
			host.must(nil, "put", `"key":"member/ada","value":1,"bind":true`)
			host.must(nil, "leave", "")
		},
		"another room": func(c club) {
			all := c.keys.token(token.Claims{User: "app", Role: "server", Rooms: []string{"*"}})
			c.do("POST", "/v1/rooms/other/txn", `{"then":[{"do":"delete","room":"r","key":"member/ada"}]}`, "Authorization", "Bearer "+all).want(200)
		},
	} {
		memnet.Run(t, way, func(t *testing.T) {
			c := newClub(t, "ada")
			var sockets []*wsClient
			for _, kind := range watcherKinds {
				for _, observes := range []bool{false, true} {
					sockets = append(sockets, c.sockets().join("r", fmt.Sprintf(`%s,"observe":%t,%s`, c.keys.hello("ada", "user"), observes, kind)))
				}
			}
			sockets[1].must(nil, "tally", `"prefix":"sec"`)
			events := c.sockets().eventsWith("r", "", c.keys.as("ada", "user")...)
			c.put("before", "1")
			began := time.Now()
			remove(c)
			c.store.advance(0)
			c.leak()
			for i, socket := range sockets {
				c.sockets().wantClose(socket, wire.CloseRemoved)
				got := rawOf(socket.other)
				if strings.Contains(got, "secret") || strings.Contains(got, `"type":"delete"`) || i < 8 && !strings.Contains(got, "before") {
					t.Errorf("socket %d got %s", i, got)
				}
			}
			if all, err := io.ReadAll(events.lines); err != nil || strings.Contains(string(all), "secret") || !strings.Contains(string(all), "before") {
				t.Errorf("the event stream got %s, %v", all, err)
			}
			if took := time.Since(began); took > 0 {
				t.Errorf("the watchers were closed after %v", took)
			}
			c.store.View().Session("r").Peers(func(p *fsm.Peer) bool {
				if p.User == "ada" {
					t.Errorf("%+v has stayed", p)
				}
				return true
			})
		})
	}
}

func TestG13_AMemberWhoRemovesHerselfGetsTheEventAndTheResponse(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t)
		for _, kind := range watcherKinds[:2] {
			for _, observes := range []bool{false, true} {
				for do, members := range map[string]string{
					"delete": `"key":"member/ada"`, "writes": `"writes":[{"do":"put","key":"k","value":1},{"do":"delete","key":"member/ada"}]`,
				} {
					c.add("ada")
					ada := c.sockets().join("r", fmt.Sprintf(`%s,"observe":%t,%s`, c.keys.hello("ada", "user"), observes, kind))
					ada.must(nil, do, members)
					if got := ada.takeEvents(); !slices.Contains(got, "delete member/ada") {
						t.Errorf("%s with %s: before the response came %v", do, kind, got)
					}
					c.sockets().wantClose(ada, wire.CloseRemoved)
				}
			}
		}
		c.add("ada")
		c.do("DELETE", "/v1/rooms/r/stores/default/keys/member%2Fada", "", c.keys.as("ada", "user")...).want(200)
	})
}

func TestG13_AFormerMemberKeepsNoLockAndNoRememberedResponse(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "ada")
		ada := c.keys.as("ada", "user")
		c.put("k", "1")
		read := func() reply {
			return c.do("POST", "/v1/rooms/r/txn", `{"then":[{"do":"get","key":"k"}]}`, append(ada, "Idempotency-Key", "once")...)
		}
		read().want(200)
		c.do("POST", "/v1/rooms/r/locks/default/pen", `{"ttl_ms":9000,"owner":"o"}`, ada...).want(200)
		renewal := fmt.Sprintf(`{"fence":%d,"owner":"o"}`, c.store.View().Rev())
		c.do("PUT", "/v1/rooms/r/locks/default/pen", renewal, ada...).want(200)
		p := c.sockets().join("r", c.keys.hello("ada", "user")).hello
		c.remove("ada")
		for _, r := range []reply{
			read(), c.do("PUT", "/v1/rooms/r/locks/default/pen", renewal, ada...),
			c.do("GET", "/v1/rooms/r/stores/default", "", append(ada, protocol.HeaderPeer, p.Peer, protocol.HeaderPeerKey, p.ResumeKey)...),
		} {
			if d := r.refused(wire.Forbidden); d["action"] != "member" || d["reason"] != "barred" {
				t.Errorf("got %s", r.body)
			}
		}
		c.do("GET", "/v1/rooms/r/stores/default", "", protocol.HeaderPeer, p.Peer, protocol.HeaderPeerKey, p.ResumeKey).want(401)
	})
}

func TestG13_AMemberWhoIsAddedAgainResumesWithAReset(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "ada")
		old := c.sockets().join("r", c.keys.hello("ada", "user"))
		session, rev := old.hello.Session, c.store.View().Rev()
		c.remove("ada")
		c.leak()
		c.put("secret", `"meanwhile"`)
		c.add("ada")
		for _, resume := range []string{
			fmt.Sprintf(`"resume":{"session":%q,"rev":%d,"peer":%q,"key":%q}`, session, rev, old.hello.Peer, old.hello.ResumeKey),
			fmt.Sprintf(`"resume":{"session":%q,"rev":%d},"observe":true`, session, rev),
		} {
			ada := c.sockets().join("r", c.keys.hello("ada", "user")+`,"watch":[{"keys":["secret"]},{"topics":["news"]}],`+resume)
			ada.must(nil, "ping", "")
			got := rawOf(ada.other)
			if ada.hello.StreamResumed || ada.hello.PeerResumed || !strings.Contains(got, `"reset"`) ||
				!strings.Contains(got, "meanwhile") || strings.Contains(got, `"events"`) {
				t.Errorf("%s: got %+v and %s", resume, ada.hello, got)
			}
		}
		events := c.sockets().eventsWith("r", "", append(c.keys.as("ada", "user"), "Last-Event-ID", fmt.Sprint(session, ".", rev))...)
		if first := events.next(); first.Reset == "" {
			t.Errorf("the event stream begins with %s", first.raw)
		}
		if kept := c.do("GET", "/v1/rooms/r/messages/chat", "", c.keys.as("ada", "user")...); !strings.Contains(kept.body, "secret") {
			t.Errorf("the kept messages are %s", kept.body)
		}
	})
}

func TestG13_MembersGetTheLastEventsOfASession(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "ada")
		hello := c.keys.hello("ada", "user") + `,"watch":[{}],"interval_ms":1000`
		peer, observer := c.sockets().join("r", hello), c.sockets().join("r", hello+`,"observe":true`)
		c.put("first", "1")
		c.put("last", "1")
		observer.must(nil, "end", "")
		c.sockets().wantClose(peer, wire.CloseSessionEnded)
		c.sockets().wantClose(observer, wire.CloseRemoved)
		for _, socket := range []*wsClient{peer, observer} {
			if got := rawOf(socket.other); !strings.Contains(got, `"last"`) || !strings.Contains(got, `"ended"`) {
				t.Errorf("got %s", got)
			}
		}
	})
}

func TestG13_AnAssignedRoleIsNoWayOutOfTheList(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "ada")
		ada := c.sockets().join("r", c.keys.hello("ada", "user"))
		ada.must(nil, "set_role", fmt.Sprintf(`"peer":%q,"role":"host"`, ada.hello.Peer))
		c.remove("ada")
		c.sockets().wantClose(ada, wire.CloseRemoved)
		c.do("GET", keys0, "", c.keys.as("ada", "user")...).refused(wire.Forbidden)
	})
}

func TestG13_ANewMemberLineClosesTheSocketsOfStrangers(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t, "bob")
		c.setPolicy(c.keys, `{"roles":{"user":{"all":true}}}`)
		ada, bob := c.sockets().join("r", c.keys.hello("ada", "user")), c.sockets().join("r", c.keys.hello("bob", "user"))
		c.setPolicy(c.keys, privatePolicy)
		c.sockets().wantClose(ada, wire.CloseRemoved)
		ada.ws.Close()
		synctest.Wait()
		c.store.advance(time.Minute)
		bob.must(nil, "put", `"key":"k","value":1`)
		if p := c.store.View().Session("r").Peer(ada.hello.Peer); p != nil {
			t.Errorf("%+v has stayed beyond its grace period", p)
		}
	})
}

func TestG13_AVisitorJoinsOnlyAnExistingSession(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		c := newClub(t)
		c.sockets().join("r", c.keys.hello("ada", "visitor"))
		c.backend("DELETE", "", "")
		e := c.sockets().dial("r").fails(wire.Forbidden, "hello", `"v":1,`+c.keys.hello("ada", "visitor"))
		d := c.do("POST", "/v1/rooms/r/peers", `{"ttl_ms":1000}`, c.keys.as("ada", "visitor")...).refused(wire.Forbidden)
		if !strings.Contains(e.Message, "no session") || d["reason"] != "existing" || c.store.View().Session("r") != nil {
			t.Errorf("got %+v and %v", e, d)
		}
	})
}
