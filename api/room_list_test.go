package api

import (
	"fmt"
	"slices"
	"testing"

	"conclave/access/token"
	"conclave/api/internal/rooms"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestListRooms_LooksOnlyAtTheTenantsRooms(t *testing.T) {
	memnet.Bubble(t, testListRooms_LooksOnlyAtTheTenantsRooms)
}

func testListRooms_LooksOnlyAtTheTenantsRooms(t *testing.T) {
	s, keys := newGuarded(t)
	all := []string{"a", "ab", "b-1", "b-2", "b-21", "c", "c1", "z"}
	for i := range 300 {
		all = append(all, fmt.Sprint("other-", i))
	}
	open, _ := s.svc.NewSession("", 300_000)
	for _, room := range all {
		if _, err := s.store.Do(t.Context(), &fsm.Command{Kind: fsm.CommandOpen, Room: room, Open: open}); err != nil {
			t.Fatal(err)
		}
	}
	text := keys.token(token.Claims{User: "app", Role: "server", Rooms: []string{"z", "c", "b-2*", "b-*", "a*", "a", "y*"}})
	for query, want := range map[string][]string{
		"":                   {"a", "ab", "b-1", "b-2", "b-21", "c", "z"},
		"?sort=peers":        {"a", "ab", "b-1", "b-2", "b-21", "c", "z"},
		"?after=b-2&limit=2": {"b-21", "c"},
		"?after=c":           {"z"},
		"?prefix=b":          {"b-1", "b-2", "b-21"},
		"?prefix=b-2":        {"b-2", "b-21"},
		"?prefix=c":          {"c"},
		"?prefix=other":      nil,
	} {
		var list wire.Rooms
		decodeInto(t, s.do("GET", "/v1/rooms"+query, "", "Authorization", "Bearer "+text).want(200).body, &list)
		var got []string
		for _, room := range list.Rooms {
			got = append(got, room.Room)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", query, got, want)
		}
	}
	id, err := keys.Verify(t.Context(), text)
	if err != nil {
		t.Fatal(err)
	}
	visible := &rooms.VisibleRooms{View: s.store.View(), Patterns: id.Patterns()}
	if visible.Scan("", "", func(*fsm.Session) bool { return true }); visible.Scanned != 7 {
		t.Errorf("it has looked at %d rooms", visible.Scanned)
	}
}
