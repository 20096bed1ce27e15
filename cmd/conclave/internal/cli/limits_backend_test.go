package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"conclave/api"
)

func TestLimitOptions_PassOnOnlyTheRatesThatAreSet(t *testing.T) {
	for flags, want := range map[string][3]int{
		"":                           {},
		"--token-writes-per-s 1000":  {1000, 2000, 0},
		"--bytes-out-per-s 67108864": {0, 0, 64 << 20},
	} {
		args := strings.Fields(flags)
		for _, process := range []string{"dev", "its node"} {
			var o LimitOptions
			var cfg api.Config
			cmd := new(cobra.Command)
			o.Flags(cmd)
			if err := cmd.ParseFlags(args); err != nil {
				t.Fatal(err)
			}
			o.Apply(&cfg)
			if got := [3]int{cfg.TokenWritesPerS, cfg.TokenWritesBurst, cfg.BytesOutPerS}; got != want {
				t.Errorf("%q in %s: got %v, want %v", flags, process, got, want)
			}
			args = o.Args()
		}
	}
}
