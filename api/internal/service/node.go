package service

import (
	"context"
	"net/http"
	"time"

	"conclave/api/internal/limit"
	"conclave/cluster"
	"conclave/fsm"
)

// Node is what this package needs of a cluster node. NodeOf makes one. cluster.Node documents the methods.
type Node interface {
	ID() string
	Incarnation() uint64
	View() *fsm.View
	Ring(room string) *fsm.Ring
	EndedAfter(rev uint64) (sessions []fsm.EndedSession, lost uint64)
	Observe(f func(*fsm.Published)) (remove func())

	Relay(e *cluster.Ephemeral)
	ObserveEphemeral(f func([]*cluster.Ephemeral)) (remove func())
	Relayed() (superseded, lost uint64)

	Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error)
	DoAll(calls []*cluster.Call)
	NewLane() Lane
	Read(ctx context.Context) (*fsm.View, error)
	Stale() (*fsm.View, error)
	WaitRev(ctx context.Context, rev uint64) (*fsm.View, error)
	Renew(ctx context.Context, r fsm.LeaseRef) (time.Duration, error)
	RenewAll(ctx context.Context, refs []fsm.LeaseRef) (notRenewed []int, err error)
	TimeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration

	ServeDebugReports(f cluster.DebugReporter)
	DebugReport(ctx context.Context, id string, record time.Duration) ([]byte, error)

	WhyNotReady() []string
	NoLeaderSince() time.Time
	Status(ctx context.Context) cluster.Status
	OwnStatus() cluster.Status
	AddMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error
	ReplaceMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error
	RemoveMember(ctx context.Context, id string, force bool, ifConfig uint64) error
	Promote(ctx context.Context, id string, ifConfig uint64) error
	Demote(ctx context.Context, id string, ifConfig uint64) error
	Transfer(ctx context.Context, to string) error
	FinishUpgrade(ctx context.Context) error
}

// Lane is the queue of one connection's commands; see cluster.Lane.
type Lane interface {
	Submit(c *fsm.Command, done func(*fsm.Result, error))
	SubmitTraced(span string, c *fsm.Command, done func(*fsm.Result, error))
}

// NodeOf makes the Node of a Server from a cluster node.
func NodeOf(n *cluster.Node) Node { return clusterNode{n} }

type clusterNode struct{ *cluster.Node }

func (s clusterNode) NewLane() Lane { return s.Node.NewLane() }

// The methods below wait for the cluster, which is no work of this node.

func (s clusterNode) Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.Do(ctx, c)
}

func (s clusterNode) Read(ctx context.Context) (*fsm.View, error) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.Read(ctx)
}

func (s clusterNode) WaitRev(ctx context.Context, rev uint64) (*fsm.View, error) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.WaitRev(ctx, rev)
}

func (s clusterNode) Renew(ctx context.Context, r fsm.LeaseRef) (time.Duration, error) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.Renew(ctx, r)
}

func (s clusterNode) RenewAll(ctx context.Context, refs []fsm.LeaseRef) ([]int, error) {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.RenewAll(ctx, refs)
}

func (s clusterNode) TimeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.TimeLeft(ctx, refs)
}

func (s clusterNode) Status(ctx context.Context) cluster.Status {
	defer limit.StopwatchOf(ctx).Waited(time.Now())
	return s.Node.Status(ctx)
}

// CutOff is cluster.Node.CutOff. A Node without that method is never cut off.
func (s *Service) CutOff() (is bool, changed <-chan struct{}) {
	if n, ok := s.node.(interface {
		CutOff() (bool, <-chan struct{})
	}); ok {
		return n.CutOff()
	}
	return false, nil
}

// IsClosing reports whether Close has begun.
func (s *Service) IsClosing() bool {
	select {
	case <-s.Closing:
		return true
	default:
		return false
	}
}

// Tracer records writes and their steps as spans, for example with OpenTelemetry. Its methods must not block.
type Tracer interface {
	// Start begins the span of a request, as a child of the one that the header traceparent names, if any. It returns
	// the span as the value of such a header, "" if this request is not traced. end gets the status of the answer; that
	// of a request over a socket is the same as over HTTP.
	Start(header http.Header, name, room string) (span string, end func(status int))
	// Step records a part of a request that has a span.
	Step(cluster.Step)
}
