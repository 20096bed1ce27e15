package admin

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// The routes for operators. Any node accepts them; package cluster runs changes on the leader and refuses those that
// are not safe. A change answers with the new status of the cluster. The next change can name its configuration index.

// GetCluster answers GET /v1/cluster, even without a leader.
func (s *Handlers) GetCluster(c *gin.Context, in *web.Input) error {
	advice, stale := in.Flag("advice"), in.Choice("consistency", "stale") != ""
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	return s.answerCluster(c, s.status(c.Request.Context(), stale), advice)
}

// requireOperator checks the request, and that its caller may manage the cluster.
func (s *Handlers) requireOperator(c *gin.Context, in *web.Input) error {
	if err := in.Done(); err != nil {
		return err
	}
	return s.front.MayOperate(c)
}

// operatorView checks the request of an operator, and returns the state that it asks for.
func (s *Handlers) operatorView(c *gin.Context, in *web.Input) (*fsm.View, error) {
	q := in.Consistency()
	if err := s.requireOperator(c, in); err != nil {
		return nil, err
	}
	return s.svc.View(c.Request.Context(), q)
}

// statusTimeout bounds how long a request waits for the status of the cluster: for the leader, and then for the members
// that it has not heard of.
const statusTimeout = 3 * time.Second

// answerCluster answers with a status of the cluster. With advice it also says what to do.
func (s *Handlers) answerCluster(c *gin.Context, st cluster.Status, advice bool) error {
	c.Header("ETag", web.EntityTag(st.ConfigIndex))
	out := wireCluster(st)
	out.Warnings, out.Keys = append(s.warnings(st), s.advice(st)...), s.svc.SigningKeys()
	if out.Webhooks = s.WebhookProblems(); advice {
		out.Advice = out.Explain()
	}
	return web.Answer(c, http.StatusOK, st.Rev, protocol.Marshal(out))
}

func wireCluster(st cluster.Status) wire.Cluster {
	out := wire.Cluster{
		Cluster: st.Cluster, ID: st.ID, Term: st.Term, ConfigIndex: st.ConfigIndex,
		Applied: st.Applied, Commit: st.Commit, Rev: st.Rev, FailureTolerance: st.FailureTolerance,
		Members: []wire.Member{},
	}
	if st.Leader != "" {
		out.Leader = &st.Leader
	}
	if u := st.Upgrade; u != nil {
		out.Upgrade = &wire.Upgrade{Rules: u.Rules, Waiting: u.Waiting, BlocksWrites: u.BlocksWrites}
		if !u.Begins.IsZero() {
			out.Upgrade.Begins = u.Begins.UTC().Format(time.RFC3339)
		}
	}
	for _, m := range st.Members {
		if m.Late <= cluster.SlowAbove {
			m.Late = 0
		}
		out.Members = append(out.Members, wire.Member{
			ID: m.ID, PeerAddr: m.PeerAddr, HTTPAddr: m.HTTPAddr, Voter: m.Voter, Leader: m.Leader,
			Applied: m.Applied, Lag: m.Lag, LastContactMs: m.LastContact.Milliseconds(),
			DiskMs: float64(m.Disk.Microseconds()) / 1000, Version: m.Version, Healthy: m.Healthy,
			Reach: m.Reach, ReachError: m.ReachError, SafeToStop: m.SafeToStop, Differs: m.Differs, Newcomer: m.Newcomer,
			SlowMs: m.Late.Milliseconds(), Stopping: m.Stopping && m.Healthy,
		})
		if m.LastBackup != 0 {
			out.Members[len(out.Members)-1].LastBackup = protocol.FormatTime(m.LastBackup)
		}
	}
	return out
}

// changeMembership runs a change of membership and answers with the new status of the cluster.
func (s *Handlers) changeMembership(
	c *gin.Context, in *web.Input, action, member string, run func(ctx context.Context) error,
) error {
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	if err := run(c.Request.Context()); err != nil {
		return err
	}
	by := s.front.OperatorOf(c, in)
	s.front.AuditHTTP(in, action, &by, s.node.View().Rev(), "member", member)
	return s.answerCluster(c, s.status(c.Request.Context(), false), false)
}

// memberID takes the id of the member in the path.
func memberID(in *web.Input) string { return in.Segment("id", protocol.BadStore) }

