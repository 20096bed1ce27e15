package api

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
)

// defaultTop is how long the lists of GET /v1/cluster/top are, unless the request says otherwise.
const defaultTop = 10

// loadExchange is a Node that has other members. cluster.Node documents the methods.
type loadExchange interface {
	ServeLoad(report func() []byte)
	LoadOfOthers(ctx context.Context) map[string][]byte
}

// getTop answers GET /v1/cluster/top with the heaviest rooms, users and addresses of all nodes. It needs no leader.
func (s *Server) getTop(c *gin.Context, in *input) error {
	figure := cmp.Or(in.choice("sort", "writes", "bytes", "sockets"), "writes")
	most, _ := in.number("limit", 1, maxTop)
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	in.remote.charge(metricsBytes)
	sum, missing := s.ownLoad(), []string{}
	if node, ok := s.node.(loadExchange); ok {
		for member, report := range node.LoadOfOthers(c.Request.Context()) {
			var theirs tallies
			if json.Unmarshal(report, &theirs) != nil {
				missing = append(missing, member)
				continue
			}
			sum.merge(theirs)
		}
	}
	slices.Sort(missing)
	n := int(cmp.Or(most, defaultTop))
	return answer(c, http.StatusOK, s.node.View().Rev(), marshal(wire.Top{
		Rooms: sum[0].heaviest(figure, n), Users: sum[1].heaviest(figure, n), Addresses: sum[2].heaviest(figure, n),
		Missing: missing,
	}))
}

// ownLoad returns the heaviest of this node, with the sockets and event streams that are open now.
func (s *Server) ownLoad() tallies {
	sum := s.load.lastMinute(s.cfg.clock())
	for _, w := range s.hub.watchers() {
		user, from := w.origin()
		sum.add(w.watchedRoom(), user, from.String(), wire.Load{Sockets: 1})
	}
	for _, names := range sum {
		names.trim("writes", "bytes", "sockets")
	}
	return sum
}

// wrote counts a write or a message of the client, whether a limit then refuses it or not.
func (r remote) wrote(room, user string, bytes int) {
	r.server.load.wrote(r.server.meter.clock(), room, user, r.addr, bytes)
}
