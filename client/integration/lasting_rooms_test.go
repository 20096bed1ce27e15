package integration

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api"
	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

func httpWith(t *testing.T, cfg client.Config) *client.HTTP {
	t.Helper()
	h, err := client.NewHTTP(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { h.Close() })
	return h
}

func TestLastingRooms_ReadAsEmptyUntilTheyAreOpened(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg, ctx := startServers(t).Config(), patience(t)
		cfg.LastingRooms = []string{"flags"}
		h := httpWith(t, cfg)
		for range 2 { // the same before and after a write that leaves the room empty
			if _, err := h.Get(ctx, "flags", "k"); !errors.Is(err, client.ErrNotFound) {
				t.Errorf("Get: %v", err)
			}
			if _, err := h.LockInfo(ctx, "flags", "k"); !errors.Is(err, client.ErrNotFound) {
				t.Errorf("LockInfo: %v", err)
			}
			if err := h.Break(ctx, "flags", "k"); !errors.Is(err, client.ErrNotHolder) {
				t.Errorf("Break: %v", err)
			}
			page, errList := h.List(ctx, "flags", client.InStore("other"))
			locks, errLocks := h.Locks(ctx, "flags")
			peers, errPeers := h.Peers(ctx, "flags")
			stores, errStores := h.Stores(ctx, "flags")
			valid, errValid := h.Validate(ctx, "flags", "k", 1)
			kept, errKept := h.Messages(ctx, "flags", "chat")
			if err := errors.Join(errList, errLocks, errPeers, errStores, errValid, errKept); err != nil {
				t.Fatal(err)
			}
			if len(page.Entries)+len(locks)+len(peers)+len(kept.Messages) != 0 || len(stores) != 1 || valid {
				t.Errorf("not empty: %v %v %v %v %v %v", page, locks, peers, kept, stores, valid)
			}
			if done, err := h.Delete(ctx, "flags", "k"); err != nil || done.Existed {
				t.Errorf("Delete: %+v, %v", done, err)
			}
		}
		_, errGet := h.Get(ctx, "flags2", "k")
		_, errPut := h.Put(ctx, "flags2", "k", 1)
		if !errors.Is(errGet, client.ErrNoSession) || !errors.Is(errPut, client.ErrNoSession) {
			t.Errorf("in a room that Config does not name: %v, %v", errGet, errPut)
		}
	})
}

func TestLastingRooms_AreOpenedByEveryWriteAndLock(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg, ctx := startServers(t).Config(), patience(t)
		cfg.LastingRooms = []string{"app-*"}
		h := httpWith(t, cfg)
		for room, err := range map[string]error{
			"app-put":     errOf(h.Put(ctx, "app-put", "k", 1)),
			"app-txn":     errOf(h.Txn(ctx, "app-txn", client.Txn{Then: []client.Op{client.AddOp("k", 1)}})),
			"app-send":    errOf(h.Send(ctx, "app-send", "topic", 1)),
			"app-lock":    errOf(h.Lock(ctx, "app-lock", "k")),
			"app-acquire": errOf(h.Acquire(ctx, "app-acquire", "k")),
			"app-transact": errOf(h.Transact(ctx, "app-transact", func(tx *client.Tx) error {
				n, _, err := client.GetAs[int](ctx, tx, "k")
				return errors.Join(err, tx.Put("k", n+1))
			})),
		} {
			info, errRoom := h.Room(ctx, room)
			if err := errors.Join(err, errRoom); err != nil || !info.Lasting || info.SilenceMs != 0 {
				t.Errorf("%s: %+v, %v", room, info, err)
			}
		}
		if _, err := h.Send(ctx, "app-put", "topic", 1, client.Ephemeral()); err != nil {
			t.Errorf("an ephemeral message: %v", err)
		}

		c, err := client.Dial(ctx, cfg)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, errJoin := c.Join(ctx, "app-join", client.JoinOptions{})
		if info, err := h.Room(ctx, "app-join"); errJoin != nil || err != nil || !info.Lasting {
			t.Errorf("after a join: %+v, %v, %v", info, errJoin, err)
		}
	})
}

func TestServerToken_IsAcceptedDaysLater(t *testing.T) {
	dir, secret := t.TempDir(), strings.Repeat("s", 32)
	for name, text := range map[string]string{
		"secret":    secret,
		"keys.yaml": "keys: [{id: app, secret_file: secret}, {id: narrow, secret_file: secret, audience: us, rooms: [flags]}]",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	memnet.Bubble(t, func(t *testing.T) {
		verifier, err := token.Open(filepath.Join(dir, "keys.yaml"), token.Options{})
		if err != nil {
			t.Fatal(err)
		}
		source := client.ServerToken(client.SigningKey{ID: "app", Secret: secret + "\r\n"})
		if _, err := source(t.Context()); err != nil {
			t.Fatal(err)
		}
		verifier.Close()
		time.Sleep(48 * time.Hour) // before the nodes start, whose heartbeats would make this slow

		if verifier, err = token.Open(filepath.Join(dir, "keys.yaml"), token.Options{}); err != nil {
			t.Fatal(err)
		}
		defer verifier.Close()
		cfg := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}, API: api.Config{Auth: verifier}}).Config()
		put := func(source client.TokenSource) error {
			cfg.Token = source
			_, err := httpWith(t, cfg).Put(patience(t), "flags", "k", 1, client.OpenLasting())
			return err
		}
		narrow := client.ServerToken(client.SigningKey{ID: "narrow", Secret: secret, Audience: "us"})
		if err := errors.Join(put(source), put(narrow)); err != nil {
			t.Error(err)
		}
		for _, key := range []client.SigningKey{{}, {ID: "app", Secret: "wrong"}} {
			if err := put(client.ServerToken(key)); !errors.Is(err, client.ErrUnauthenticated) {
				t.Errorf("%+v: %v", key, err)
			}
		}
		if err := put(client.ServerToken(client.SigningKey{ID: "app"})); !errors.As(err, new(*client.TokenError)) {
			t.Errorf("without a secret: %v", err)
		}
	})
}