// AddMember answers POST /v1/cluster/members.
func (s *Handlers) AddMember(c *gin.Context, in *web.Input) error {
	ifConfig, o := in.ConfigIndex(), in.Object()
	id := o.Bounded("id", protocol.MaxStoreBytes)
	if wrong := protocol.BadStore(id); wrong != "" {
		o.Refuse("id", "%s", wrong)
	}
	addr := o.Bounded("peer_addr", protocol.MaxKeyBytes)
	replica, replace := o.Flag("replica"), o.Flag("replace")
	if addr == "" && !replace {
		o.Refuse("peer_addr", "is missing")
	}
	o.Done()
	return s.changeMembership(c, in, "add_member", id, func(ctx context.Context) error {
		if replace {
			return s.node.ReplaceMember(ctx, id, addr, replica, ifConfig)
		}
		return s.node.AddMember(ctx, id, addr, replica, ifConfig)
	})
}

// RemoveMember answers DELETE /v1/cluster/members/{id}.
func (s *Handlers) RemoveMember(c *gin.Context, in *web.Input) error {
	id, force, ifConfig := memberID(in), in.Flag("force"), in.ConfigIndex()
	return s.changeMembership(c, in, "remove_member", id, func(ctx context.Context) error {
		return s.node.RemoveMember(ctx, id, force, ifConfig)
	})
}

// PromoteMember answers POST /v1/cluster/members/{id}/promote.
func (s *Handlers) PromoteMember(c *gin.Context, in *web.Input) error {
	id, ifConfig := memberID(in), in.ConfigIndex()
	return s.changeMembership(c, in, "promote_member", id,
		func(ctx context.Context) error { return s.node.Promote(ctx, id, ifConfig) })
}

// DemoteMember answers POST /v1/cluster/members/{id}/demote.
func (s *Handlers) DemoteMember(c *gin.Context, in *web.Input) error {
	id, ifConfig := memberID(in), in.ConfigIndex()
	return s.changeMembership(c, in, "demote_member", id,
		func(ctx context.Context) error { return s.node.Demote(ctx, id, ifConfig) })
}

// TransferLeadership answers POST /v1/cluster/transfer.
func (s *Handlers) TransferLeadership(c *gin.Context, in *web.Input) error {
	o := in.Object()
	to := o.Bounded("to", protocol.MaxStoreBytes)
	if o.Has("to") && protocol.BadStore(to) != "" {
		o.Refuse("to", "must be the id of a member")
	}
	o.Done()
	return s.changeMembership(c, in, "transfer_leadership", to,
		func(ctx context.Context) error { return s.node.Transfer(ctx, to) })
}

// FinishUpgrade answers POST /v1/cluster/finish-upgrade.
func (s *Handlers) FinishUpgrade(c *gin.Context, in *web.Input) error {
	return s.changeMembership(c, in, "finish_upgrade", "", s.node.FinishUpgrade)
}

// GetClusterLimits answers GET /v1/cluster/limits.
func (s *Handlers) GetClusterLimits(c *gin.Context, in *web.Input) error {
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	return answerClusterLimits(c, v)
}

func answerClusterLimits(c *gin.Context, v *fsm.View) error {
	held, most := v.Totals()
	limits := wire.ClusterLimits{Totals: wire.Totals(most), Used: wire.Totals(held)}
	held, most = v.Lasting(), v.LastingLimits()
	limits.Lasting = &wire.LastingLimits{
		Rooms: most.Rooms, Bytes: most.Bytes, UsedRooms: held.Rooms, UsedBytes: held.Bytes,
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(limits))
}

// PutClusterLimits answers PUT /v1/cluster/limits: it changes the limits that the body names. 0 gives one its default
// again.
func (s *Handlers) PutClusterLimits(c *gin.Context, in *web.Input) error {
	o := in.Object()
	limit := func(name string) int {
		n, ok := o.Number(name, 0, fsm.MaxTotal-1)
		if ok && n == 0 {
			return -1
		}
		return int(n)
	}
	t := fsm.Totals{Rooms: limit("rooms"), Bytes: limit("bytes"), Peers: limit("peers")}
	o.Done()
	if _, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandLimits, Limits: &t}); err != nil {
		return err
	}
	return answerClusterLimits(c, s.node.View())
}
