package rooms

import (
	"cmp"
	"encoding/json"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// liveKitEvent is what we read of a webhook of LiveKit. It is the JSON form of a protobuf message, in which numbers of
// 64 bits are strings. Other members hold secrets, so no log or error may repeat a body.
type liveKitEvent struct {
	Event     string      `json:"event"`
	CreatedAt json.Number `json:"createdAt"` // Unix s
	Room      struct {
		Name string `json:"name"` // names our room
		SID  string `json:"sid"`  // changes with each call, and when LiveKit's server starts again
	} `json:"room"`
	RoomEndReason any `json:"roomEndReason"` // a name, or its number; servers before 1.13.7 send none
	Participant   struct {
		Identity         string      `json:"identity"`
		JoinedAt         json.Number `json:"joinedAt"`
		JoinedAtMs       json.Number `json:"joinedAtMs"`
		DisconnectReason any         `json:"disconnectReason"` // a name, or its number
	} `json:"participant"`
}

// The kinds of events by the reason that LiveKit gives, as a name and as a number: DisconnectReason and RoomEndReason
// in livekit_models.proto. The kind 0 means that the event is ignored.
var (
	disconnectKinds = []liveKitReason{
		{"SERVER_SHUTDOWN", 3, fsm.CallInterrupted},
		{"PARTICIPANT_REMOVED", 4, fsm.CallRemoved},
		{"ROOM_DELETED", 5, fsm.CallDeleted},
		{"MIGRATION", 8, fsm.CallInterrupted},
		{"ROOM_CLOSED", 10, 0}, // room_finished says why
	}
	roomEndKinds = []liveKitReason{
		{"ROOM_END_API_DELETE", 1, fsm.CallDeleted},
		{"ROOM_END_SERVER_SHUTDOWN", 3, 0},
		{"ROOM_END_SUPERSEDED", 4, 0},
		{"ROOM_END_OPEN_FAILED", 5, 0},
	}
)

type liveKitReason struct {
	name   string
	number float64
	kind   fsm.CallEventKind
}

func kindByReason(reasons []liveKitReason, reason any, otherwise fsm.CallEventKind) fsm.CallEventKind {
	for _, r := range reasons {
		if reason == r.name || reason == r.number {
			return r.kind
		}
	}
	return otherwise
}

// kind returns what an event means here, or 0 if it is ignored.
func (e *liveKitEvent) kind() fsm.CallEventKind {
	switch e.Event {
	case "participant_joined":
		return fsm.CallJoined
	case "track_published":
		return fsm.CallActive
	case "participant_left":
		return kindByReason(disconnectKinds, e.Participant.DisconnectReason, fsm.CallLeft)
	case "participant_connection_aborted": // replaces participant_left if the media connection was never established
		return kindByReason(disconnectKinds, e.Participant.DisconnectReason, 0)
	case "room_finished":
		return kindByReason(roomEndKinds, e.RoomEndReason, fsm.CallFinished)
	}
	return 0
}

// callEvent translates an event. It returns nil for one that does not count.
func (e *liveKitEvent) callEvent() *fsm.CallEvent {
	kind, p := e.kind(), &e.Participant
	if kind == 0 || protocol.BadKey(e.Room.Name) != "" || !kind.OfWholeCall() && protocol.BadKey(p.Identity) != "" {
		return nil // no token has such a room or user
	}
	number := func(n json.Number) int64 {
		value, _ := n.Int64()
		return min(max(value, 0), protocol.MaxNumber/1024)
	}
	created := number(e.CreatedAt) * 1000
	if created == 0 {
		return &fsm.CallEvent{Kind: kind} // the state machine refuses it, and names the member
	}
	// The events of a user are ordered by the start of the connection, because createdAt has only whole seconds.
	return &fsm.CallEvent{
		Kind: kind, At: created + 999, User: p.Identity,
		Connection: cmp.Or(number(p.JoinedAtMs), number(p.JoinedAt)*1000, created),
	}
}

// PostLiveKit answers POST /v1/livekit/webhook. It answers with success also if the event changes nothing.
func (s *Handlers) PostLiveKit(c *gin.Context, in *web.Input) error {
	var body []byte
	from, err := s.svc.IdentifyLiveKit(c.Request.Header, func() ([]byte, error) {
		body = in.Bytes()
		return body, in.Done()
	})
	if err != nil {
		return err
	}
	var e liveKitEvent
	if json.Unmarshal(body, &e) != nil {
		return protocol.BadRequest("body", "is not an event of LiveKit")
	}
	v, err := s.node.Read(c.Request.Context()) // the local view may lack a revocation or a ban
	if err != nil {
		return err
	}
	// LiveKit signs each webhook anew, so the time of issue cannot lift the revocation.
	if v.KeyRevoked(from.Key) {
		return wire.Errorf(wire.Unauthenticated, "the key %s was revoked; to accept its webhooks again, run "+
			"conclave policy unrevoke --key", from.Key).With("reason", "revoked")
	}
	rev := v.Rev()
	if cmd := e.command(v); cmd != nil && from.Covers(cmd.Room) {
		r, err := s.node.Do(c.Request.Context(), cmd)
		if err := protocol.Outcome(r, err); err != nil && (r == nil || r.Refusal.Code != fsm.CodeNoSession) {
			return err
		}
		s.auditCall(in, from, cmd, r)
		rev = r.Rev
	}
	return web.Answer(c, http.StatusOK, rev, protocol.RevBody(rev)(nil))
}

// command returns the command for an event, or nil if the event is not worth a place in the log.
func (e *liveKitEvent) command(v *fsm.View) *fsm.Command {
	event, session := e.callEvent(), v.Session(e.Room.Name)
	// A track only shows that a removed user is back.
	if event == nil || event.Kind == fsm.CallActive && (session == nil || !session.BarredByCall(event.User)) {
		return nil
	}
	cmd := &fsm.Command{
		Kind: fsm.CommandCall, Room: e.Room.Name, Caller: fsm.Caller{Kind: fsm.CallerSystem}, Call: event,
	}
	if event.Kind == fsm.CallDeleted && protocol.BadKey(e.Room.SID) == "" {
		// One deletion causes an event for each participant. The later ones must not end the room's next session.
		cmd.Idem = "livekit deleted " + e.Room.SID
	}
	return cmd
}

// auditCall writes a line if an event has removed a user or ended a session.
func (s *Handlers) auditCall(in *web.Input, from *service.CallServer, cmd *fsm.Command, r *fsm.Result) {
	what := []any{"key_id", from.Key, "room", cmd.Room}
	switch {
	case !r.Changed || r.Repeated:
	case cmd.Call.Kind == fsm.CallRemoved:
		s.front.AuditHTTP(in, "livekit_removed", &cmd.Caller, r.Rev, append(what, "target", cmd.Call.User)...)
	case cmd.Call.Kind.OfWholeCall():
		s.front.AuditHTTP(in, "livekit_finished", &cmd.Caller, r.Rev, append(what, "session", r.Session)...)
	}
}
