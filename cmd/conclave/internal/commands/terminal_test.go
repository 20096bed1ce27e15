package commands

import (
	"strings"
	"testing"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

func TestOutput_foreign_text_stays_text(t *testing.T) {
	const text = "a\x1b[2J\nforged\r\u009b\u202e\x9b"
	value := []byte("[\n\"\u009b\u202e\"\r]")
	by := wire.By{Kind: "peer", Ref: text}
	peer, entry := wire.Peer{Name: text}, wire.Entry{Key: text, Value: value, By: by}
	update := client.Update{
		Snapshot: &wire.Snapshot{
			Session: "s", Peers: []wire.Peer{peer}, Stores: map[string][]wire.Entry{"default": {entry}},
		},
		Ephemeral: []wire.Ephemeral{{Topic: text, Data: value, From: by}},
	}
	for _, kind := range []string{"put", "delete", "lock", "peer", "message"} {
		update.Events = append(update.Events, wire.Event{
			Type: kind, Key: text, Value: value, By: &by, Owner: text, Peer: &peer, Topic: text, Data: value, From: &by,
		})
	}
	var out strings.Builder
	printUpdate(&out, &update, false)
	printEntry(&out, &entry)
	printRoom(&out, &client.RoomInfo{Room: text})
	report(&out, wire.Errorf(wire.Conflict, "%s", text).With("exists", true).With("value", text), false)
	printPolicies(&cli.Connection{}, &out, nil, wire.Policy{Rooms: text, Policy: []byte("{\"a\":\"\u202e\"}")})
	for line := range strings.Lines(out.String()) {
		if strings.ContainsAny(line, "\x1b\r\u009b\u202e") || strings.HasPrefix(line, "forged") {
			t.Errorf("it prints %q", line)
		}
	}
	if want := `["\u009b\u202e"]`; !strings.Contains(out.String(), want) {
		t.Errorf("got %s, want the value as %s", &out, want)
	}
	if name := "Zoë\u00a0李 👩\u200d🔬 \\ \""; cli.Printable(name) != name {
		t.Errorf("%q became %q", name, cli.Printable(name))
	}
}
