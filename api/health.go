package api

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// getServer answers GET /v1.
func (s *Server) getServer(c *gin.Context, in *web.Input) error {
	if err := in.Done(); err != nil {
		return err
	}
	v, err := s.viewOfCluster(c.Request.Context())
	if err != nil {
		return wire.Errorf(wire.Unavailable, "this node (version %s) has not yet caught up with a leader, so it does "+
			"not know its cluster", s.cfg.Version).With("node", s.node.ID())
	}
	// These need no rules, so a node has them before an upgrade is finished, when other nodes may not.
	features := append(slices.Clip(v.Features()), "prefix_events")
	if !c.GetBool(web.OnAdminPort) {
		features = append(features, "batch")
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(wire.ServerInfo{
		V: wire.Version, Version: s.cfg.Version, Node: s.node.ID(), Features: features, Cluster: v.Cluster(),
		Former: slices.DeleteFunc(slices.Clone(v.Former()), isMember),
	}))
}

// isMember tells the server ids in View.Former from the ids of clusters.
func isMember(former string) bool { return strings.Contains(former, ".") }

// catchUpWait is how long GET /v1 waits for a node that has just started.
const catchUpWait = time.Second

// viewOfCluster returns a view that knows the cluster's id. Commands compare those of their servers.
func (s *Server) viewOfCluster(ctx context.Context) (*fsm.View, error) {
	if v := s.node.View(); v.Cluster() != "" {
		return v, nil
	}
	if v, err := s.node.Stale(); err == nil {
		return v, nil
	}
	if s.node.OwnStatus().AwaitsOperator {
		return s.node.View(), nil // it has no cluster to catch up with, and scripts wait for this response to add it
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpWait)
	defer cancel()
	v, err := s.node.Read(ctx)
	if err == nil && v.Cluster() == "" { // the first leader names the cluster just after reads become possible
		return nil, wire.Errorf(wire.Unavailable, "the cluster is starting")
	}
	return v, err
}

// getLive answers /livez: the process runs.
func (s *Server) getLive(c *gin.Context, _ *web.Input) error {
	c.JSON(http.StatusOK, gin.H{"live": true})
	return nil
}

// getReady answers /readyz: whether this node can serve clients, and if not, why. Only operators are told why.
func (s *Server) getReady(c *gin.Context, _ *web.Input) error {
	s.awaitNextLeader()
	s.answerReady(c, s.whyNotReady())
	return nil
}

// handOverTime is how long a node may be without a leader before a probe says so. Probes often time out after a second.
const handOverTime = 500 * time.Millisecond

// awaitNextLeader waits if the node has only just lost its leader. A leader that lacks CPU time hands over, and some
// proxies take a node out of service after a single failed probe.
func (s *Server) awaitNextLeader() {
	since := s.node.NoLeaderSince()
	for time.Since(since) < handOverTime && !s.node.NoLeaderSince().IsZero() {
		time.Sleep(handOverTime / 20)
	}
}

// getStatus answers /statusz, for uptime checkers: like /readyz, but it also fails while service or data is at risk.
func (s *Server) getStatus(c *gin.Context, _ *web.Input) (err error) {
	reasons := s.whyNotReady()
	if len(reasons) == 0 {
		if reasons, err = s.admin.Problems(c.Request.Context()); err != nil {
			return wire.Errorf(wire.Unavailable, "%v", err)
		}
	}
	s.answerReady(c, reasons)
	return nil
}

func (s *Server) whyNotReady() []string {
	reasons := s.node.WhyNotReady()
	if len(reasons) == 0 && s.cfg.NotReady != nil {
		reasons = s.cfg.NotReady()
	}
	if s.draining.Load() || s.svc.IsClosing() {
		reasons = append(reasons, "draining")
	}
	return reasons
}

func (s *Server) answerReady(c *gin.Context, reasons []string) {
	if len(reasons) == 0 {
		c.JSON(http.StatusOK, wire.Ready{Ready: true, Reasons: []string{}})
		return
	}
	if !s.mayHearReasons(c) {
		reasons = []string{}
	}
	c.JSON(http.StatusServiceUnavailable, wire.Ready{Ready: false, Reasons: reasons})
}

// mayHearReasons reports whether the caller is an operator. Probes send no token.
func (s *Server) mayHearReasons(c *gin.Context) bool {
	if !s.svc.ChecksTokens() || s.front.Monitors(c) {
		return true
	}
	who, err := s.svc.Identify(c.Request.Context(), service.Credentials{Token: service.Bearer(c.Request.Header)})
	return err == nil && who.CheckOperator() == nil && !s.svc.SeemsRevoked(who)
}
