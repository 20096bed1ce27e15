package web

import (
	"cmp"

	"conclave/api/internal/protocol"
	"conclave/fsm"
)

// WithOpen takes ?open_ms=, with which a write opens a session if the room has none, and ?lasting=, with which that
// session, or the live one, becomes persistent.
func (s *Front) WithOpen(in *Input, cmd *fsm.Command) *fsm.Command {
	cmd.Open = s.openOfWrite(in, cmd.Room, in)
	return cmd
}

// parameters are those of a query or of a JSON object.
type parameters interface {
	Number(name string, least, most int64) (int64, bool)
	Flag(name string) bool
	Refuse(name, format string, args ...any)
}

// openOfWrite takes open_ms and lasting for one room. It returns nil if neither is given.
func (s *Front) openOfWrite(in *Input, room string, from parameters) *fsm.Open {
	ms, opens := from.Number("open_ms", 1, protocol.MaxSessionTime)
	life := protocol.Lifetime{Lasting: from.Flag("lasting")}
	if opens && life.Lasting {
		from.Refuse("open_ms", "is not possible with lasting")
	}
	if !opens && !life.Lasting {
		return nil
	}
	open := s.openIn(in, room, "", ms)
	in.Fault.Err = cmp.Or(in.Fault.Err, s.svc.SetLifetime(open, life, s.SenderOf(in.Request())))
	return open
}

// TxnRooms takes the field rooms of a transaction, which has the lifetimes and sessions of rooms other than own.
func (s *Front) TxnRooms(in *Input, body *protocol.Object, own string) (rooms []fsm.TxnRoom) {
	all := body.Object("rooms")
	if all == nil {
		return nil
	}
	if len(all.Members) >= fsm.MaxRooms {
		body.RefuseRooms(len(all.Members) + 1)
		return nil
	}
	for _, m := range all.Members {
		name := string(m.Name)
		if wrong := protocol.BadKey(name); wrong != "" {
			all.Refuse(name, "the name of a room %s", wrong)
		}
		if name == own {
			all.Refuse(name, "is the room of the URL; use ?lasting=, ?open_ms= and %s for it", protocol.HeaderSession)
		}
		o := all.Object(name)
		if in.Fault.Err != nil {
			return nil
		}
		session, given := o.Str("session")
		if given && protocol.BadID(session) {
			o.Refuse("session", "is not the id of a session")
		}
		rooms = append(rooms, fsm.TxnRoom{Room: name, Session: session, Open: s.openOfWrite(in, name, o)})
		o.Done()
	}
	return rooms
}

// OpenFor returns the settings of the session that a request may open. asked is the profile that it names, if any.
func (s *Front) OpenFor(in *Input, asked string, idle int64) *fsm.Open {
	return s.openIn(in, in.Room(), asked, idle)
}

func (s *Front) openIn(in *Input, room, asked string, idle int64) *fsm.Open {
	profile, err := s.svc.ProfileFor(s.SenderOf(in.Request()), room, asked)
	if err != nil && in.Fault.Err == nil {
		in.Fault.Err = err
	}
	open, ok := s.svc.NewSession(profile, idle)
	if !ok {
		in.Refuse("profile", "there is no profile %q", profile)
	}
	return open
}
