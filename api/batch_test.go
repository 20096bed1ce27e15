package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// partFor makes a part of a batch; headers are names and values in turn.
func partFor(method, path, body string, headers ...string) wire.BatchRequest {
	p := wire.BatchRequest{Method: method, Path: path, Headers: map[string]string{}}
	if body != "" {
		p.Body = json.RawMessage(body)
	}
	for pair := range slices.Chunk(headers, 2) {
		p.Headers[pair[0]] = pair[1]
	}
	return p
}

// batch sends a batch, and returns the response to each part as if it had come alone.
func (s *testServer) batch(parts []wire.BatchRequest, headers ...string) (replies []reply) {
	s.t.Helper()
	var got wire.BatchResponses
	body := s.do("POST", "/v1/batch", string(protocol.Marshal(wire.Batch{Requests: parts})), headers...).want(200).body
	if err := json.Unmarshal([]byte(body), &got); err != nil || len(got.Responses) != len(parts) {
		s.t.Fatalf("got %.300s for %d parts: %v", body, len(parts), err)
	}
	for _, r := range got.Responses {
		header := http.Header{"Content-Type": {"application/problem+json"}} // for reply.refused
		for name, value := range r.Headers {
			header.Set(name, value)
		}
		replies = append(replies, reply{s.t, r.Status, header, string(r.Body)})
	}
	return replies
}

func TestBatch_EachPartIsAnsweredAsIfItHadComeAlone(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		alone, batched := newTestServer(t, Config{}), newTestServer(t, Config{})
		alone.open("r")
		batched.open("r")
		for _, p := range []wire.BatchRequest{
			partFor("PUT", keys+"a%2Fb", `1.50`, "If-None-Match", "*"),
			partFor("PUT", keys+"a%2Fb", `2`, "If-None-Match", "*"),
			partFor("PUT", keys+"nothing", `null`),
			partFor("PUT", keys+"twice", `{"a":1,"a":2}`),
			partFor("PUT", keys+"empty", ""),
			partFor("GET", keys+"a%2Fb?raw", ""),
			partFor("GET", keys+"a%2Fb", "", "If-None-Match", `"2"`),
			partFor("GET", keys+"absent?consistency=stale", ""),
			partFor("GET", keys+"a?typo=1", ""),
			partFor("PATCH", keys+"o", `{"a":1}`, "Content-Type", "application/merge-patch+json"),
			partFor("PATCH", keys+"n", `{"add":2}`, "Idempotency-Key", "once"),
			partFor("PATCH", keys+"n", `{"add":2}`, "Idempotency-Key", "once"),
			partFor("DELETE", keys+"o", "", "Conclave-Session", "snone"),
			partFor("POST", "/v1/rooms/r/txn", `{"then":[{"do":"add","key":"n","by":1}]}`),
			partFor("PATCH", "/v1/rooms/r/stores/s", `{"set":{"x":1}}`),
			partFor("POST", locks+"pen", `{"owner":"o","ttl_ms":60000,"wait_ms":0}`),
			partFor("PUT", locks+"pen", `{"owner":"p","fence":1}`),
			partFor("DELETE", locks+"pen?break", ""),
			partFor("PUT", "/v1/rooms/closed/stores/default/keys/k", "1"),
		} {
			var headers []string
			for name, value := range p.Headers {
				headers = append(headers, name, value)
			}
			want, got := alone.do(p.Method, p.Path, string(p.Body), headers...), batched.batch([]wire.BatchRequest{p})[0]
			holder := func(r reply) string { // it is made from the session's random salt
				before, _, _ := strings.Cut(r.body, `"h:`)
				return before
			}
			if got.status != want.status || holder(got) != holder(want) {
				t.Errorf("%s %s: got %d %s, want %d %s", p.Method, p.Path, got.status, got.body, want.status, want.body)
			}
			for _, name := range []string{"Conclave-Rev", "Conclave-Session", "ETag"} {
				if got.header.Get(name) != want.header.Get(name) {
					t.Errorf("%s %s: got the headers %v, want %v", p.Method, p.Path, got.header, want.header)
				}
			}
		}
		const counted = `method="PATCH",route="/v1/rooms/:room/stores/:store/keys/:key"} 3`
		if !strings.Contains(batched.do("GET", "/metrics", "").body, counted) {
			t.Errorf("the metrics lack %s", counted)
		}
	})
}

