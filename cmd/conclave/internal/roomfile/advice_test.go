package roomfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

func fileWith(keys int, lasting bool) *File {
	file := New("standard", lasting, 0)
	for i := range keys {
		file.Set("default", fmt.Sprint("k", i), json.RawMessage("1"), 0)
	}
	return file
}

func TestAdvice_NamesWhatRaisesTheLimit(t *testing.T) {
	for _, c := range []struct {
		keys         int
		lasting      bool
		policy, want string
	}{
		{keys: 1001, want: "--raise"},
		{keys: 20_001, want: "--lasting"},
		{keys: 1001, policy: "standard", want: "policy"},
		{keys: 1001, policy: "large", want: "policy --raise"},
	} {
		memnet.Run(t, c.want, func(t *testing.T) {
			opts := sim.Options{Nodes: 1}
			h := connect(t, stack.Start(t, stack.Options{Sim: opts}).Config())
			_, err := h.OpenRoom(t.Context(), "r")
			if err == nil && c.policy != "" {
				_, err = h.SetPolicy(t.Context(), "*",
					json.RawMessage(`{"profile":"`+c.policy+`","roles":{"guest":{"read":true}}}`), nil)
			}
			if err != nil {
				t.Fatal(err)
			}
			done, err := Fill(t.Context(), h, Request{Room: "r", File: fileWith(c.keys, c.lasting)})
			if !errors.Is(err, client.ErrLimitExceeded) {
				t.Fatalf("got %v", err)
			}
			for _, word := range []string{"--raise", "--lasting", "policy"} {
				if strings.Contains(done.Explain(err), word) != strings.Contains(c.want, word) {
					t.Errorf("%s: %s", word, done.Explain(err))
				}
			}
		})
	}
}
