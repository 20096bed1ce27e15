package api

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

func (s *testServer) lockFor(room, key string, headers ...string) wire.Renewal {
	s.t.Helper()
	path := "/v1/rooms/" + room + "/locks/default/" + key + "?lasting=true"
	fence := s.do("POST", path, `{"owner":"o","ttl_ms":60000}`, headers...).want(200).number("fence")
	return wire.Renewal{Room: room, Key: key, Fence: fence, Owner: "o"}
}

func (s *testServer) notRenewed(locks []wire.Renewal, headers ...string) string {
	s.t.Helper()
	body := string(protocol.Marshal(wire.Renewals{Locks: locks}))
	return fmt.Sprint(s.do("POST", "/v1/renewals", body, headers...).want(200).members()["not_renewed"])
}

func TestG5_Renewals_OneRefusedItemDoesNotAffectTheOthers(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		all, some := file.serverOf("*"), file.serverOf("a", "b")
		a, b, uncovered := s.lockFor("a", "k", all...), s.lockFor("b", "k", all...), s.lockFor("c", "k", all...)
		locks := []wire.Renewal{uncovered, a, a, a, a, a, a, b}
		locks[2].Fence++
		locks[3].Owner = "p"
		locks[4].Session = "s0"
		locks[5].Store = "other"
		locks[6].Session = s.store.View().Session("a").ID
		if got := s.notRenewed(locks, some...); got != "[0 2 3 4 5]" {
			t.Errorf("not renewed: %s", got)
		}
		for ref := range s.store.renewed {
			if ref.Room == "c" {
				t.Error("a lock outside of the token's rooms was extended")
			}
		}
		if got := s.notRenewed([]wire.Renewal{a}, file.operator()...); got != "[0]" {
			t.Errorf("with the token of another user: %s", got)
		}
		if got := s.notRenewed([]wire.Renewal{a, uncovered}, all...); got != "[]" {
			t.Errorf("with a token for all rooms: %s", got)
		}
		s.do("POST", "/v1/policy/revoke", `{"user":"app"}`, file.operator()...).want(200)
		if got := s.notRenewed([]wire.Renewal{a, b}, all...); got != "[0 1]" {
			t.Errorf("with a revoked token: %s", got)
		}
	})
}

func TestRenewals_Form(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, unhurried())
		one := string(protocol.Marshal(wire.Renewals{Locks: []wire.Renewal{s.lockFor("a", "k")}}))
		for _, body := range []string{
			``, `{}`, `{"locks":[]}`, `{"locks":[{"room":"a","key":"k","owner":"o"}]}`, one + one,
			strings.Replace(one, `"key"`, `"ttl_ms":1,"key"`, 1),
			strings.Replace(one, `"key"`, `"key":"other","key"`, 1), strings.Replace(one, `"key"`, `"Key"`, 1),
			strings.Replace(one, `"locks"`, `"locks":[],"locks"`, 1), strings.Replace(one, `"locks"`, `"LOCKS"`, 1),
			one + "}",
		} {
			s.do("POST", "/v1/renewals", body).refused(wire.BadRequest)
		}
		s.do("POST", "/v1/renewals", one, protocol.HeaderSession, "s1").refused(wire.BadRequest)
		for size, status := range map[int]int{wire.MaxRenewalsBytes: 200, limit.FreeBytes + 1: 413} {
			body := one + strings.Repeat(" ", size-len(one))
			s.do("POST", "/v1/renewals", body).want(status)
			unsized := io.MultiReader(strings.NewReader(body))
			chunked, _ := http.NewRequestWithContext(t.Context(), "POST", s.http.URL+"/v1/renewals", unsized)
			chunked.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(body)), nil }
			s.send(chunked).want(status)
		}
	})
}
