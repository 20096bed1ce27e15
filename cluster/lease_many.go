package cluster

import (
	"context"

	"conclave/fsm"
)

type renewAllRequest struct {
	Leases []fsm.LeaseRef `cbor:"1,keyasint"`
}

type renewAllAnswer struct {
	NotRenewed []int `cbor:"1,keyasint,omitempty"`
}

// RenewAll extends many leases with one request to the leader, and one round in which that confirms its leadership. It
// returns the indexes of those that it could not extend at once. Only Renew tells whether they have ended. The error is
// an *UnavailableError.
func (n *Node) RenewAll(ctx context.Context, refs []fsm.LeaseRef) (notRenewed []int, err error) {
	if len(refs) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.env.deadline)
	defer cancel()
	var answer renewAllAnswer
	request := renewAllRequest{refs}
	err = n.link.askLeader(ctx, methodRenewAll, request, &answer, func(l *leadership) (err error) {
		answer, err = l.renewAll(ctx, request)
		return err
	})
	if err != nil {
		return nil, &UnavailableError{"no leader confirmed the renewals in time"}
	}
	return answer.NotRenewed, nil
}

func (n *Node) serveRenewAll(ctx context.Context, r renewAllRequest) (any, error) {
	l := n.leader.leads()
	if l == nil {
		return nil, errNotLeader
	}
	return l.renewAll(ctx, r)
}

// renewAll extends the leases, and only then asks a majority whether this node still leads. A later leader begins after
// that round, so it gives each of them its full TTL again.
func (l *leadership) renewAll(ctx context.Context, r renewAllRequest) (answer renewAllAnswer, err error) {
	if err := l.awaitAcknowledged(ctx); err != nil { // see renew
		return answer, err
	}
	for i, ref := range r.Leases {
		if _, unsettled, no := l.extend(ref); unsettled != nil || no != nil {
			answer.NotRenewed = append(answer.NotRenewed, i)
		}
	}
	return answer, l.confirmLeading(ctx)
}
