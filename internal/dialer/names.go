// Package dialer opens TCP connections to host names, and keeps working while the name servers are slow or down.
//
// Each dial looks its name up, so a name that has moved is followed at once, and "no such host" is an answer. An
// earlier answer is used only while the lookup fails or is slow, and only if the caller allows its age, because the
// address may belong to a stranger by now. Nothing is stored on disk.
//
// Nodes, the Go client and the commands call it. Nobody waits for the goroutine of a lookup: it outlives the dial that
// began it, so that the next dial has an answer, and ends within lookupLimit.
package dialer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net"
	"net/netip"
	"strings"
	"sync"
	"time"
)

// AnyAge allows an earlier answer of any age. It is for callers that verify who responds.
const AnyAge = time.Duration(math.MaxInt64)

const (
	// slowAfter is how long a lookup runs before dials use an earlier answer.
	slowAfter = 250 * time.Millisecond
	// lookupLimit leaves the resolver time for all its attempts, which usually take 5 s each.
	lookupLimit = 30 * time.Second
	// A lookup that takes longer than lateAfter may outlive the dial that began it. So that a retry can succeed, its
	// answer lasts for lateAnswerAge, even for callers that allow no earlier answer.
	lateAfter     = 500 * time.Millisecond
	lateAnswerAge = 10 * time.Second
	// maxNames is the number of names at which those without a recent lookup are forgotten.
	maxNames = 1024
)

// System is shared by the whole process, so that a new client has the answers of earlier ones.
var System = NewNames(LookUp)

// LookUp asks the default resolver, and reports "no such host" only if no query has failed.
//
// The resolver tries each search domain, and prefers the error for the bare name. With Kubernetes' node-local cache,
// that is the outside's NXDOMAIN while the cluster's own name servers are down. The first lookup is not strict, because
// one broken search domain or address family would then hide a name that exists.
func LookUp(ctx context.Context, host string) ([]net.IPAddr, error) {
	return lookUpWith(ctx, net.DefaultResolver, host)
}

func lookUpWith(ctx context.Context, resolver *net.Resolver, host string) ([]net.IPAddr, error) {
	ips, err := resolver.LookupIPAddr(ctx, host)
	if dns, ok := errors.AsType[*net.DNSError](err); !ok || !dns.IsNotFound {
		return ips, err
	}
	strict := &net.Resolver{StrictErrors: true, PreferGo: resolver.PreferGo, Dial: resolver.Dial}
	return strict.LookupIPAddr(ctx, host)
}

// Names looks host names up, and remembers the last answer for each. It is safe for concurrent use.
type Names struct {
	lookUp func(ctx context.Context, host string) ([]net.IPAddr, error)

	mu     sync.Mutex // guards byHost and the fields of its names
	byHost map[string]*name
}

// name is what is known about a host name.
type name struct {
	latest   *lookup   // the running lookup, or else the last one
	answer   *lookup   // the last one that found addresses; nil after "no such host"
	failure  error     // the error of the last lookup that has ended, unless it was answered
	fellBack time.Time // when a dial was last given an earlier answer
}

// lookup is one query. Its other fields are set when done is closed.
type lookup struct {
	began time.Time
	done  chan struct{}

	ended time.Time
	ips   []net.IPAddr
	err   error
}

// NewNames returns Names that have no answers yet.
func NewNames(lookUp func(ctx context.Context, host string) ([]net.IPAddr, error)) *Names {
	return &Names{lookUp: lookUp, byHost: map[string]*name{}}
}

// Resolve returns the addresses of a host. While its lookup fails or is slow, it returns an answer of up to maxAge.
func (n *Names) Resolve(ctx context.Context, host string, maxAge time.Duration) ([]net.IPAddr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		return []net.IPAddr{{IP: ip.AsSlice(), Zone: ip.Zone()}}, nil
	}
	ips, _, err := n.await(ctx, host, n.begin(host, 0), maxAge)
	return ips, err
}

