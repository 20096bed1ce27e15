package client

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"conclave/client/wire"
)

// A socket has no header for fences. So in a joined Room, each write of a Fenced is a transaction whose last condition
// is that the lock is held.

func (f *Fenced) txnJoined(ctx context.Context, t Txn) (*TxnResult, error) {
	if slices.ContainsFunc(t.Else, func(op Op) bool { return op.Do != "get" }) {
		return nil, wire.Errorf(wire.BadRequest, "txn: under a lock, Else can only read")
	}
	l, hasConditions := f.lock, len(t.If) > 0
	t.If = append(slices.Clip(t.If), l.Cond())
	result, err := f.joined.Txn(ctx, t)
	if err != nil || result.Applied {
		return result, err
	}
	if hasConditions { // a lock that is still held was held then, so another condition has failed
		held, err := f.joined.Validate(ctx, l.key, l.fence, InStore(l.store))
		if err != nil {
			return nil, err
		}
		if held {
			return result, nil
		}
	}
	return nil, lostError(l, errors.New("the servers have refused its fence"))
}

func (f *Fenced) writeJoined(ctx context.Context, c *change) (*outcome, error) {
	if err := c.request.refuseInRoom(); err != nil {
		return nil, err
	}
	result, err := f.Txn(ctx, Txn{Then: []Op{c.Op}})
	if err != nil {
		return nil, err
	}
	if len(result.Results) != 1 {
		return nil, fmt.Errorf("response to %s: %d results", c.Do, len(result.Results))
	}
	one := result.Results[0]
	o := &outcome{Value: one.Value, Existed: one.Existed != nil && *one.Existed, Rev: result.Rev}
	if one.Version != nil {
		o.Version = *one.Version
	}
	return o, nil
}
