package api

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
)

func TestServer_HandOver(t *testing.T) {
	const window, people = 16, 19
	memnet.Run(t, "the next socket closes when a peer has resumed elsewhere, has left, or stays away", func(t *testing.T) {
		s := newSocketServer(t, Config{})
		closed := make(chan *wsClient, people)
		roomOf := map[*wsClient]string{}
		for i := range people {
			room := fmt.Sprint("call-", i)
			c := s.join(room, "")
			roomOf[c] = room
			go func() {
				s.wantClose(c, wire.CloseDraining)
				closed <- c
			}()
		}
		wantClosed := func(after time.Duration, want int) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if len(closed) != want {
				t.Fatalf("%d sockets are closed, want %d", len(closed), want)
			}
		}
		rushed := make(chan int)
		go func() { rushed <- s.HandOver(time.Hour, func() bool { return false }, 0) }()
		wantClosed(time.Second, window) // although their peers are detached

		apply := func(c *wsClient, command *fsm.Command) {
			t.Helper()
			command.Room, command.Session = roomOf[c], c.hello.Session
			if r, err := s.store.Do(t.Context(), command); err != nil || r.Refusal != nil {
				t.Fatalf("got %+v, %v", r, err)
			}
		}
		resumes := <-closed
		apply(resumes, &fsm.Command{Kind: fsm.CommandAttach, Attach: &fsm.Attach{
			Peer: resumes.hello.Peer, Key: fsm.HashKey(resumes.hello.ResumeKey), Node: "another",
		}})
		wantClosed(100*time.Millisecond, window)
		leaves := <-closed
		apply(leaves, &fsm.Command{Kind: fsm.CommandLeave, Target: leaves.hello.Peer, Reason: "left"})
		wantClosed(100*time.Millisecond, window)
		wantClosed(time.Second, people-2)
		if got := <-rushed; got != 0 {
			t.Errorf("%d sockets were rushed", got)
		}
	})
	memnet.Run(t, "it accepts sockets only while another node can take clients", func(t *testing.T) {
		s := newSocketServer(t, Config{})
		var running sync.WaitGroup
		defer running.Wait()
		for i := range 100 { // they stay away, so the handover takes 14 s
			c := s.join(fmt.Sprint("call-", i), "")
			running.Go(func() { s.wantClose(c, wire.CloseDraining) })
		}
		var futile atomic.Bool
		running.Go(func() { s.HandOver(time.Hour, futile.Load, 5*time.Second) })
		time.Sleep(time.Second)
		late := s.join("late", "")
		futile.Store(true)
		time.Sleep(time.Second)
		s.wantClose(s.dial("later"), wire.CloseDraining)
		s.wantClose(late, wire.CloseDraining)
	})
}
