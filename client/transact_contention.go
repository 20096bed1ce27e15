package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"conclave/client/wire"
)

// overtime is how long after its deadline a transaction that has had conflicts waits for the response to its last
// attempt. Otherwise contention alone would leave the outcome unknown.
const overtime = 2 * time.Second

// withOvertime returns a txnFunc that sends nothing after the deadline, but waits for what it has sent before.
// Cancellation still ends it at once.
func withOvertime(txn txnFunc) txnFunc {
	return func(ctx context.Context, t Txn) (*TxnResult, error) {
		deadline, ok := ctx.Deadline()
		switch {
		case ctx.Err() != nil:
			return nil, &InterruptedError{Do: "transact", Err: ctx.Err()}
		case !ok:
			return txn(ctx, t)
		}
		longer, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline.Add(overtime))
		defer cancel()
		defer context.AfterFunc(ctx, func() {
			if errors.Is(ctx.Err(), context.Canceled) {
				cancel()
			}
		})()
		return txn(longer, t)
	}
}

// explainContention makes the error of a transaction that has spent its time on conflicts match ErrConflict too.
func explainContention(ctx context.Context, err error) error {
	if !ended(ctx, err) || !errors.Is(err, context.DeadlineExceeded) || MayHaveApplied(err) {
		return err
	}
	conflict := wire.Errorf(wire.Conflict, "others keep changing what the transaction reads; "+
		"use an atomic operation such as Add, or a lock, whose queue is fair")
	return fmt.Errorf("%w: %w", err, conflict)
}
