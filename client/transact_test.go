package client

import (
	"context"
	"errors"
	"testing"
	"time"
)

// From the third conflict on, Transact pauses before it runs the function again. An attempt that took
// long because a server was slow or the connection was lost must not make that pause long, too.
func TestTransact_pauses_briefly_after_an_attempt_that_took_long(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		var answered time.Time // the last conflict
		transaction := async(func() (uint64, error) {
			return Transact(t.Context(), r, func(tx *Tx) error {
				if pause := time.Since(answered); !answered.IsZero() && pause > 500*time.Millisecond {
					t.Errorf("the function ran again after %v", pause)
				}
				n, _, err := GetAs[int](context.Background(), tx, "n")
				if err != nil {
					return err
				}
				return tx.Put("n", n+1)
			})
		})
		k.ok(k.next("get"), `{"entry":null,"rev":1}`)
		for range 3 {
			m := k.next("txn")
			time.Sleep(20 * time.Second)
			answered = time.Now()
			k.ok(m, `{"applied":false,"rev":2,"results":[{"entry":{"key":"n","value":7,"version":1,"rev":2}}]}`)
		}
		m := k.next("get") // what the conflict has shown is old after a pause
		k.ok(m, `{"entry":{"key":"n","value":8,"version":2,"rev":3},"rev":3}`)
		m = k.next("txn")
		if want := `{"do":"txn","if":[{"store":"default","key":"n","rev":3}],"then":[{"do":"put","key":"n","value":9}],"else":[{"do":"get","store":"default","key":"n"}]}`; m.body != want {
			t.Errorf("sent %s\nwant %s", m.body, want)
		}
		k.ok(m, `{"applied":true,"rev":4,"results":[{"version":3}]}`)
		if rev, err := transaction.wait(); err != nil || rev != 4 {
			t.Errorf("applied at %d, %v", rev, err)
		}
		k.leave(r)
	})
}

func TestTransact_refuses_writes_after_its_function(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		var kept *Tx
		stop := errors.New("stop")
		if _, err := Transact(t.Context(), r, func(tx *Tx) error { kept = tx; return stop }); !errors.Is(err, stop) {
			t.Fatal(err)
		}
		if err := kept.Put("k", 1); !errors.Is(err, ErrBadRequest) {
			t.Errorf("a write that nobody sends: %v", err)
		}
		k.leave(r)
	})
}

// The answer to a lost and repeated transaction has no value of a key that was changed since. Then it is read.
func TestTransact_reads_what_a_repeated_answer_does_not_have(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted, c *Client) {
		r, k := s.join(c, JoinOptions{})
		transaction := async(func() (uint64, error) {
			return Transact(t.Context(), r, func(tx *Tx) error {
				n, _, err := GetAs[int](context.Background(), tx, "n")
				if err != nil {
					return err
				}
				return tx.Put("n", n+1)
			})
		})
		k.ok(k.next("get"), `{"entry":null,"rev":1}`)
		k.ok(k.next("txn"), `{"applied":false,"rev":2,"results":[{"version":1,"rev":2}]}`)
		k.ok(k.next("get"), `{"entry":{"key":"n","value":8,"version":2,"rev":3},"rev":3}`)
		k.ok(k.next("txn"), `{"applied":true,"rev":4,"results":[{"version":3}]}`)
		if rev, err := transaction.wait(); err != nil || rev != 4 {
			t.Errorf("applied at %d, %v", rev, err)
		}
		k.leave(r)
	})
}

// A stale read may be outdated, so neither an error nor a result may rest on it alone.
func TestTransact_confirms_a_stale_read(t *testing.T) {
	for _, outcome := range []error{errors.New("no credit"), nil} {
		inBubble(t, func(t *testing.T, s *scripted, c *Client) {
			r, k := s.join(c, JoinOptions{})
			transaction := async(func() (uint64, error) {
				return Transact(t.Context(), r, func(tx *Tx) error {
					if _, err := tx.Get(t.Context(), "credit", Stale()); errors.Is(err, ErrNotFound) {
						return outcome
					}
					return tx.Delete("credit")
				})
			})
			k.ok(k.next("get"), `{"entry":null,"rev":1}`)
			k.ok(k.next("txn"), `{"applied":false,"rev":2,"results":[{"entry":{"key":"credit","value":1,"rev":2}}]}`)
			k.ok(k.next("txn"), `{"applied":true,"rev":3,"results":[{"existed":true}]}`)
			if rev, err := transaction.wait(); err != nil || rev != 3 {
				t.Errorf("applied at %d, %v", rev, err)
			}
			k.leave(r)
		})
	}
}

// On a busy key, each confirmation would be a conflict.
func TestTransact_that_writes_nothing_ends_after_one_linearizable_read(t *testing.T) {
	const bid = `{"key":"bid","value":7,"version":1,"rev":2}`
	for _, outcome := range []error{errors.New("too low"), nil} {
		inBubble(t, func(t *testing.T, s *scripted, c *Client) {
			r, k := s.join(c, JoinOptions{})
			check := func(read func(tx *Tx), respond func()) {
				t.Helper()
				transaction := async(func() (uint64, error) {
					return Transact(t.Context(), r, func(tx *Tx) error { read(tx); return outcome })
				})
				respond()
				if rev, err := transaction.wait(); !errors.Is(err, outcome) || err == nil && rev != 5 {
					t.Errorf("ended at %d with %v", rev, err)
				}
			}
			check(func(tx *Tx) { _, _ = tx.Get(t.Context(), "bid") }, func() {
				k.ok(k.next("get"), `{"entry":`+bid+`,"rev":5}`)
			})
			check(func(tx *Tx) { _, _ = tx.Entries(t.Context(), "b") }, func() {
				k.ok(k.next("list"), `{"entries":[`+bid+`],"rev":5}`)
			})
			// Two reads need a confirmation. If that fails, its response is one read of both keys.
			check(func(tx *Tx) { _, _ = tx.Get(t.Context(), "bid"); _, _ = tx.Get(t.Context(), "open") }, func() {
				k.ok(k.next("get"), `{"entry":null,"rev":1}`)
				k.ok(k.next("get"), `{"entry":null,"rev":1}`)
				k.ok(k.next("txn"), `{"applied":false,"rev":5,"results":[{"entry":`+bid+`},{"entry":null}]}`)
			})
			k.leave(r)
		})
	}
}
