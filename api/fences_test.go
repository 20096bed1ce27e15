package api

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// fenceOf takes a lock with an awkward name in another room, and returns the header that names its grant.
func (s *testServer) fenceOf(as ...string) []string {
	grant := s.do("POST", "/v1/rooms/cron%2F1/locks/default/a=b%2C%20c?lasting=true", `{"ttl_ms":60000}`, as...).want(200)
	fence := wire.Fence{Room: "cron/1", Store: "default", Key: "a=b, c", Fence: grant.number("fence")}
	return []string{wire.HeaderFences, wire.FormatFences([]wire.Fence{fence})}
}

// A new route must be listed in routeRules, and then here.
func TestG4_EveryRouteChecksFencesOrRefusesThem(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		s.setPolicy(file, `{"roles":{}}`)
		as := file.operator()
		s.do("PUT", "/v1/rooms/r", "", as...).want(201)
		peer := s.joinOverHTTP(as...)[1]
		lost := append(s.fenceOf(as...), as...)
		s.do("DELETE", "/v1/rooms/cron%2F1", "", as...).want(200)
		rev, checked := s.store.View().Rev(), 0
		for _, x := range fencedRequests {
			r := s.do(x.method, "/v1/rooms/r"+strings.ReplaceAll(x.path, "PEER", peer), x.body, lost...)
			d := r.refused(x.want)
			if x.want == wire.StaleFence && (d["room"] != "cron/1" || d["key"] != "a=b, c") ||
				x.want == wire.BadRequest && d["field"] != wire.HeaderFences {
				t.Errorf("%s %s: %s", x.method, x.path, r.body)
			}
		}
		for name := range routeRules {
			method, path, _ := strings.Cut(name, " /v1/rooms/:room")
			if strings.Contains(name, ":room") && method != "GET" {
				checked++
				if !hasFencedRequest(method, path) {
					t.Errorf("fencedRequests lacks %s", name)
				}
			}
		}
		if checked == 0 || s.store.View().Rev() != rev {
			t.Errorf("%d routes have changed the revision from %d to %d", checked, rev, s.store.View().Rev())
		}
	})
}

var fencedRequests = []struct {
	method, path, body string
	want               wire.Code
}{
	{"PUT", "", `{"lasting":true}`, wire.StaleFence},
	{"PUT", "", `{"profile":"large","raise":true}`, wire.StaleFence},
	{"DELETE", "", "", wire.StaleFence},
	{"PUT", "/stores/s", `{"k":1}`, wire.StaleFence},
	{"PATCH", "/stores/s", `{"set":{"k":1}}`, wire.StaleFence},
	{"PUT", "/stores/s/keys/k", "1", wire.StaleFence},
	{"PATCH", "/stores/s/keys/k", `{"add":1}`, wire.StaleFence},
	{"DELETE", "/stores/s/keys/k", "", wire.StaleFence},
	{"POST", "/txn", moveToGame, wire.StaleFence},
	{"POST", "/locks/s/k", `{"ttl_ms":1000,"wait_ms":1000}`, wire.StaleFence},
	{"DELETE", "/locks/s/k?break", "", wire.StaleFence},
	{"POST", "/peers", `{"ttl_ms":1000}`, wire.StaleFence},
	{"PATCH", "/peers/PEER", `{"role":"host"}`, wire.StaleFence},
	{"DELETE", "/peers/PEER", "", wire.StaleFence},
	{"PUT", "/barred/eve", "", wire.StaleFence},
	{"DELETE", "/barred/eve", "", wire.StaleFence},
	{"POST", "/messages", `{"topic":"t","data":1}`, wire.StaleFence},
	{"POST", "/messages", `{"topic":"t","data":1,"ephemeral":true}`, wire.StaleFence},
	{"DELETE", "/messages/t/m1", "", wire.StaleFence},
	{"GET", "/stores/s/keys/k", "", wire.BadRequest},
	{"PUT", "/locks/s/k", `{"fence":1,"owner":"o"}`, wire.BadRequest},
	{"DELETE", "/locks/s/k?fence=1&owner=o", "", wire.BadRequest},
	{"PUT", "/peers/PEER/alive", "", wire.BadRequest},
}