func TestG9_ARetryMayLeaveOrJoinABatch(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		var parts []wire.BatchRequest
		for i := range 100 {
			parts = append(parts, partFor("PATCH", keys+"n", `{"add":1}`, "Idempotency-Key", fmt.Sprint("add", i)))
		}
		first, again := s.batch(parts), s.batch(parts)
		for i := range parts {
			alone := s.do("PATCH", keys+"n", `{"add":1}`, "Idempotency-Key", fmt.Sprint("add", i))
			if again[i].number("value") != first[i].number("value") || alone.number("rev") != first[i].number("rev") {
				t.Errorf("got %s, then %s and %s", first[i].body, again[i].body, alone.body)
			}
		}
		if got := s.do("GET", keys+"n?raw", "").body; got != "100" {
			t.Errorf("the sum is %s", got)
		}
	})
}

func TestBatch_RefusesWhatItMayNotCarry(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		before := s.store.View().Rev()
		bad := []wire.BatchRequest{
			partFor("POST", locks+"pen", `{"ttl_ms":1000,"wait_ms":1}`),
			partFor("GET", "/v1/rooms/r/events", ""),
			partFor("GET", "/v1/events", ""),
			partFor("GET", "/v1/rooms/r/socket", ""),
			partFor("DELETE", "/v1/rooms/r", ""),
			partFor("PUT", "/v1/policy?rooms=*", `{"roles":{}}`),
			partFor("GET", "/v1/cluster", ""),
			partFor("GET", "/v1", ""),
			partFor("POST", "/v1/batch", `{"requests":[]}`),
			partFor("HEAD", keys+"k", ""),
			partFor("", keys+"k", ""),
			partFor("GET", "", ""),
			partFor("GET", "/%zz", ""),
			partFor("GET", "http://localhost"+keys+"k", ""),
			partFor("PUT", keys+"k", "1", "x-forwarded-for", "192.0.2.1"),
			partFor("PUT", keys+"k", "1", "X-Request-ID", "a\nb"),
		}
		replies := s.batch(append(bad, partFor("GET", "/v1/rooms/r/locks", "")))
		for _, r := range replies[:len(bad)] {
			r.refused(wire.BadRequest)
		}
		replies[len(bad)].want(200)

		put := `{"method":"PUT","path":"` + keys + `k","body":1}`
		for _, body := range []string{
			"", "[]", `{"requests":[]}`, `{"requests":[` + put, `{"requests":[` + put + `]}x`, `{"requests":[` + put + `,1]}`,
			`{"requests":[` + put + `],"atomic":true}`, `{"requests":[` + put + `,{"url":"/"}]}`,
			`{"requests":[` + put + `],"requests":[` + put + `]}`, `{"requests":[` + put + `,{"headers":{"a":1}}]}`,
		} {
			s.do("POST", "/v1/batch", body).refused(wire.BadRequest)
		}
		s.do("POST", "/v1/batch", `{"requests":[`+put+`]}`, "Idempotency-Key", "k").refused(wire.BadRequest)
		many := `{"requests":[` + strings.Repeat(put+",", 256) + put + `]}`
		if details := s.do("POST", "/v1/batch", many).refused(wire.LimitExceeded); details["limit"] != "batch_parts" {
			t.Errorf("got %v", details)
		}
		if after := s.store.View().Rev(); after != before {
			t.Errorf("a refused request has changed something")
		}
	})
}

