package roomfile

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"conclave/api/stack"
	"conclave/client"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

// race is a call of Fill during which a rival has written the key k0 once.
type race struct {
	Outcome
	err   error
	room  *client.RoomInfo
	entry *client.Entry
}

// raceEachRequest fills one new room for each request that this takes. The rival writes just before that request.
func raceEachRequest(t *testing.T, req Request, check func(*testing.T, race)) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}).Config()
		app := connect(t, cfg)
		for at := 1; ; at++ {
			req.Room = fmt.Sprint("before-request-", at)
			requests := 0
			cfg.Token = func(ctx context.Context) (_ string, err error) {
				requests++
				if requests == at {
					_, err = app.Put(ctx, req.Room, "k0", "rival", client.TTL(time.Hour), client.OpenSession(time.Hour))
				}
				return "", err
			}
			done, failure := Fill(t.Context(), connect(t, cfg), req)
			if requests < at {
				return
			}
			room, errRoom := app.Room(t.Context(), req.Room)
			entry, errEntry := app.Get(t.Context(), req.Room, "k0")
			if err := errors.Join(errRoom, errEntry); err != nil {
				t.Fatalf("%s: %v", req.Room, err)
			}
			check(t, race{done, failure, room, entry})
		}
	})
}

func TestFill_ARefusedImportLosesNoWriteOfARival(t *testing.T) {
	raceEachRequest(t, Request{File: fileWith(5000, false)}, func(t *testing.T, r race) {
		if !errors.Is(r.err, client.ErrLimitExceeded) || r.Opened != strings.Contains(r.Explain(r.err), "room end") {
			t.Errorf("%s: got %v", r.Room, r.err)
		}
	})
}

func TestFill_ALargeBackupLeavesARivalsSessionTemporary(t *testing.T) {
	raceEachRequest(t, Request{File: fileWith(1001, true), Backup: &Settings{}}, func(t *testing.T, r race) {
		if r.err != nil || r.Kept == r.room.Lasting || r.Kept == (r.room.Counts.Keys == 1001) {
			t.Errorf("%s: got %v, kept %v, lasting %v, %d keys", r.Room, r.err, r.Kept, r.room.Lasting, r.room.Counts.Keys)
		}
	})
}

func TestFill_ARivalMayEmptyAStoreWhileItIsRead(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		cfg := stack.Start(t, stack.Options{Sim: sim.Options{Nodes: 1}}).Config()
		app, requests := connect(t, cfg), 0
		cfg.Token = func(ctx context.Context) (_ string, err error) {
			requests++
			switch requests {
			case 1:
				_, err = app.Put(ctx, "r", "job", 1, client.InStore("queue"), client.OpenLasting())
			case 3: // the stores have been listed
				_, err = app.Delete(ctx, "r", "job", client.InStore("queue"))
			}
			return "", err
		}
		if _, err := Fill(t.Context(), connect(t, cfg), Request{Room: "r", File: fileWith(1, true)}); err != nil {
			t.Error(err)
		}
	})
}
