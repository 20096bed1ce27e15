package cluster

import (
	"testing"

	"conclave/fsm"
)

// During an upgrade, a node of the last release would stop at such a command in the log.
func TestCheckCommand_RefusesFencesBeforeTheirRules(t *testing.T) {
	end := &fsm.Command{Kind: fsm.CommandEnd, Room: "r", Fences: []fsm.Fence{{Store: "s", Key: "k", Fence: 1}}}
	for rules, refused := range map[int]bool{fsm.ThirteenthRules: true, fsm.NewestRules: false} {
		machine := fsm.NewMachine(func(err error) { t.Error(err) })
		machine.LimitRules(rules, fsm.NewestRules)
		if no := checkCommand(machine.View(), end, end.Size()); (no != nil) != refused {
			t.Errorf("rules %d: got %v", rules, no)
		}
	}
}
