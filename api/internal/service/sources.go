package service

import (
	"net/netip"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/fsm"
)

// SourceOf returns the names under which a caller's load in a room is shown to operators.
func SourceOf(v *fsm.View, room string, by *fsm.Caller, from netip.Addr) metrics.Source {
	source := metrics.Source{Tenant: v.TenantOf(room), Room: room, User: by.User, Address: from}
	token := by.Token
	if by.Kind == fsm.CallerPeer && by.User != "" {
		if session := v.Session(room); session != nil {
			if p := session.Peer(by.Peer); p != nil {
				token = p.Token
			}
		}
	}
	if token != nil {
		source.Key = token.Key
	}
	return source
}

// NoteWrite counts a write or a message of a caller, whether a limit then refuses it or not.
func (s *Service) NoteWrite(from limit.Remote, room string, by *fsm.Caller, bytes int) {
	s.limits.NoteWrite(SourceOf(s.node.View(), room, by, from.Addr), bytes)
}