// hasFencedRequest reports whether a request has the method, the first segment and the length of a route.
func hasFencedRequest(method, route string) bool {
	shape := func(path string) string {
		first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
		return fmt.Sprint(first, strings.Count(path, "/"))
	}
	for _, x := range fencedRequests {
		if x.method == method && shape(x.path) == shape(route) {
			return true
		}
	}
	return false
}

func TestG9_AFencedEndKeepsItsResponseWithoutItsLock(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		held := s.fenceOf()
		s.do("POST", "/v1/rooms/r/messages", `{"topic":"t","data":1,"ephemeral":true}`, held...).want(200)
		part := wire.BatchRequest{Method: "PUT", Path: keys + "k", Body: []byte("1"), Headers: map[string]string{held[0]: held[1]}}
		s.batch([]wire.BatchRequest{part})[0].want(201)
		end := append([]string{"Idempotency-Key", "end"}, held...)
		first := s.do("DELETE", "/v1/rooms/cron%2F1", "", end...).want(200)
		if retry := s.do("DELETE", "/v1/rooms/cron%2F1", "", end...).want(200); retry.body != first.body {
			t.Errorf("the retry got %s, and the request %s", retry.body, first.body)
		}
		s.do("DELETE", "/v1/rooms/cron%2F1", "", end[:2]...).refused(wire.BadRequest) // another request
		s.batch([]wire.BatchRequest{part})[0].refused(wire.StaleFence)
	})
}

func TestFences_Form(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.open("r")
		for _, text := range []string{
			"", "12", "r/k=1", "r/default/k", "r/default/k=0", "r/default/k=-1", "r/default/k=1,", "r/default/a/b=1",
			"r/default/%zz=1", "*/default/k=1", "r/default/k=9007199254740992", strings.Repeat("r/default/k=1,", 16) + "r/s/k=1",
		} {
			if d := s.do("PUT", keys+"k", "1", wire.HeaderFences, text).refused(wire.BadRequest); d["field"] != wire.HeaderFences {
				t.Errorf("%q: %v", text, d)
			}
		}
	})
}

func TestG13_FencesOfOtherRoomsAreForBackendsThatCoverThem(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		s.setPolicy(file, `{"roles":{"host":{"all":true}}}`)
		s.do("PUT", "/v1/rooms/r", "", file.operator()...).want(201)
		held := s.fenceOf(file.operator()...)
		host := []string{"Authorization", "Bearer " + file.token(token.Claims{User: "u", Role: "host", Rooms: []string{"*"}})}
		for _, body := range []string{`{"topic":"t","data":1}`, `{"topic":"t","data":1,"ephemeral":true}`} {
			for _, as := range [][]string{host, file.serverOf("r")} {
				s.do("POST", "/v1/rooms/r/messages", body, append(as, held...)...).refused(wire.Forbidden)
			}
			s.do("POST", "/v1/rooms/r/messages", body, append(file.serverOf("r", "cron/*"), held...)...).want(200)
		}
	})
}

func TestPassiveLock_EndsWithItsIdleRoom(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		s.do("PUT", "/v1/rooms/r", `{"idle_timeout_ms":5000}`).want(201)
		const path, body = "/v1/rooms/r/locks/default/owner", `{"ttl_ms":60000,"passive":true}`
		for _, r := range []reply{
			s.do("POST", path+"?lasting=true", body),
			s.do("POST", path, `{"ttl_ms":60000,"passive":true,"delay_ms":1}`),
		} {
			r.refused(wire.BadRequest)
		}
		s.do("POST", path, body).want(200)
		s.store.advance(6 * time.Second)
		s.do("GET", path, "").refused(wire.NoSession)
	})
}
