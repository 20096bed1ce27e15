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
	"time"

	"conclave/client"
)

func main() {
	h, err := connect(fromEnvironment())
	if err != nil {
		log.Fatal(err)
	}
	defer h.Close()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()

	log.Print("connecting to the nodes in CONCLAVE_SERVER, such as http://127.0.0.1:7400 for conclave dev")
	checkout, err := followFlag(ctx, h, "checkout")
	if err != nil {
		log.Fatal(err)
	}
	c, err := client.Dial(ctx, fromEnvironment())
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	orders, err := join(ctx, h, c, "orders")
	if err != nil {
		log.Fatal(err)
	}
	go func() { // a Room that has ended never comes back, so let the supervisor restart the service
		<-orders.Done()
		if ctx.Err() == nil {
			log.Fatal(orders.Err())
		}
	}()
	name := fmt.Sprint("process ", os.Getpid())
	var roles sync.WaitGroup
	defer roles.Wait()
	roles.Go(func() { repeat(ctx, func() error { return register(ctx, h, name) }) })
	work := func(ctx context.Context, leader *client.Fenced) error {
		fmt.Println("leading with the fence", leader.Lock().Fence())
		if err := assign(ctx, leader, "7", name); err != nil {
			return err
		}
		instances, err := holders(ctx, h, "api")
		if err != nil {
			return err
		}
		allowed, err := allow(ctx, h, "ada", 100)
		if err != nil {
			return err
		}
		fmt.Println("instances:", instances, "checkout:", checkout(), "Ada may call:", allowed)
		if err := ship(ctx, orders, "order-1"); err != nil {
			return err
		}
		if _, err := h.Put(ctx, "lobby", "waiting/ada", true, client.OpenLasting()); err != nil {
			return err
		}
		if _, err := seat(ctx, h, "ada", "game/7"); err != nil {
			return err
		}
		<-ctx.Done()
		return context.Cause(ctx)
	}
	repeat(ctx, func() error { return lead(ctx, h, name, work) })
}

// repeat takes up a role again whenever it is lost, until ctx ends.
func repeat(ctx context.Context, role func() error) {
	for {
		log.Print(role())
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}
