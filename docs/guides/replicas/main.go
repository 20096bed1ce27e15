// Command replicas is the program of "One owner for each room" in the guide "Backends and cron jobs". Start it several
// times, open rooms whose names begin with "calls/", and kill one of the processes.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"conclave/client"
)

func main() {
	key := client.SigningKey{ID: os.Getenv("CONCLAVE_KEY"), Secret: os.Getenv("CONCLAVE_SECRET")}
	servers := strings.Split(os.Getenv("CONCLAVE_SERVER"), ",")
	h, err := client.NewHTTP(client.Config{Servers: servers, Token: client.ServerToken(key)})
	if err != nil {
		log.Fatal(err)
	}
	err = serve(context.Background(), h)
	h.Close()
	if err != nil {
		log.Fatal(err)
	}
}

// serve answers up to 100 calls at once. After SIGTERM, it takes no more, and returns when the last one has ended.
func serve(ctx context.Context, h *client.HTTP) error {
	deploy, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	return h.ServeRooms(ctx, "calls/", answerCall, client.ServeOptions{Capacity: 100, Drain: deploy.Done()})
}

// answerCall stands for a voice agent or a game.
func answerCall(ctx context.Context, room string, held *client.Fenced) error {
	fmt.Println("serving", room)
	if _, err := held.Put(ctx, "agent", map[string]any{"pid": os.Getpid(), "fence": held.Lock().Fence()}); err != nil {
		return err
	}
	<-ctx.Done()
	return nil
}
