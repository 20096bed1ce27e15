package token_test

import (
	"testing"
	"time"

	"conclave/access/token"
)

func TestVerifier_a_repeated_token_fares_like_a_new_one(t *testing.T) {
	text := sign(t, func(m *made) {
		m.claims["role"], m.claims["vars"] = "server", map[string]string{"group": "red"}
	})
	for want, change := range map[token.Reason]func(*folder){
		token.Expired: func(f *folder) { f.now = start.Add(2 * time.Hour) },
		token.Signature: func(f *folder) {
			f.write("acme.secret", "not "+secret)
			f.now = start.Add(time.Second / 2) // the file is due to be read again
		},
	} {
		f := newFolder(t)
		f.now = start.Add(-time.Second / 2)
		v := f.open(acme)
		f.now = start
		for range 3 {
			id, err := v.Verify(t.Context(), text)
			if err != nil || id.Who.User != "ada" || id.Who.Vars["group"] != "red" {
				t.Fatalf("got %+v, %v", id, err)
			}
			id.Who.User, id.Who.Vars["group"] = "changed", "by the caller"
		}
		change(f)
		if got := reasonOf(t, v, text); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
