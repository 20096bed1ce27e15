package api

import (
	"context"
	"iter"
	"net/http"
	"reflect"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/fsm"
)

// apidiff cannot follow a type into an internal package, so this file has the aliases as 0.3.0 declared them.

type releasedNode interface {
	ID() string
	Incarnation() uint64
	View() *fsm.View
	Ring(room string) *fsm.Ring
	Observe(f func(*fsm.Published)) (remove func())
	Relay(e *cluster.Ephemeral)
	ObserveEphemeral(f func([]*cluster.Ephemeral)) (remove func())
	Relayed() (superseded, lost uint64)
	Do(ctx context.Context, c *fsm.Command) (*fsm.Result, error)
	NewLane() Lane
	Read(ctx context.Context) (*fsm.View, error)
	Stale() (*fsm.View, error)
	WaitRev(ctx context.Context, rev uint64) (*fsm.View, error)
	Renew(ctx context.Context, r fsm.LeaseRef) (time.Duration, error)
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

type releasedLane interface {
	Submit(c *fsm.Command, done func(*fsm.Result, error))
	SubmitTraced(span string, c *fsm.Command, done func(*fsm.Result, error))
}

type releasedTracer interface {
	Start(header http.Header, name, room string) (span string, end func(status int))
	Step(cluster.Step)
}

type releasedAuthenticator interface {
	Verify(ctx context.Context, text string) (*token.Identity, error)
}

var (
	_ = Pace{Ping: time.Second, Greeting: time.Second, Stall: time.Second, Leaderless: time.Second}
	_ = Profile{Limits: wire.Limits{}, Grace: time.Second, Linger: time.Second, Lasting: true, Silence: time.Second}

	_ func(*Profile, string, int) bool     = (*Profile).Set
	_ func(Profile) iter.Seq2[string, int] = Profile.All
	_ func(Profile) error                  = Profile.Check

	_ func(string) (Profile, bool) = BuiltinProfile
	_ func(Config, Node) *Server   = New
	_ func(*cluster.Node) Node     = NodeOf

	_ = Config{Auth: Authenticator(nil), Tracer: Tracer(nil), Pace: Pace{}, Profiles: map[string]Profile{}}
)

// Programs both call and implement these interfaces, so a method may neither go nor be added.
func TestNames_interfaces_have_their_released_methods(t *testing.T) {
	for now, released := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[Node]():          reflect.TypeFor[releasedNode](),
		reflect.TypeFor[Lane]():          reflect.TypeFor[releasedLane](),
		reflect.TypeFor[Tracer]():        reflect.TypeFor[releasedTracer](),
		reflect.TypeFor[Authenticator](): reflect.TypeFor[releasedAuthenticator](),
	} {
		if !now.Implements(released) || !released.Implements(now) {
			t.Errorf("the methods of %v differ from those of 0.3.0", now)
		}
	}
}
