// Command goholder is the Go program of TestHolders, which describes what it does.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"conclave/client"
)

func say(event string) { fmt.Println(event, time.Now().UnixMilli()) }

func main() {
	server, name, role := os.Args[1], os.Args[2], os.Args[3]
	ctx := context.Background()
	c, err := client.Dial(ctx, client.Config{Servers: []string{server}, Token: client.StaticToken(os.Getenv("TOKEN"))})
	if err != nil {
		log.Fatal(err)
	}
	room, err := c.Join(ctx, name, client.JoinOptions{})
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	err = room.WithFencedLock(ctx, "job", func(holding context.Context, held *client.Fenced) error {
		say("holds")
		if role == "rival" {
			_, err := held.Put(holding, "rival", held.Lock().Fence())
			return err
		}
		var writing sync.WaitGroup
		writing.Go(func() {
			for holding.Err() == nil {
				_, _ = held.Add(holding, "holder", 1) // a careless holder ignores errors
				time.Sleep(50 * time.Millisecond)
			}
		})
		// The Go client uses all of the lease, so its rival can start within milliseconds. A busy machine may run this
		// goroutine later than that. So it prints the last moment at which Err has still returned nil.
		var vouchedAt time.Time
		for now := time.Now(); held.Lock().Err() == nil; now = time.Now() {
			vouchedAt = now
			time.Sleep(time.Millisecond)
		}
		fmt.Println("told", vouchedAt.UnixMilli())
		writing.Wait()
		if _, err := held.Add(ctx, "holder", 1); err == nil {
			say("wrote")
		}
		return nil
	}, client.TTL(8*time.Second))
	if err != nil {
		log.Print(err)
		say("failed")
		return
	}
	say("succeeded")
}
