package integration

import (
	"errors"
	"testing"

	"conclave/client"
	"conclave/internal/memnet"
)

func TestKeptMessages(t *testing.T) { memnet.Bubble(t, testKeptMessages) }

func testKeptMessages(t *testing.T) {
	s, ctx := startServers(t), patience(t)
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ada, err := s.Dial().Join(ctx, "r", client.JoinOptions{Name: "Ada", Keep: map[string]int{"chat": 3}})
	check(nil, err)
	defer ada.Close()
	check(ada.Send(ctx, "chat", "a"))
	check(ada.Send(ctx, "chat", "b"))
	plain, err := ada.Watch(ctx, client.Messages("chat"))
	check(nil, err)
	own, err1 := ada.Mirror(ctx, client.KeptMessages("chat"))
	late, err2 := s.join("r").Mirror(ctx, client.KeptMessages())
	h := s.http()
	overHTTP, err3 := h.Mirror(ctx, "r", client.KeptMessages("chat"), client.Keys("k"))
	check(nil, errors.Join(err1, err2, err3))
	allShow := func(want string) {
		t.Helper()
		for i, m := range []*client.Mirror{own, late, overHTTP} {
			got := ""
			if err := m.Until(ctx, func() bool {
				got = ""
				for _, e := range m.Messages("chat") {
					got += string(e.Data[1])
				}
				return got == want
			}); err != nil {
				t.Fatalf("mirror %d shows %q, want %q", i, got, want)
			}
		}
	}
	allShow("ab")
	for i := range 3 {
		s.Port(i).Reset()
	}
	check(ada.Send(ctx, "chat", "c"))
	check(ada.Send(ctx, "chat", "d"))
	allShow("bcd")
	page, err := h.Messages(ctx, "r", "chat")
	if check(nil, err); len(page.Messages) != 3 || page.Messages[0].Name != "Ada" {
		t.Fatalf("the page has %+v", page.Messages)
	}
	check(ada.DeleteMessage(ctx, "chat", page.Messages[1].ID))
	check(h.DeleteMessage(ctx, "r", "chat", page.Messages[2].ID))
	check(h.Send(ctx, "r", "chat", "e"))
	allShow("be")

	// A watch that has not asked gets neither old messages, nor deletions, nor those of its own peer.
	for u, err := range plain.All(ctx) {
		if check(nil, err); u.Snapshot != nil && u.Snapshot.Messages == nil {
			continue
		}
		if len(u.Events) != 1 || string(u.Events[0].Data) != `"e"` {
			t.Errorf("the plain watch gets %+v", u)
		}
		break
	}
}
