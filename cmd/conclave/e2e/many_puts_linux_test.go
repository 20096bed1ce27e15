package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/tier"
)

// One client starts PUTS puts at once, while it holds a lock for which one acquire for every 40 puts is waiting. The
// test is not parallel, because the limit on files applies to the whole process.
func TestHTTP_many_puts_at_once(t *testing.T) {
	tier.Long(t)
	puts := sizeOf(t, "PUTS", 2000)
	waiters := puts / 40
	key := client.SigningKey{ID: "app", Secret: strings.Repeat("s", 32)}
	keys := filepath.Join(t.TempDir(), "keys.yaml")
	if err := os.WriteFile(keys, []byte("keys: [{id: app, secret_env: APP_SECRET}]"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("APP_SECRET", key.Secret)
	c := prepareCluster(t, 3)
	for _, n := range c.nodes {
		n.token = client.ServerToken(key)
	}
	c.found("--auth", "jwt", "--keys", keys)
	limitFiles(t, 1024)

	var dials atomic.Int64
	cfg := clientConfig(t, c.urls(0)[0])
	cfg.Token, cfg.LastingRooms, cfg.Patience = client.ServerToken(key), []string{"import"}, 4*time.Minute
	cfg.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dialNode(ctx, network, addr)
		if err == nil {
			dials.Add(1)
		}
		return conn, err
	}
	h, ctx := newClient(t, cfg), t.Context()
	defer h.Close()
	var waiting, putting sync.WaitGroup
	waitErrs, putErrs := make([]error, waiters), make([]error, puts)
	err := h.WithLock(ctx, "import", "lock", func(context.Context, *client.Lock) error {
		for i := range waiters {
			waiting.Go(func() {
				waitErrs[i] = h.WithLock(ctx, "import", "lock", func(context.Context, *client.Lock) error { return nil })
			})
		}
		eventually(t, "all acquires wait", func() bool {
			info, err := h.LockInfo(ctx, "import", "lock")
			return err == nil && len(info.Queue) == waiters
		})
		begun, before := time.Now(), dials.Load()
		for i := range puts {
			putting.Go(func() { _, putErrs[i] = h.Put(ctx, "import", fmt.Sprint("key-", i), strings.Repeat("x", 256)) })
		}
		putting.Wait()
		opened := int(dials.Load() - before)
		t.Logf("%d puts took %v, and opened %d connections", puts, time.Since(begun), opened)
		if opened > puts/3 {
			t.Errorf("%d puts opened %d connections", puts, opened)
		}
		return nil
	})
	waiting.Wait()
	if err := errors.Join(err, errors.Join(waitErrs...), errors.Join(putErrs...)); err != nil {
		t.Fatalf("%.2000v", err)
	}
	once := 0
	for entry, err := range h.AllEntries(ctx, "import") {
		if err != nil {
			t.Fatal(err)
		}
		if entry.Version == 1 {
			once++
		}
	}
	if once != puts {
		t.Errorf("%d of %d keys were written exactly once", once, puts)
	}
}

// limitFiles lowers this process's limit on open files until the test ends.
func limitFiles(t *testing.T, files uint64) {
	t.Helper()
	var before syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: files, Max: before.Max}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &before); err != nil {
			t.Error(err)
		}
	})
}
