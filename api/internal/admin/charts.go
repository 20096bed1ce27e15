package admin

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/metrics"
	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
)

// KeepPoints adds a point at each full minute, so that those of all nodes are of the same time. It ends when Close
// begins.
func (s *Handlers) KeepPoints() {
	for {
		select {
		case <-time.After(time.Until(time.Now().Truncate(metrics.PointEvery).Add(metrics.PointEvery))):
			s.metrics.Chart.Add(s.metrics.Read(time.UnixMilli(s.cfg.Wall())))
		case <-s.svc.Closing:
			return
		}
	}
}

// ownChart returns the figures of this node.
func (s *Handlers) ownChart() *wire.NodeChart {
	now := s.metrics.Read(time.UnixMilli(s.cfg.Wall()))
	self, _ := s.node.View().Node(s.node.ID())
	return &wire.NodeChart{
		Node: s.node.ID(), Console: consoleURL(self.HTTPAddr, s.AdminAddr.Load(), s.cfg.TLS != nil),
		MaxSockets: s.cfg.MaxSockets, MaxMemoryBytes: now.UsableMemory, Points: s.metrics.Chart.UpTo(now),
	}
}

// gatheredCharts are the figures of all nodes, as they were asked for last.
type gatheredCharts struct {
	turn    chan struct{} // holds one while a request uses the other fields
	at      time.Duration
	nodes   []wire.NodeChart // never changed
	missing []string
}

// GetCharts answers GET /v1/cluster/charts with the last hour of all nodes. It needs no leader.
func (s *Handlers) GetCharts(c *gin.Context, in *web.Input) error {
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	g := &s.gathered
	select {
	case g.turn <- struct{}{}:
	case <-c.Request.Context().Done():
		return wire.Errorf(wire.Unavailable, "the other nodes have not responded in time")
	}
	if g.nodes == nil || s.cfg.Clock()-g.at >= metrics.GatherEvery {
		// Others get this answer too, so it must not end with this request. The node bounds the wait.
		g.nodes, g.missing = s.gatherCharts(context.WithoutCancel(c.Request.Context()))
		g.at = s.cfg.Clock()
	}
	out := wire.Charts{Nodes: g.nodes, Missing: g.missing}
	<-g.turn
	v := s.node.View()
	held, most := v.Totals()
	out.Limits = wire.ClusterLimits{Totals: wire.Totals(most), Used: wire.Totals(held)}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(out))
}

func (s *Handlers) gatherCharts(ctx context.Context) (nodes []wire.NodeChart, missing []string) {
	nodes, missing = []wire.NodeChart{*s.ownChart()}, []string{}
	if node, ok := s.node.(loadExchange); ok {
		for member, report := range node.LoadOfOthers(ctx) {
			if chart := ChartIn(report); chart != nil {
				chart.Node = member
				nodes = append(nodes, *chart)
			} else {
				missing = append(missing, member)
			}
		}
	}
	slices.SortFunc(nodes, func(a, b wire.NodeChart) int { return strings.Compare(a.Node, b.Node) })
	slices.Sort(missing)
	return nodes, missing
}
