package stack

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
)

const (
	club       = "club"
	clubUsers  = 6
	clubPolicy = `{"roles":{"member":{"member":"member/$user","join":true,"observe":true,"peers":true,"read":true,
		"receive":true,"delete":"member/$user"}}}`
)

// ClubTrial runs the storm of a seed with a private room. Two backends write to it, add and remove its members in every
// way, and sometimes end its session. Its users watch it as peers and observers, over connections that stall and break,
// and always try to resume. It returns what they have received, and everything that is wrong with that.
func ClubTrial(t *testing.T, seed uint64) (seen ClubCounts, wrong []error) {
	t.Helper()
	s, opts := Storm(seed)
	history := sim.NewHistory()
	var users []*clubUser
	wrong = sim.Try(t, s, func(t testing.TB) {
		opts.Sim.Seed, opts.Sim.History = seed, history
		w := &world{rec: &Record{history: history}, seed: seed}
		w.start(t, opts)
		users = w.runClub(s)
	})
	log, complaints := history.Log()
	wrong = append(wrong, complaints...)
	for _, u := range users {
		wrong = append(wrong, u.check(log, &seen)...)
	}
	return seen, wrong
}

func (w *world) runClub(s sim.Storm) (users []*clubUser) {
	ctx, cancel := context.WithCancel(context.Background())
	w.ctx, w.calm = ctx, make(chan struct{})
	defer func() { cancel(); w.working.Wait(); w.watching.Wait() }()

	operator := (&device{world: w, token: w.sign("operator", "operator")}).http()
	if _, err := operator.SetPolicy(ctx, "*", json.RawMessage(clubPolicy), nil); err != nil {
		w.t.Fatal(err)
	}
	for i := range 2 {
		w.working.Go(w.newDevice(fmt.Sprint("backend", i), "server").runClubBackend)
	}
	for i := range clubUsers {
		u := &clubUser{device: w.newDevice(fmt.Sprint("user", i), member), observes: i%2 == 0, interval: int64(i / 4 * 100)}
		users = append(users, u)
		w.watching.Go(u.live)
		w.working.Go(u.stall)
	}
	s.Inject(w.Cluster)
	w.AwaitReady()
	close(w.calm)
	w.working.Wait()
	w.Mend()
	w.Net.SetConditions(sim.LAN)

	// Whoever is added in the end gets in, whatever has happened before.
	if _, err := operator.OpenRoom(ctx, club, client.Lasting()); err != nil {
		w.t.Fatal(err)
	}
	for _, u := range users {
		if _, err := operator.Put(ctx, club, "member/"+u.user, 1); err != nil {
			w.t.Fatal(err)
		}
	}
	last, err := operator.Put(ctx, club, "post", "last")
	if err != nil {
		w.t.Fatal(err)
	}
	deadline := time.Now().Add(settleLimit)
	for _, u := range users {
		for u.reached() < last.Rev && time.Now().Before(deadline) {
			time.Sleep(100 * time.Millisecond)
		}
		if u.reached() < last.Rev {
			w.t.Errorf("settles: %s stays at rev %d, before %d", u.user, u.reached(), last.Rev)
		}
	}
	return users
}

// runClubBackend ignores errors, because the log says what has become of each request.
func (d *device) runClubBackend() {
	h := d.http()
	for d.rest(upTo(d.rand, 30*time.Millisecond)) {
		ctx, cancel := context.WithTimeout(d.ctx, callLimit)
		key := fmt.Sprint("member/user", d.rand.IntN(clubUsers))
		switch n := d.rand.IntN(100); {
		case n < 1:
			_ = h.EndRoom(ctx, club)
		case n < 2:
			_, _ = h.DeletePrefix(ctx, club, "member/")
		case n < 8:
			_, _ = h.Delete(ctx, club, key)
		case n < 14: // faster than a watcher can notice
			_, _ = h.Delete(ctx, club, key)
			_, _ = h.Put(ctx, club, "post", n)
			_, _ = h.Put(ctx, club, key, 1)
		case n < 18:
			_, _ = h.Put(ctx, club, key, 1, client.TTL(time.Second))
		case n < 25:
			_, _ = h.OpenRoom(ctx, club, client.Lasting())
		case n < 50:
			_, _ = h.Put(ctx, club, key, 1)
		case n < 65:
			_, _ = h.Send(ctx, club, "news", n)
		default:
			_, _ = h.Put(ctx, club, "post", n)
		}
		cancel()
	}
}

