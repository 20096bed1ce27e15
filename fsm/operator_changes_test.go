package fsm

import (
	"bytes"
	"fmt"
	"testing"
)

// reopen replaces the world's state with one that was read from its snapshot.
func (w *world) reopen() {
	w.t.Helper()
	var snapshot bytes.Buffer
	if err := w.s.Publish().WriteSnapshot(&snapshot); err != nil {
		w.t.Fatal(err)
	}
	s, err := ReadSnapshot(&snapshot)
	if err != nil {
		w.t.Fatal(err)
	}
	w.s = s
}

func TestOutbox_WhatRules3HaveStoredStaysAndCannotGrow(t *testing.T) {
	w := newWorldAt(t, ThirdRules)
	w.must(Command{Kind: CommandLimits, Limits: &Totals{Bytes: 4 << 20}})
	w.setWebhook("h", WebhookSettings{MaxBytes: 3 << 20})
	for i := range 30 {
		w.finish(fmt.Sprint("old-", i), 60_000)
	}
	stored, _ := w.s.Publish().AllOutboxes()
	w.rules = fullOutboxesStay
	w.fill("r", Caller{}, 1)
	w.reopen()
	w.fill("r", Caller{}, 2)
	if got := holding(w.s.Publish(), "h", "old-"); got != 30 {
		t.Fatalf("%d of 30 results are left", got)
	}
	w.finish("new", 50_000)
	v := w.s.Publish()
	if held, _ := v.AllOutboxes(); held > stored || holding(v, "h", "") != 30 {
		t.Errorf("the outbox holds %d results with %d bytes, and had 30 with %d", holding(v, "h", ""), held, stored)
	}
	delivered := Report{Fate: FateDelivered}
	for _, n := range notices(v, "h") {
		delivered.Numbers = append(delivered.Numbers, n.Number)
	}
	w.report("h", delivered)
	if _, most := w.s.Publish().AllOutboxes(); most != 1<<20 {
		t.Errorf("the empty outboxes may hold %d bytes, want their share", most)
	}
}

func TestWebhook_ADeletionIsRememberedUntilItIsSetAgain(t *testing.T) {
	for rules, want := range map[int]bool{FourthRules: false, webhookDeletionsLast: true} {
		w := newWorldAt(t, rules)
		w.setWebhook("h", WebhookSettings{})
		w.must(Command{Kind: CommandWebhook, Webhook: &WebhookChange{Do: WebhookDelete, Name: "h"}})
		w.reopen()
		before := w.s.Publish()
		w.setWebhook("h", WebhookSettings{})
		if before.WebhookDeleted("h") != want || w.s.Publish().WebhookDeleted("h") {
			t.Errorf("rules %d: deleted: %v, and after it was set again: %v", rules, before.WebhookDeleted("h"),
				w.s.Publish().WebhookDeleted("h"))
		}
	}
}

func TestRevoke_ALeakedKeySignsNothingEverAgain(t *testing.T) {
	w := newWorld(t)
	leak := Command{Kind: CommandRevoke, Revoke: &Revoke{Key: "app", Leaked: true}}
	w.must(leak)
	w.must(Command{Kind: CommandRevoke, Revoke: &Revoke{Key: "app", For: 1}}) // does not shorten it
	w.now += 1000 * 24 * 3_600_000
	w.must(Command{Kind: CommandRevoke, Revoke: &Revoke{User: "bob", For: 1}}) // drops those that are over
	w.reopen()
	issued := w.wall()/1000 + 3600
	if !w.s.revoked("ada", &Token{Key: "app", Issued: issued}) || w.s.revoked("ada", &Token{Key: "app-2"}) {
		t.Error("want only the tokens of the leaked key refused")
	}
}
