package service

import (
	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// checkValues refuses a value that no profile allows, so that it is not replicated first. size is that of the command.
// No earlier copy of the request can have been applied, so this also holds for a repeat. A live session may have the
// limits of a profile that has changed since.
func (s *Service) checkValues(c *fsm.Command, size int) *fsm.Refusal {
	if c.Txn == nil || size <= s.largestValue {
		return nil
	}
	for _, part := range c.AppendByRoom(nil) {
		most := s.largestValue
		if open := c.OpenOf(part.Room); open != nil {
			most = open.Limits.ValueBytes
		}
		if session := s.node.View().Session(part.Room); session != nil {
			most = session.Limits.ValueBytes
		}
		if no := part.Txn.ValueOver(max(most, s.largestValue), most); no != nil {
			if c.Txn.NamesOtherRooms() {
				no.Details.Room = part.Room
			}
			return no
		}
	}
	return nil
}

func largestValue(profiles map[string]protocol.Profile) (most int) {
	for _, p := range profiles {
		most = max(most, p.Limits.ValueBytes)
	}
	return most
}
