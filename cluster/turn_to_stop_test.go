package cluster

import (
	"strings"
	"testing"
)

func TestWhyFreeToStop(t *testing.T) {
	// A letter is one of the other voters. It stays (s), waits (w), leaves (l), is catching up (c), is down (-),
	// or is healthy but slow to respond (h). The leader's verdict is outdated: it calls the node safe to stop.
	const majority, all = "majority", "every running voter"
	for others, want := range map[string]string{
		"ss": majority, "sw": majority, "sl": "", "s-": "", "sc": "", "--": "", "w-": all, "ll": all, "s": "too small",
		"sssl": majority, "ssww": majority, "ssll": "", "sslc": "", "ww--": all, "w---": "", "wws-": majority,
		"lh": "", "sh": "",
	} {
		s := Status{ID: "self", Members: []Member{{ID: "self", Voter: true, SafeToStop: new(true)}}}
		intents := map[string]intent{}
		for i, letter := range others {
			m := Member{ID: string(rune('a' + i)), Voter: true, Healthy: letter != '-', Reach: ReachOK}
			if letter == 'c' {
				m.Reach = ReachCatchingUp
			}
			if letter != '-' && letter != 'h' {
				intents[m.ID] = map[rune]intent{'w': intentWait, 'l': intentLeave}[letter]
			}
			s.Members = append(s.Members, m)
		}
		if got := whyFreeToStop(&s, intents); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", others, got, want)
		}
	}
}
