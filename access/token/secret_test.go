package token_test

import (
	"strings"
	"testing"

	"conclave/access/token"
)

func TestVerifier_takes_the_clean_and_the_raw_secret(t *testing.T) {
	wide := strings.Join(strings.Split(secret+"\r\n", ""), "\x00") + "\x00"
	for _, saved := range []string{
		"\ufeff" + secret, "\xff\xfe" + wide, `"` + secret + `" `, "'" + secret + "'", "\n" + secret + "\t",
	} {
		f := newFolder(t)
		f.write("acme.secret", saved)
		v := f.open(acme)
		for key, want := range map[string]token.Reason{secret: "", saved: "", secret[1:]: token.Signature} {
			if got := reasonOf(t, v, sign(t, func(m *made) { m.key = []byte(key) })); got != want {
				t.Errorf("saved as %q, signed with %q: got %q, want %q", saved, key, got, want)
			}
		}
	}
}

func TestVerifier_warns_of_a_secret_that_counts_only_as_it_stands(t *testing.T) {
	for saved, want := range map[string]string{
		secret + "\xfc":         "not UTF-8",
		`"` + secret[:30] + `"`: "it has 30 bytes",
		"API_SECRET=" + secret:  "keep only the value",
	} {
		f := newFolder(t)
		f.write("acme.secret", saved)
		v := f.open(acme)
		for key, want := range map[string]token.Reason{saved: "", secret[:30]: token.Signature} {
			if got := reasonOf(t, v, sign(t, func(m *made) { m.key = []byte(key) })); got != want {
				t.Errorf("saved as %q, signed with %q: got %q, want %q", saved, key, got, want)
			}
		}
		if log := f.log.String(); !strings.Contains(log, want) || strings.Contains(log, secret[:20]) {
			t.Errorf("%q: the log has %s, want %s", saved, log, want)
		}
	}
}

func TestVerifier_ignores_white_space_around_a_token(t *testing.T) {
	if got := reasonOf(t, newFolder(t).open(acme), "\ufeff "+sign(t, nil)+" \r\n"); got != "" {
		t.Errorf("got %q", got)
	}
}

func TestOpen_refuses_bounds_without_a_value(t *testing.T) {
	f := newFolder(t)
	f.write("keys.yaml", "keys:\n- id: acme\n  secret_file: acme.secret\n  rooms:\n  # - acme:*\n")
	_, err := token.Open(f.path("keys.yaml"), f.opts())
	if err == nil || !strings.Contains(err.Error(), "rooms has no value") {
		t.Errorf("got %v", err)
	}
}