func TestG13_EachPartOfABatchIsAuthorized(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, signer := newGuarded(t)
		s.setPolicy(signer, `{"roles":{"guest":{"read":true,"write":["mine"]}}}`)
		s.do("PUT", "/v1/rooms/r", "", signer.operator()...).want(201)
		s.do("PUT", "/v1/rooms/other", "", signer.operator()...).want(201)
		parts := []wire.BatchRequest{
			partFor("PUT", keys+"mine", "1"),
			partFor("PUT", keys+"theirs", "1"),
			partFor("PUT", "/v1/rooms/other/stores/default/keys/mine", "1"),
			partFor("PUT", keys+"mine", "1", "Conclave-Audit", "note"),
		}
		replies := s.batch(parts, signer.as("ada", "guest")...)
		replies[0].want(201)
		for _, r := range replies[1:] {
			r.refused(wire.Forbidden)
		}
		audited := s.batch(parts[3:], signer.as("app", "server")...)[0].want(200)
		if audited.header.Get("X-Request-ID") == "" {
			t.Errorf("the audited write has no request id: %v", audited.header)
		}
		revoked := []string{"Authorization", "Bearer " + signer.token(token.Claims{User: "bob", Role: "server", Rooms: []string{"r"}})}
		s.do("POST", "/v1/policy/revoke", `{"user":"bob"}`, signer.operator()...).want(200)
		s.batch(parts[:1], revoked...)[0].refused(wire.Unauthenticated)
	})
}

func TestBatch_PartsCountAgainstRateLimits(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		signer := newKeyFile(t)
		s := newTestServer(t, Config{Auth: signer.Verifier, TokenWritesPerS: 1, TokenWritesBurst: 5})
		s.do("PUT", "/v1/rooms/r", "", signer.operator()...).want(201)
		applied := 0
		for _, r := range s.batch(slices.Repeat([]wire.BatchRequest{partFor("PUT", keys+"k", "1")}, 20), signer.as("app", "server")...) {
			if r.status < 300 {
				applied++
			} else if r.refused(wire.RateLimited); r.header.Get("Retry-After") == "" {
				t.Errorf("no Retry-After in %v", r.header)
			}
		}
		if applied != 5 {
			t.Errorf("%d writes were applied, want the burst of 5", applied)
		}
	})
}

func TestBatch_WhatDoesNotFitIsToldToComeAlone(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newTestServer(t, Config{})
		s.open("r")
		large := `"` + strings.Repeat("x", 40<<10) + `"`
		s.do("PUT", keys+"large", large).want(201)
		s.do("PUT", keys+"small", "1").want(201)
		comesAlone := func(r reply) {
			t.Helper()
			if details := r.refused(wire.LimitExceeded); details["limit"] != "batch_bytes" {
				t.Errorf("got %s", r.body)
			}
		}
		before := s.store.View().Rev()
		replies := s.batch([]wire.BatchRequest{
			partFor("PUT", keys+"copy", large),
			partFor("POST", "/v1/rooms/r/txn", `{"then":[{"do":"get","key":"large"},{"do":"put","key":"k","value":1}]}`),
		})
		comesAlone(replies[0])
		comesAlone(replies[1])
		if s.store.View().Rev() != before {
			t.Error("a write that must come alone was applied")
		}

		parts := slices.Repeat([]wire.BatchRequest{partFor("GET", keys+"large", ""), partFor("GET", keys+"small", "")}, 128)
		fitted := 0
		for pair := range slices.Chunk(s.batch(parts), 2) {
			if pair[1].want(200); pair[0].status == 200 {
				fitted++
			} else {
				comesAlone(pair[0])
			}
		}
		if fitted != 19 { // 256 × 3 KiB to share, and 39 KiB for each
			t.Errorf("%d large values have fitted", fitted)
		}

		// The list grows while the batch runs, and each write that was applied must get its result.
		item := `{"append":["` + strings.Repeat("y", 500) + `"]}`
		applied := 0
		for _, r := range s.batch(slices.Repeat([]wire.BatchRequest{partFor("PATCH", keys+"list", item)}, 100)) {
			if r.status < 300 {
				applied++
			} else {
				comesAlone(r)
			}
		}
		if version := s.do("GET", keys+"list", "").number("version"); applied == 0 || int(version) != applied {
			t.Errorf("%d writes have succeeded, and the version is %d", applied, version)
		}
		addr := s.limits.ClientAddress(&http.Request{RemoteAddr: "127.0.0.1:1"})
		if requests, answers := s.limits.Requests.SharesWanted(addr), s.limits.Answers.SharesWanted(addr); requests+answers != 0 {
			t.Errorf("the batches still hold %v and %v of the budgets", requests, answers)
		}
	})
}
