package cluster

import (
	"strings"
	"testing"

	"conclave/fsm"
)

// During an upgrade, a node of the last release would stop at such a command in the log.
func TestCheckCommand_RefusesABanByNameBeforeItsRules(t *testing.T) {
	ban := &fsm.Command{Kind: fsm.CommandBar, Room: "r", Target: "ada", Caller: fsm.Caller{Kind: fsm.CallerServer}}
	checkUnder := func(rules int) *fsm.Refusal {
		machine := fsm.NewMachine(func(err error) { t.Error(err) })
		machine.LimitRules(rules, fsm.NewestRules)
		return checkCommand(machine.View(), ban, ban.Size())
	}
	if no := checkUnder(12); no == nil || !strings.Contains(no.Message, "upgrade is finished") {
		t.Errorf("rules 12: got %v, want a refusal until the upgrade is finished", no)
	}
	if no := checkUnder(13); no != nil {
		t.Errorf("rules 13: got %v, want no refusal", no)
	}
}
