package commands

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/roomfile"
)

// writeFlags are the flags of commands that change one key.
type writeFlags struct {
	store             string
	ifRev, ifVersion  uint64
	ifAbsent, lasting bool
	fence             uint64
	owner, session    string
	idempotencyKey    string
	open, ttl         time.Duration
	bind              string
}

func (p *writeFlags) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&p.store, "store", "default", "`name` of the store")
	f.Uint64Var(&p.ifRev, "if-rev", 0,
		"write only if the key was last changed at this `revision`; 0: only if the key does not exist")
	f.Uint64Var(&p.ifVersion, "if-version", 0, "write only if the key has this `version`; 0: only if it does not exist")
	f.BoolVar(&p.ifAbsent, "if-absent", false, "write only if the key does not exist")
	f.Uint64Var(&p.fence, "fence", 0, "the fencing `token`, if the key is locked; conclave lock supplies it")
	f.StringVar(&p.owner, "owner", "", "the `name` under which the lock was acquired; conclave lock supplies it")
	f.StringVar(&p.session, "session", "", "write only if this is the room's current `session`")
	f.StringVar(&p.idempotencyKey, "idempotency-key", "",
		"a random `key` that makes retries safe: requests with the same key take effect once")
	openFlag(cmd, &p.open)
	lastingFlag(cmd, &p.lasting)
	cmd.MarkFlagsMutuallyExclusive("if-rev", "if-version", "if-absent")
}

// storeValue is write for an operation that stores a value.
func (p *writeFlags) storeValue(
	cmd *cobra.Command, h *roomClient, room string, op client.Op, plain plainWrite,
) (*wire.OpResult, error) {
	done, err := p.write(cmd, h, room, op, plain)
	return done, explainNoSession(err)
}

// plainWrite makes a write through its own route.
type plainWrite func([]client.WriteOption) (*wire.OpResult, error)

// write makes a write with the flags. Under the locks of one owner, it is the transaction of op.
func (p *writeFlags) write(
	cmd *cobra.Command, h *roomClient, room string, op client.Op, plain plainWrite,
) (done *wire.OpResult, err error) {
	fence, owner := p.holder(cmd, h.held.on(room, p.store, op.Key))
	op.Store, op.If = p.store, p.condition(cmd)
	if fence != 0 {
		op.Fence = &fence
	}
	request := withSession(p.session, client.IdempotencyKey(p.idempotencyKey), openOption(p.lasting, p.open))
	// A fence without its owner must not borrow that of the locks. The server refuses it.
	if guard := h.guard(owner); len(guard.Held) > 0 && (fence == 0 || owner != "") {
		done, err = p.guarded(cmd.Context(), guard, room, op, request)
	} else {
		done, err = plain(p.options(op, append(request, client.LockOwner(owner))))
	}
	no, isRefusal := errors.AsType[*wire.Error](err)
	if isRefusal && len(h.held) > 0 && p.idempotencyKey != "" && no.Details["reason"] == "request_id" {
		return nil, wire.Errorf(no.Code, "nothing was written, because --idempotency-key was used for another request, or "+
			"under another grant of the lock; to write once across the runs of a job, use --if-absent or --if-version")
	}
	return done, err
}

// guarded makes a write as a transaction that has the locks as its conditions.
func (p *writeFlags) guarded(
	ctx context.Context, guard roomfile.Guard, room string, op client.Op, request []client.RequestOption,
) (*wire.OpResult, error) {
	if p.ttl != 0 {
		op.TTLMs = new(p.ttl.Milliseconds())
	}
	if p.bind != "" {
		op.Bind, _ = json.Marshal(p.bind) // a string
	}
	done, err := guard.Txn(ctx, room, client.Txn{Then: []client.Op{op}}, request...)
	if err != nil {
		return nil, err
	}
	result := done.Results[0]
	result.Rev = cmp.Or(result.Rev, done.Rev)
	return &result, nil
}

// condition returns nil without one. --if-rev 0 is a condition too: that the key does not exist.
func (p *writeFlags) condition(cmd *cobra.Command) *wire.If {
	switch {
	case cmd.Flags().Changed("if-rev"):
		return &wire.If{Rev: &p.ifRev}
	case cmd.Flags().Changed("if-version"):
		return &wire.If{Version: &p.ifVersion}
	case p.ifAbsent:
		return &wire.If{Absent: true}
	}
	return nil
}

// options returns the client's options for the flags, and for the condition and the fence of op.
func (p *writeFlags) options(op client.Op, request []client.RequestOption) []client.WriteOption {
	opts, cond := []client.WriteOption{client.InStore(p.store)}, cmp.Or(op.If, &wire.If{})
	for _, o := range request {
		opts = append(opts, o)
	}
	for _, o := range []struct {
		given  bool
		option client.WriteOption
	}{
		{cond.Rev != nil, client.IfRev(p.ifRev)},
		{cond.Version != nil, client.IfVersion(p.ifVersion)},
		{cond.Absent, client.IfAbsent()},
		{op.Fence != nil, client.Fence(*cmp.Or(op.Fence, new(uint64)))},
		{p.ttl != 0, client.TTL(p.ttl)},
		{p.bind != "", client.BoundTo(p.bind)},
	} {
		if o.given {
			opts = append(opts, o.option)
		}
	}
	return opts
}

// computed converts the result of a write through its own route.
func computed(done *client.Computed, err error) (*wire.OpResult, error) {
	if err != nil {
		return nil, err
	}
	return &wire.OpResult{Value: done.Value, Version: &done.Version, Rev: done.Rev}, nil
}

// printWritten prints the result of a write that has stored a value.
func printWritten(cmd *cobra.Command, conn *cli.Connection, done *wire.OpResult) error {
	written := struct {
		Value json.RawMessage `json:"value,omitempty"`
		wire.Written
	}{done.Value, wire.Written{Version: *cmp.Or(done.Version, new(uint64)), Rev: done.Rev}}
	return conn.Print(cmd.OutOrStdout(), written, func(w io.Writer) {
		if done.Value != nil {
			cli.Row(w, "value", cli.OneLine(done.Value))
		}
		cli.Row(w, "version", written.Version)
		cli.Row(w, "rev", done.Rev)
	})
}
