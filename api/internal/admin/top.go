package admin

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

// defaultTop is how long the lists of GET /v1/cluster/top are, unless the request says otherwise.
const defaultTop = 10

// loadExchange is a Node that has other members. cluster.Node documents the methods.
type loadExchange interface {
	ServeLoad(report func() []byte)
	LoadOfOthers(ctx context.Context) map[string][]byte
}

// GetTop answers GET /v1/cluster/top with the heaviest tenants, rooms, users and addresses of all nodes. It needs no
// leader.
func (s *Handlers) GetTop(c *gin.Context, in *web.Input) error {
	figure := cmp.Or(in.Choice("sort", "writes", "bytes", "sockets"), "writes")
	most, _ := in.Number("limit", 1, metrics.MaxTop)
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	in.Remote.Charge(limit.MetricsBytes)
	sum, missing := s.ownLoad(), []string{}
	if node, ok := s.node.(loadExchange); ok {
		for member, report := range node.LoadOfOthers(c.Request.Context()) {
			theirs, err := LoadIn(report)
			if err != nil {
				missing = append(missing, member)
				continue
			}
			sum.Merge(theirs)
		}
	}
	slices.Sort(missing)
	n := int(cmp.Or(most, defaultTop))
	return web.Answer(c, http.StatusOK, s.node.View().Rev(), protocol.Marshal(wire.Top{
		Tenants: sum[metrics.Tenants].Heaviest(figure, n), Rooms: sum[metrics.Rooms].Heaviest(figure, n),
		Users: sum[metrics.Users].Heaviest(figure, n), Addresses: sum[metrics.Addresses].Heaviest(figure, n),
		Missing: missing,
	}))
}

// ownLoad returns the heaviest of this node, with the sockets and event streams that are open now.
func (s *Handlers) ownLoad() metrics.Tallies {
	sum := s.metrics.Load.LastMinute(s.cfg.Clock())
	for _, w := range s.hub.Watchers() {
		by, from := w.Origin()
		sum.Add(service.SourceOf(s.node.View(), w.WatchedRoom(), &by, from), wire.Load{Sockets: 1})
	}
	for _, names := range sum {
		names.Trim("writes", "bytes", "sockets")
	}
	return sum
}
