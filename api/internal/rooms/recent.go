package rooms

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/recent"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

const (
	// A list has so many sessions unless the request says otherwise. That of one room has their users, and is shorter.
	defaultSessions = 100
	sessionsOfRoom  = 20

	// About how many bytes one item of these lists may have.
	recordBytes = 1 << 10
	visitBytes  = 600
)

// refusalExchange is a Node that has other members. cluster.Node documents the methods.
type refusalExchange interface {
	ServeRefusals(report func(room string) []byte)
	RefusalsOfOthers(ctx context.Context, room string) map[string][]byte
}

// ListSessions answers GET /v1/sessions with the sessions that have ended lately, or with those of a user.
func (s *Handlers) ListSessions(c *gin.Context, in *web.Input) error {
	who, consistency := s.front.SenderOf(c.Request), in.Consistency()
	q := recent.Search{Room: optionalName(in, "room", protocol.BadKey), User: optionalName(in, "user", protocol.BadKey)}
	most, _ := in.Number("limit", 1, protocol.MaxPage)
	q.Contains, q.Limit = strings.ToLower(optionalName(in, "contains", protocol.BadKey)), int(cmp.Or(most, defaultSessions))
	if q.Covers = who.Covers; q.Room != "" {
		q.Limit = min(q.Limit, sessionsOfRoom)
	}
	if err := cmp.Or(in.Done(), s.front.OnlyBackends(in, true)(nil)); err != nil {
		return err
	}
	v, err := s.svc.View(c.Request.Context(), consistency)
	if err == nil {
		err = s.svc.NotRevoked(c.Request.Context(), who)
	}
	if err != nil {
		return err
	}
	found, scanned := s.svc.Recent.Sessions(v, q)
	in.Remote.Charge(roomScanBytes * scanned)
	size := 0
	for i := range found.Sessions {
		size += recordBytes + visitBytes*len(found.Sessions[i].Users)
	}
	return in.AnswerLarge(v.Rev(), size, func(b []byte) []byte { return append(b, protocol.Marshal(found)...) })
}

// ListRefusals answers GET …/refusals with the writes to a room that any node has refused lately. The room needs no
// session, and the cluster no leader.
func (s *Handlers) ListRefusals(c *gin.Context, in *web.Input) error {
	room := in.Room()
	if err := in.Done(); err != nil {
		return err
	}
	_, err := s.front.Caller(c.Request, room, "")
	if err == nil {
		err = s.front.OnlyBackends(in, true)(nil)
	}
	if err == nil {
		err = s.svc.NotRevoked(c.Request.Context(), s.front.SenderOf(c.Request))
	}
	if err != nil {
		return err
	}
	in.Remote.Charge(limit.MetricsBytes)
	out := wire.RefusedWrites{Refusals: append([]wire.RefusedWrite{}, s.svc.Recent.Refusals(room)...), Missing: []string{}}
	if node, ok := s.node.(refusalExchange); ok {
		for member, report := range node.RefusalsOfOthers(c.Request.Context(), room) {
			var theirs []wire.RefusedWrite
			if json.Unmarshal(report, &theirs) != nil {
				out.Missing = append(out.Missing, member)
			}
			out.Refusals = append(out.Refusals, theirs...)
		}
	}
	slices.Sort(out.Missing)
	slices.SortStableFunc(out.Refusals, func(a, b wire.RefusedWrite) int { return cmp.Compare(a.At, b.At) })
	return in.AnswerLarge(s.node.View().Rev(), recordBytes*len(out.Refusals), func(b []byte) []byte {
		return append(b, protocol.Marshal(out)...)
	})
}
