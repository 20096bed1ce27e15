package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync/atomic"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"conclave/client"
)

// accountRooms is how many rooms the transactions across rooms use. In etcd, each is a key prefix.
const accountRooms = 1_000

// bank is an app that has transactions across rooms. Each account is a room with the key "balance".
type bank interface {
	openAccount(ctx context.Context, account int) error
	balance(ctx context.Context, account int) (int, error)
	// transfer reads two balances, and writes both if neither has changed. move does that with atomic operations, if the
	// system has them.
	transfer(ctx context.Context, from, to int) error
	move(ctx context.Context, from, to int) error
	// lead takes a lock, and returns a function that writes to an account only while the lock is held.
	lead(ctx context.Context) (put func(account int) error, unlock func() error, err error)
}

func transferWorkloads() []appWorkload {
	return slices.Concat(
		byCallers("transfer", "transfer with reads", transfers(bank.transfer)),
		byCallers("move", "transfer with `add`", transfers(bank.move)),
		byCallers("fenced", "fenced put", appRun.fencedPuts),
	)
}

func (a appRun) openBank(ctx context.Context) (bank, error) {
	b, ok := a.apps[0].(bank)
	if !ok {
		return nil, fmt.Errorf("%T has no transactions", a.apps[0])
	}
	_, err := a.each(accountRooms, func(i int) error { return b.openAccount(ctx, i) })
	return b, err
}

// transfers measures transfers between random accounts, and then checks that the balances still add up to 0.
func transfers(transfer func(bank, context.Context, int, int) error) func(appRun, context.Context) (figures, error) {
	return func(a appRun, ctx context.Context) (figures, error) {
		b, err := a.openBank(ctx)
		if err != nil {
			return figures{}, err
		}
		f, err := a.repeat(ctx, func(app, int) error {
			from := rand.IntN(accountRooms)
			return transfer(b, ctx, from, (from+1+rand.IntN(accountRooms-1))%accountRooms)
		})
		if err != nil {
			return f, err
		}
		var sum atomic.Int64
		_, err = a.each(accountRooms, func(i int) error {
			n, err := b.balance(ctx, i)
			sum.Add(int64(n))
			return err
		})
		if err == nil && sum.Load() != 0 {
			err = fmt.Errorf("the balances add up to %d", sum.Load())
		}
		return f, err
	}
}

func (a appRun) fencedPuts(ctx context.Context) (figures, error) {
	b, err := a.openBank(ctx)
	if err != nil {
		return figures{}, err
	}
	put, unlock, err := b.lead(ctx)
	if err != nil {
		return figures{}, err
	}
	var next atomic.Int64
	f, err := a.repeat(ctx, func(app, int) error { return put(int(next.Add(1) % accountRooms)) })
	return f, errors.Join(err, unlock())
}

func accountName(account int) string { return fmt.Sprint("account-", account) }

func (a conclaveApp) openAccount(ctx context.Context, account int) error {
	_, err := a.h.Put(ctx, accountName(account), "balance", 0, client.OpenLasting())
	return err
}

func (a conclaveApp) balance(ctx context.Context, account int) (int, error) {
	e, err := a.h.Get(ctx, accountName(account), "balance")
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(e.Value))
}

func (a conclaveApp) transfer(ctx context.Context, from, to int) error {
	_, err := a.h.Transact(ctx, accountName(from), func(tx *client.Tx) error {
		other := tx.Room(accountName(to))
		mine, _, err := client.GetAs[int](ctx, tx, "balance")
		if err != nil {
			return err
		}
		theirs, _, err := client.GetAs[int](ctx, other, "balance")
		return cmp.Or(err, tx.Put("balance", mine-1), other.Put("balance", theirs+1))
	})
	return err
}

func (a conclaveApp) move(ctx context.Context, from, to int) error {
	_, err := a.h.Transact(ctx, accountName(from), func(tx *client.Tx) error {
		return cmp.Or(tx.Add("balance", -1), tx.Room(accountName(to)).Add("balance", 1))
	})
	return err
}

func (a conclaveApp) lead(ctx context.Context) (func(int) error, func() error, error) {
	l, err := a.h.Lock(ctx, appRoom, "leader")
	put := func(account int) error {
		_, err := a.h.Fenced(l).Room(accountName(account)).Put(ctx, "state", a.value)
		return err
	}
	return put, func() error { return l.Unlock(ctx) }, err
}

func balanceKey(account int) string { return accountName(account) + "/balance" }

func (a etcdApp) openAccount(ctx context.Context, account int) error {
	_, err := a.c.Put(ctx, balanceKey(account), "0")
	return err
}

func (a etcdApp) balance(ctx context.Context, account int) (int, error) {
	r, err := a.c.Get(ctx, balanceKey(account))
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(string(r.Kvs[0].Value))
}

// transfer uses etcd's own form of Transact, at its fastest: it reads both keys in one request.
func (a etcdApp) transfer(ctx context.Context, from, to int) error {
	_, err := concurrency.NewSTM(a.c, func(tx concurrency.STM) error {
		for account, by := range map[int]int{from: -1, to: 1} {
			n, err := strconv.Atoi(tx.Get(balanceKey(account)))
			if err != nil {
				return err
			}
			tx.Put(balanceKey(account), strconv.Itoa(n+by))
		}
		return nil
	}, concurrency.WithAbortContext(ctx), concurrency.WithPrefetch(balanceKey(from), balanceKey(to)))
	return err
}

func (a etcdApp) move(ctx context.Context, from, to int) error { return a.transfer(ctx, from, to) }

func (a etcdApp) lead(ctx context.Context) (func(int) error, func() error, error) {
	m := concurrency.NewMutex(a.session, "leader")
	put := func(account int) error {
		r, err := a.c.Txn(ctx).If(m.IsOwner()).Then(clientv3.OpPut(accountName(account)+"/state", a.value)).Commit()
		if err == nil && !r.Succeeded {
			return concurrency.ErrSessionExpired
		}
		return err
	}
	return put, func() error { return m.Unlock(ctx) }, m.Lock(ctx)
}
