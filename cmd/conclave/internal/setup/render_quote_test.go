package setup

import "testing"

func TestQuote_KeepsAURLAsItWasTyped(t *testing.T) {
	const url = "s3://bucket/path?endpoint=https://s3.example&region=eu"
	if got := quote(url); got != `"`+url+`"` {
		t.Errorf("got %s", got)
	}
}