// clubUser watches the club over plain WebSockets. A client library would give up after a removal.
type clubUser struct {
	*device
	observes bool
	interval int64 // ms
	resume   *wire.Resume
	hellos   uint64

	seen     sync.Mutex // guards what follows
	conn     *memnet.Conn
	frames   []wire.Frame
	rev      uint64
	removals int // connections that were closed with CloseRemoved
}

func (u *clubUser) live() {
	for u.ctx.Err() == nil {
		if err := u.watch(); closeCode(err) == wire.CloseRemoved {
			u.seen.Lock()
			u.removals++
			u.seen.Unlock()
		}
		time.Sleep(upTo(u.rand, 200*time.Millisecond))
	}
}

// stall stops reading now and then, so that the node's stream lags.
func (u *clubUser) stall() {
	rng := u.rng(u.user + " stalls")
	for u.rest(upTo(rng, time.Second)) {
		u.seen.Lock()
		conn := u.conn
		u.seen.Unlock()
		if conn != nil {
			conn.Stall(true)
			u.rest(upTo(rng, time.Second))
			conn.Stall(false)
		}
	}
}

// watch records the frames of one connection, until it fails.
func (u *clubUser) watch() error {
	dialer := websocket.Dialer{NetDialContext: u.dial, HandshakeTimeout: time.Second}
	url := "ws://" + Addr(u.rand.IntN(len(u.Servers()))) + "/v1/rooms/" + club + "/socket"
	ws, response, err := dialer.DialContext(u.ctx, url, nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	defer ws.Close()
	defer context.AfterFunc(u.ctx, func() { ws.Close() })()
	u.seen.Lock()
	u.conn = ws.NetConn().(*memnet.Conn)
	u.seen.Unlock()
	u.hellos++
	err = ws.WriteJSON(wire.Hello{
		ID: 1, Do: "hello", V: wire.Version, Client: fmt.Sprint(u.user, "-", u.hellos), Token: u.token, Observe: u.observes,
		Resume: u.resume, Watch: []wire.Filter{{}}, IntervalMs: u.interval,
	})
	for left := false; err == nil; {
		var f wire.Frame
		if err = cmp.Or(ws.SetReadDeadline(time.Now().Add(20*time.Second)), ws.ReadJSON(&f)); err == nil {
			err = u.note(&f)
		}
		if err == nil && !left && len(f.Events) > 0 && u.rest(0) && u.rand.IntN(50) == 0 {
			left = true
			err = ws.WriteJSON(map[string]any{"id": 2, "do": "delete", "key": "member/" + u.user})
		}
	}
	return err
}

// note records a frame, and keeps the position from which the next connection resumes.
func (u *clubUser) note(f *wire.Frame) error {
	switch {
	case f.ID == 1 && f.Error != nil:
		if f.Error.Code != wire.Forbidden && f.Error.Retry == wire.RetryNever {
			u.resume = nil
		}
		return f.Error
	case f.ID == 1:
		var w wire.Welcome
		if err := json.Unmarshal(f.OK, &w); err != nil || w.Session == nil {
			u.t.Errorf("%s is welcomed without a session: %s", u.user, f.OK)
			return errors.New("no session")
		}
		next := &wire.Resume{Session: *w.Session, Peer: w.Peer, Key: w.ResumeKey}
		if w.StreamResumed {
			next.Rev = u.resume.Rev
		}
		u.resume = next
	case f.ID != 0 || u.resume == nil:
	case f.Reset != "":
		u.resume.Rev = nil
	case f.Rev != nil:
		u.resume.Rev = f.Rev
	}
	u.seen.Lock()
	defer u.seen.Unlock()
	u.frames, u.rev = append(u.frames, *f), max(u.rev, revOfFrame(*f))
	return nil
}

func (u *clubUser) reached() uint64 {
	u.seen.Lock()
	defer u.seen.Unlock()
	return u.rev
}
