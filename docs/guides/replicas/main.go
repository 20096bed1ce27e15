// Command replicas is the program of "One owner for each room" in the guide "Backends and cron jobs". Start it several
// times, open rooms whose names begin with "calls/", and kill one of the processes.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"conclave/client"
)

func main() {
	r := &replica{handle: answerCall}
	prefix := flag.String("prefix", "calls/", "the prefix of the rooms")
	flag.IntVar(&r.capacity, "capacity", 100, "the maximum number of rooms that this replica serves")
	flag.DurationVar(&r.joinTimeout, "join-timeout", time.Minute, "how long a room may wait for its first peer")
	flag.Parse()

	key := client.SigningKey{ID: os.Getenv("CONCLAVE_KEY"), Secret: os.Getenv("CONCLAVE_SECRET")}
	servers := strings.Split(os.Getenv("CONCLAVE_SERVER"), ",")
	h, err := client.NewHTTP(client.Config{Servers: servers, Token: client.ServerToken(key)})
	if err != nil {
		log.Fatal(err)
	}
	r.http = h
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err = r.run(ctx, *prefix)
	failed := ctx.Err() == nil
	stop()
	h.Close()
	if failed {
		log.Fatal(err)
	}
}

// answerCall stands for a voice agent or a game. It writes to its room until it is stopped.
func answerCall(ctx context.Context, room string, held *client.Fenced) error {
	fmt.Println("serving", room)
	defer fmt.Println("stopped", room)
	for {
		_, err := held.Put(ctx, "agent", map[string]any{"pid": os.Getpid(), "fence": held.Lock().Fence()})
		if err != nil {
			return err
		}
		if !sleep(ctx, 5*time.Second) {
			return context.Cause(ctx)
		}
	}
}

// sleep waits for d, and returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
