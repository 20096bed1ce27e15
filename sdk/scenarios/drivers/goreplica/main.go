//go:build unix

// Command goreplica is the Go program of TestReplicas, which describes what it does.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"conclave/client"
)

func main() {
	if err := run(os.Args[1], os.Args[2]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		say("failed", "-")
	}
}

func say(event, room string) { fmt.Println(event, room, time.Now().UnixMilli()) }

func run(prefix, capacityText string) error {
	capacity, err := strconv.Atoi(capacityText)
	if err != nil {
		return err
	}
	key := client.SigningKey{ID: os.Getenv("CONCLAVE_KEY"), Secret: os.Getenv("CONCLAVE_SECRET")}
	servers := strings.Split(os.Getenv("CONCLAVE_SERVER"), ",")
	h, err := client.NewHTTP(client.Config{Servers: servers, Token: client.ServerToken(key)})
	if err != nil {
		return err
	}
	defer h.Close()
	ctx, stopCancel := signal.NotifyContext(context.Background(), syscall.SIGINT)
	defer stopCancel()
	drain, stopDrain := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stopDrain()
	defer context.AfterFunc(drain, func() { say("draining", "-") })()
	hangUp, stopHangUp := signal.NotifyContext(context.Background(), syscall.SIGUSR2)
	defer stopHangUp()

	opts := client.ServeOptions{Capacity: capacity, Key: os.Getenv("LOCK_KEY"), Drain: drain.Done()}
	if err := json.Unmarshal([]byte(cmp.Or(os.Getenv("OPTIONS"), "{}")), &struct {
		When *map[string]any
		Name *string
		TTL  *time.Duration
	}{&opts.When, &opts.Name, &opts.TTL}); err != nil {
		return err
	}
	opts.TTL *= time.Millisecond
	opts.OnLoad = func(l client.Load) { say("load", fmt.Sprintf("%s%d+%d", prefix, l.Serving, l.Waiting)) }

	say("ready", "-")
	err = h.ServeRooms(ctx, prefix, func(ctx context.Context, room string, held *client.Fenced) error {
		return handle(ctx, room, held, hangUp.Done())
	}, opts)
	switch {
	case err == nil:
		say("drained", "-")
	case ctx.Err() != nil && errors.Is(err, context.Cause(ctx)):
		say("cancelled", "-")
	default:
		return err
	}
	return nil
}

var tiredStarts atomic.Int32

func handle(ctx context.Context, room string, held *client.Fenced, hangUp <-chan struct{}) error {
	say("serving", room)
	write := func(ctx context.Context) error {
		_, err := held.Put(ctx, "agent", map[string]any{"pid": os.Getpid(), "fence": held.Lock().Fence()})
		return err
	}
	stopped := func() {
		<-ctx.Done()
		if held.Lock().Err() != nil {
			say("gone", room)
		}
		say("stopped", room)
	}
	switch path.Base(room) {
	case "blocks":
		time.Sleep(250 * time.Millisecond)
	case "tires":
		if tiredStarts.Add(1) == 4 {
			time.Sleep(61 * time.Second)
			say("tired", room)
		}
		return nil
	case "bills", "lingers":
		if err := held.EndRoom(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-time.After(500 * time.Millisecond):
			say("saved", room)
		}
		if path.Base(room) == "lingers" {
			stopped()
		}
		return nil
	case "writes":
		for {
			if err := write(ctx); err != nil {
				if ctx.Err() != nil {
					stopped()
				}
				return err
			}
			time.Sleep(50 * time.Millisecond)
		}
	case "listens":
		for message, err := range held.Listen(ctx, "question", os.Getenv("AFTER")) {
			if err != nil {
				stopped()
				return err
			}
			say("heard", room+"/"+string(message.Data))
		}
		return nil
	case "returns":
		return nil
	case "fails":
		return errors.New("out of order")
	case "crashes":
		panic("out of order")
	case "stalls":
		<-hangUp
		if errors.Is(held.EndRoom(context.WithoutCancel(ctx)), client.ErrStaleFence) {
			say("refused", room)
		}
		return nil
	case "quiet":
		stopped()
		return ctx.Err()
	case "polite":
		stopped()
		<-hangUp
		return write(context.WithoutCancel(ctx))
	}
	for {
		if err := write(ctx); err != nil && ctx.Err() == nil {
			return err
		}
		select {
		case <-ctx.Done():
			stopped()
			return context.Cause(ctx)
		case <-hangUp:
			return held.EndRoom(ctx)
		case <-time.After(5 * time.Second):
		}
	}
}
