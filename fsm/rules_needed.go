package fsm

import "fmt"

// NeededRules returns the rules from which on a command may enter the log, and the field of the request that needs them.
// A member with earlier rules could not read such a command, or would refuse it while the others apply it. It returns 0
// for a command that all clusters take.
func (cmd *Command) NeededRules() (rules int, field string) {
	switch t := cmd.Txn; {
	case cmd.Policy != nil:
		return cmd.Policy.neededRules()
	case cmd.Revoke != nil && cmd.Revoke.User != "" && cmd.Revoke.Key != "":
		return usersHaveKeys, "key"
	case cmd.Kind == CommandSeal || len(cmd.Seals) > 0:
		return sequencesHaveRecords, "seals"
	case !t.NamesOtherRooms():
	case len(t.Rooms) > 0 || len(t.OtherRooms()) >= maxRoomsAtFirst:
		return transactionsOpenRooms, "rooms"
	case cmd.Open != nil && t.WritesOtherRooms():
		return transactionsOpenRooms, "lasting"
	}
	return 0, ""
}

// CheckRules refuses a command that needs later rules than these.
func (cmd *Command) CheckRules(rules int) *Refusal {
	needed, field := cmd.NeededRules()
	if needed <= rules {
		return nil
	}
	no := badRequest(field, fmt.Sprintf("%s: needs rules %d, and the cluster has rules %d: "+
		"upgrade all nodes, then run conclave cluster finish-upgrade", field, needed, rules))
	no.Details.Reason = "rules"
	return no
}