// Refresh looks a host up in the background, unless its last lookup began less than interval ago.
func (n *Names) Refresh(host string, interval time.Duration) {
	if isName(host) {
		n.begin(host, interval)
	}
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

// begin returns the lookup that is running or began less than interval ago. If there is none, it starts one.
func (n *Names) begin(host string, interval time.Duration) *lookup {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.byHost[host]
	if known == nil {
		if len(n.byHost) >= maxNames {
			maps.DeleteFunc(n.byHost, func(_ string, old *name) bool { return time.Since(old.latest.began) > lookupLimit })
		}
		known = new(name)
		n.byHost[host] = known
	} else if known.latest.ended.IsZero() || time.Since(known.latest.began) < interval {
		return known.latest
	}
	known.latest = &lookup{began: time.Now(), done: make(chan struct{})}
	go n.run(host, known, known.latest)
	return known.latest
}

func (n *Names) run(host string, known *name, l *lookup) {
	ctx, cancel := context.WithTimeout(context.Background(), lookupLimit)
	defer cancel()
	ips, err := n.lookUp(ctx, host)
	if err == nil && len(ips) == 0 {
		err = &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	defer close(l.done)
	l.ended, l.ips, l.err = time.Now(), ips, err
	dns, _ := errors.AsType[*net.DNSError](err)
	switch {
	case err == nil:
		known.answer, known.failure = l, nil
	case dns != nil && dns.IsNotFound:
		known.answer, known.failure = nil, nil
	default:
		l.err, known.failure = &LookupError{host: host, cause: err}, err
	}
}

// await returns the answer of a lookup, or else an earlier answer together with the reason for that.
func (n *Names) await(
	ctx context.Context, host string, l *lookup, maxAge time.Duration,
) (ips []net.IPAddr, old *LookupError, err error) {
	slow := time.After(slowAfter - time.Since(l.began))
	for {
		select {
		case <-l.done:
		case <-slow:
		case <-ctx.Done():
			if time.Since(l.began) < slowAfter {
				return nil, nil, ctx.Err()
			}
			return nil, nil, &LookupError{host: host}
		}
		ips, old, err = n.outcome(host, l, maxAge)
		if ips != nil || err != nil {
			return ips, old, err
		}
	}
}

// outcome is one step of await. It returns neither addresses nor an error if the caller must go on waiting.
func (n *Names) outcome(host string, l *lookup, maxAge time.Duration) ([]net.IPAddr, *LookupError, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, failed := errors.AsType[*LookupError](l.err)
	known := n.byHost[host]
	if !l.ended.IsZero() && !failed || known == nil || known.answer == nil {
		return l.ips, nil, l.err
	}
	if known.failure == nil && known.answer.ended.Sub(known.answer.began) >= lateAfter {
		maxAge = max(maxAge, lateAnswerAge)
	}
	if known.answer.age() >= maxAge {
		return nil, nil, l.err
	}
	known.fellBack = time.Now()
	return known.answer.ips, &LookupError{host: host, cause: known.failure, hasOld: true}, nil
}

// age also consults the wall clock, because the monotonic one stands still while the machine sleeps.
func (l *lookup) age() time.Duration { return max(time.Since(l.ended), time.Since(l.ended.Round(0))) }

// Trouble returns an error if the lookups of a host fail or are slow, or if a dial has used an earlier answer since the
// given time. It is for callers that do not see the dial itself.
func (n *Names) Trouble(host string, since time.Time) *LookupError {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.byHost[host]
	if known == nil || known.failure == nil && !known.isSlow() && known.fellBack.Before(since) {
		return nil
	}
	return &LookupError{host: host, cause: known.failure, hasOld: !known.fellBack.Before(since)}
}

// Outage returns an error if the lookups of a host fail or are slow, and none was answered within a period. The first
// lookup may take that long, unless the period is AnyAge.
func (n *Names) Outage(host string, period time.Duration) *LookupError {
	n.mu.Lock()
	defer n.mu.Unlock()
	known := n.byHost[host]
	if known == nil || known.answer != nil && known.answer.age() < period || known.failure == nil && !known.isSlow() {
		return nil
	}
	isFirstLookup := known.answer == nil && known.failure == nil
	if isFirstLookup && period != AnyAge && time.Since(known.latest.began) < period {
		return nil
	}
	return &LookupError{host: host, cause: known.failure}
}

func (n *name) isSlow() bool {
	return n.latest.ended.IsZero() && time.Since(n.latest.began) >= slowAfter
}

// LookupError says that the name servers have given no answer. It wraps nothing: a lookup's timeout is not that of the
// host, and a refusal at an old address does not mean that the host's process has ended.
type LookupError struct {
	host  string
	cause error // nil if the lookup is still running

	hasOld bool  // the address of an earlier answer was tried
	atOld  error // what has happened there
}

// Explain returns the error for a connection that has failed with err while the lookup had no answer.
func (e *LookupError) Explain(err error) error {
	if errors.As(err, new(*LookupError)) {
		return err
	}
	if op, ok := err.(*net.OpError); ok { //nolint:errorlint // a wrapper's text would be lost
		err = op.Err
	}
	explained := *e
	if e.hasOld {
		explained.atOld = err
	}
	return &explained
}

// Error has the same text for each attempt, so that it is logged once. Package wire recognises its beginning.
func (e *LookupError) Error() string {
	why := "the name servers are slow or do not respond"
	if dns, ok := errors.AsType[*net.DNSError](e.cause); ok && !dns.IsTimeout {
		steps := strings.Split(dns.Err, ": ") // the first ones have a random port
		why = "the name servers fail (" + steps[len(steps)-1] + ")"
	}
	if e.atOld != nil {
		why += fmt.Sprintf("; at its last known address: %v", e.atOld)
	}
	return "cannot look up " + e.host + ": " + why
}
