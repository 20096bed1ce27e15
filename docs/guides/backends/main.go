// Command backends is a service with the recipes of the guide "Backends and cron jobs". Start it several times, with
// the nodes in CONCLAVE_SERVER, and stop the one that leads.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"sync"
)

func main() {
	h, err := connect(fromEnvironment())
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	checkout, err := followFlag(ctx, h, "checkout")
	if err != nil {
		log.Fatal(err)
	}
	name := fmt.Sprint("process ", os.Getpid())
	var roles sync.WaitGroup
	defer roles.Wait()
	roles.Go(func() { log.Print(register(ctx, h, name)) })
	log.Print(lead(ctx, h, name, func(ctx context.Context, fence uint64) error {
		fmt.Println("leading with the fence", fence)
		instances, err := holders(ctx, h, "api")
		if err != nil {
			return err
		}
		allowed, err := allow(ctx, h, "ada", 100)
		if err != nil {
			return err
		}
		fmt.Println("instances:", instances, "checkout:", checkout(), "Ada may call:", allowed)
		<-ctx.Done()
		return context.Cause(ctx)
	}))
}
