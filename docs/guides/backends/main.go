// Command backends is the leader election of the guide "Locks for backends and cron jobs". Start it several times, with
// the nodes in CONCLAVE_SERVER, and stop the one that leads.
package main

import (
	"cmp"
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"time"

	"conclave/client"
)

func main() {
	servers := cmp.Or(os.Getenv("CONCLAVE_SERVER"), "http://127.0.0.1:7400")
	h, err := client.NewHTTP(client.Config{Servers: strings.Split(servers, ",")})
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	log.Print(lead(ctx, h, fmt.Sprint("process ", os.Getpid()), func(ctx context.Context, fence uint64) error {
		fmt.Println("leading with the fence", fence)
		<-ctx.Done()
		return context.Cause(ctx)
	}))
}

// lead waits until this process is the leader, and then runs work, whose context ends if the lock is lost.
func lead(ctx context.Context, h *client.HTTP, name string, work func(ctx context.Context, fence uint64) error) error {
	return h.WithFencedLock(ctx, "services", "leader", func(ctx context.Context, held *client.Fenced) error {
		if _, err := held.Put(ctx, "leader", name); err != nil {
			return err
		}
		return work(ctx, held.Lock().Fence())
	}, client.OpenLasting(), client.LockDelay(5*time.Second))
}
