package main

import (
	"context"
	"encoding/json"
	"errors"
	"math"
	"strconv"

	"conclave/client"
)

// write runs a write, waits until the mirror has its revision, and reads the key.
func (h *handle) write(ctx context.Context, room *membership, c call, ok fields) error {
	opts := []client.WriteOption{client.InStore(c.Store)}
	if l, held := h.locks.Load(c.Key); held {
		opts = append(opts, client.Under(l.(*client.Lock)))
	}
	var rev uint64
	var err error
	if c.Under == "" {
		rev, err = room.apply(ctx, c, opts, ok)
	} else {
		rev, err = h.setFenced(ctx, c)
	}
	if err == nil {
		err = room.mirror.Until(ctx, func() bool { return room.mirror.Rev() >= rev })
	}
	room.read(ok, "value", c.Store, c.Key)
	return err
}

func (h *handle) setFenced(ctx context.Context, c call) (rev uint64, err error) {
	held, _ := h.fenced.Load(c.Under)
	written, err := held.(*client.Fenced).Put(ctx, c.Key, json.RawMessage(c.Value), client.InStore(c.Store))
	if err != nil {
		return 0, err
	}
	return written.Rev, nil
}

// check reads a key in a transaction that writes nothing.
func (h *handle) check(ctx context.Context, room *membership, c call, ok fields) (err error) {
	read := func(tx *client.Tx) error {
		value, _, err := client.GetAs[json.RawMessage](ctx, tx, c.Key)
		ok["value"] = string(value)
		return err
	}
	if held, isFenced := h.fenced.Load(c.Under); isFenced {
		_, err = held.(*client.Fenced).Transact(ctx, read)
	} else {
		_, err = client.Transact(ctx, room.Room, read)
	}
	return err
}

func (m *membership) apply(ctx context.Context, c call, opts []client.WriteOption, ok fields) (rev uint64, err error) {
	var value any = json.RawMessage(c.Value)
	if c.Value == "NaN" {
		value = math.NaN()
	}
	switch c.Do {
	case "set":
		written, err := m.Put(ctx, c.Key, value, opts...)
		if err != nil {
			return 0, err
		}
		return written.Rev, nil
	case "delete":
		deleted, err := m.Delete(ctx, c.Key, opts...)
		if err != nil || !deleted.Existed { // without an event, the mirror would wait for a bookmark
			return 0, err
		}
		return deleted.Rev, nil
	case "change":
		return client.Transact(ctx, m.Room, func(tx *client.Tx) error { return change(ctx, tx, c, opts) })
	case "scale":
		return client.Transact(ctx, m.Room, func(tx *client.Tx) error {
			n, _, err := client.GetAs[float64](ctx, tx, c.Key)
			if err != nil {
				return err
			}
			return tx.Put(c.Key, n*c.Factor, opts...)
		})
	}
	compute := map[string]func(context.Context, string, any, ...client.WriteOption) (*client.Computed, error){
		"update": m.Update, "append": m.Append, "remove": m.Remove, "add": m.Add,
	}
	computed, err := compute[c.Do](ctx, c.Key, value, opts...)
	if err != nil {
		return 0, err
	}
	if c.Do == "add" && computed.Value != nil {
		ok["sum"] = computed.Value
	}
	return computed.Rev, nil
}

// readFloat reads a number from the local copy as a float64.
func (m *membership) readFloat(c call, ok fields) error {
	var n float64
	e, _ := m.mirror.Get(c.Key)
	err := json.Unmarshal(e.Value, &n)
	ok["value"] = strconv.FormatFloat(n, 'g', -1, 64)
	return err
}

// change adds to a number, or to a number in an object.
func change(ctx context.Context, tx *client.Tx, c call, opts []client.WriteOption) error {
	if c.Field == "" {
		n, _, err := client.GetAs[int](ctx, tx, c.Key)
		if err != nil {
			return err
		}
		return tx.Put(c.Key, n+c.Plus, opts...)
	}
	numbers, _, err := client.GetAs[map[string]json.Number](ctx, tx, c.Key)
	if err != nil {
		return err
	}
	if numbers == nil {
		numbers = map[string]json.Number{}
	}
	n, _ := numbers[c.Field].Int64() // an absent field counts as 0
	numbers[c.Field] = json.Number(strconv.FormatInt(n+int64(c.Plus), 10))
	return tx.Put(c.Key, numbers, opts...)
}

// countAndClear replaces the entries under a prefix with their number, in one transaction.
func (m *membership) countAndClear(ctx context.Context, c call) error {
	_, err := client.Transact(ctx, m.Room, func(tx *client.Tx) error {
		all, err := tx.Entries(ctx, c.Prefix)
		if err != nil {
			return err
		}
		return errors.Join(tx.Put(c.Key, len(all)), tx.DeletePrefix(c.Prefix))
	})
	return err
}

func (m *membership) survey(ctx context.Context, c call) error {
	_, err := client.Transact(ctx, m.Room, func(tx *client.Tx) error {
		for i := range c.Count {
			if _, _, err := client.GetAs[int](ctx, tx, c.Key+strconv.Itoa(i)); err != nil {
				return err
			}
		}
		for i := range c.Writes {
			if err := tx.Put(c.Key+strconv.Itoa(i), 1); err != nil {
				return err
			}
		}
		return nil
	})
	return err
}

// buy counts an attempt, and then takes one item of a stock.
func (m *membership) buy(ctx context.Context, c call) error {
	_, err := m.Add(ctx, c.Key, 1, client.Path("tries"), client.Max(4), client.Initial(fields{"stock": 2}))
	if err != nil {
		return err
	}
	_, err = client.Transact(ctx, m.Room, func(tx *client.Tx) error {
		return errors.Join(tx.Add(c.Key, -1, client.Path("stock"), client.Min(0)),
			tx.Append(c.Key, []string{"x"}, client.Path("sold"), client.MaxLength(c.Count)))
	})
	return err
}

// spend subtracts 1 from a credit, or fails with an error of its own.
func (m *membership) spend(ctx context.Context, c call, ok fields) error {
	errNoCredit := errors.New("no credit")
	_, err := client.Transact(ctx, m.Room, func(tx *client.Tx) error {
		credit, _, err := client.GetAs[int](ctx, tx, c.Key)
		err = errors.Join(err, tx.Put("tried", true), tx.Put(c.Key, credit-1))
		if err == nil && credit == 0 {
			return errNoCredit
		}
		return err
	})
	ok["spent"] = err == nil
	if errors.Is(err, errNoCredit) {
		return nil
	}
	return err
}

// ticket buys or returns a ticket, unless that has already been done.
func (m *membership) ticket(ctx context.Context, c call) error {
	_, err := client.Transact(ctx, m.Room, func(tx *client.Tx) error {
		_, rev, err := client.GetAs[fields](ctx, tx, c.Key)
		has := rev != 0
		switch {
		case err != nil || has != (c.Plus > 0):
			return err
		case has:
			err = tx.Delete(c.Key)
		default:
			err = tx.Put(c.Key, fields{"seat": 4})
		}
		return errors.Join(err, tx.Add("stock", c.Plus, client.Min(0)))
	})
	return err
}
