package api

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
)

const routeCharts = "/v1/cluster/charts"

// A node keeps one point a minute for an hour. It asks the other nodes for theirs at most once in gatherEvery, however
// many callers look.
const (
	pointEvery  = time.Minute
	pointsKept  = 60
	gatherEvery = 5 * time.Second
)

// shortestSpan is the least time that the newest point covers. The rate of a shorter one would jump.
const shortestSpan = 10 * time.Second

// chartLog has the points of this node. Any goroutine may use it.
type chartLog struct {
	mu           sync.Mutex
	points       []wire.Point // oldest first
	before, last reading      // from which the newest point was made
}

// add ends a minute with a reading.
func (l *chartLog) add(r reading) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.last.at.IsZero() {
		l.points = append(l.points[max(0, len(l.points)+1-pointsKept):], r.since(l.last))
	}
	l.before, l.last = l.last, r
}

// upTo returns the points, and after them one for the minute that has begun.
func (l *chartLog) upTo(now reading) []wire.Point {
	l.mu.Lock()
	defer l.mu.Unlock()
	from := l.last
	if now.at.Sub(from.at) < shortestSpan && !l.before.at.IsZero() {
		from = l.before
	}
	return append(slices.Clone(l.points), now.since(from))
}

// oldRev returns a revision that the node had at least a minute ago, or 0.
func (l *chartLog) oldRev() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.before.rev
}

// keepPoints adds a point at each full minute, so that those of all nodes are of the same time. It ends when Close
// begins.
func (s *Server) keepPoints() {
	for {
		select {
		case <-time.After(time.Until(time.Now().Truncate(pointEvery).Add(pointEvery))):
			s.chart.add(s.metrics.read(time.UnixMilli(s.cfg.wall())))
		case <-s.closing:
			return
		}
	}
}

// ownChart returns the figures of this node.
func (s *Server) ownChart() *wire.NodeChart {
	now := s.metrics.read(time.UnixMilli(s.cfg.wall()))
	self, _ := s.node.View().Node(s.node.ID())
	return &wire.NodeChart{
		Node: s.node.ID(), Console: consoleURL(self.HTTPAddr, s.adminAddr.Load(), s.cfg.TLS != nil),
		MaxSockets: s.cfg.MaxSockets, MaxMemoryBytes: now.usableMemory, Points: s.chart.upTo(now),
	}
}

// gatheredCharts are the figures of all nodes, as they were asked for last.
type gatheredCharts struct {
	turn    chan struct{} // holds one while a request uses the other fields
	at      time.Duration
	nodes   []wire.NodeChart // never changed
	missing []string
}

// getCharts answers GET /v1/cluster/charts with the last hour of all nodes. It needs no leader.
func (s *Server) getCharts(c *gin.Context, in *input) error {
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	g := &s.gathered
	select {
	case g.turn <- struct{}{}:
	case <-c.Request.Context().Done():
		return wire.Errorf(wire.Unavailable, "the other nodes have not answered in time")
	}
	if g.nodes == nil || s.cfg.clock()-g.at >= gatherEvery {
		// Others get this answer too, so it must not end with this request. The node bounds the wait.
		g.nodes, g.missing = s.gatherCharts(context.WithoutCancel(c.Request.Context()))
		g.at = s.cfg.clock()
	}
	out := wire.Charts{Nodes: g.nodes, Missing: g.missing}
	<-g.turn
	v := s.node.View()
	held, most := v.Totals()
	out.Limits = wire.ClusterLimits{Totals: wire.Totals(most), Used: wire.Totals(held)}
	return answer(c, http.StatusOK, v.Rev(), marshal(out))
}

func (s *Server) gatherCharts(ctx context.Context) (nodes []wire.NodeChart, missing []string) {
	nodes, missing = []wire.NodeChart{*s.ownChart()}, []string{}
	if node, ok := s.node.(loadExchange); ok {
		for member, report := range node.LoadOfOthers(ctx) {
			if chart := chartIn(report); chart != nil {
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

// loadReport is what this node tells the others: a list of the three tallies, and then its chart. Earlier versions read
// the list as tallies, and so ignore the chart.
func (s *Server) loadReport() []byte {
	load := s.ownLoad()
	return marshal([]any{load[0], load[1], load[2], s.ownChart()})
}

// chartIn returns the chart in the report of another node, nil if it has none.
func chartIn(report []byte) (chart *wire.NodeChart) {
	var parts [len(tallies{}) + 1]json.RawMessage
	if json.Unmarshal(report, &parts) != nil || json.Unmarshal(parts[len(parts)-1], &chart) != nil {
		return nil
	}
	return chart
}
