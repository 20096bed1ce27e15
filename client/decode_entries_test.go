package client

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const (
	fullEntry = `{"key":"ä\n","value":{"a":[1,"]}\""]},"version":2,"rev":9,"created_rev":3,` +
		`"by":{"kind":"peer","peer":"p1","ref":"r","user":"ada","role":"host"},"at":"t1","expires_at":"t2","bound_to":"p1"}`
	bareEntry = `{"key":"b","value":null,"version":1,"rev":4,"created_rev":4,"by":{"kind":"server"},"at":"t1"}`
	wholePage = `{"store":"default","rev":9,"entries":[` + fullEntry + `,` + bareEntry + `],"next":"b"}`
)

// readsLikeTheLibrary reports whether decodePage has accepted the text.
func readsLikeTheLibrary(t *testing.T, text string) bool {
	t.Helper()
	var got, want Entries
	body := []byte(text)
	accepted := decodePage(body, &got)
	clear(body) // the buffer is used again
	if accepted {
		if err := json.Unmarshal([]byte(text), &want); err != nil {
			t.Fatalf("%q was accepted: %v", text, err)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%q: %s", text, diff)
	}
	return accepted
}

func TestDecodePage_AgreesWithTheLibrary(t *testing.T) {
	if !readsLikeTheLibrary(t, wholePage) || !readsLikeTheLibrary(t, `{"store":"s","rev":1,"entries":[]}`) {
		t.Error("a node's response takes the slow path")
	}
	for i := range len(wholePage) {
		readsLikeTheLibrary(t, wholePage[:i])
		for _, other := range []string{"", " ", ",", `"`, `\`, "}", "0", "\x01", "\xff"} {
			readsLikeTheLibrary(t, wholePage[:i]+other+wholePage[i+1:])
			readsLikeTheLibrary(t, wholePage[:i]+other+wholePage[i:])
		}
	}
}

func FuzzDecodePage(f *testing.F) {
	f.Add(wholePage)
	f.Fuzz(func(t *testing.T, text string) {
		readsLikeTheLibrary(t, text)
	})
}
