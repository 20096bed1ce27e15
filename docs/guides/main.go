// Command guides runs the code of a guide against a cluster:
//
//	go run ./cmd/conclave dev     # in one terminal
//	go run ./docs/guides timer    # in another
//
// Each guide has a page and a Go file with the same name. The file has the functions that an app would have, which the
// page quotes. It also has a function that uses them with a few peers: see play. The tests run these on three nodes,
// and let several peers call the functions at the same time. The package imports only the client.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"conclave/client"
)

// play runs the code of a guide with peers of one room, and prints what happens.
type play func(ctx context.Context, peers []*client.Room, say func(format string, args ...any)) error

var plays = map[string]play{
	"pinned": playPinned, "spotlight": playSpotlight, "hands": playHands,
	"stage": playStage, "breakout": playBreakout, "timer": playTimer, "election": playElection, "queue": playQueue,
}

func main() {
	if len(os.Args) != 2 || plays[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: go run ./docs/guides", strings.Join(slices.Sorted(maps.Keys(plays)), "|"))
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// run joins a room with three peers, and runs a guide with them. CONCLAVE_SERVER names the nodes.
func run(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	servers := os.Getenv("CONCLAVE_SERVER")
	if servers == "" {
		servers = "http://127.0.0.1:7400"
	}
	c, err := client.Dial(ctx, client.Config{Servers: strings.Split(servers, ",")})
	if err != nil {
		return err
	}
	defer c.Close()
	join := joinCall
	if name == "queue" {
		join = JoinQueue
	}
	var peers []*client.Room
	for _, who := range []string{"Ada", "Bob", "Eve"} {
		peer, err := join(ctx, c, "guide-"+name, who)
		if err != nil {
			return err
		}
		peers = append(peers, peer)
	}
	return plays[name](ctx, peers, func(format string, args ...any) { fmt.Printf(format+"\n", args...) })
}

// joinCall joins a room whose data ends after its last peer has left.
func joinCall(ctx context.Context, c *client.Client, room, name string) (*client.Room, error) {
	return c.Join(ctx, room, client.JoinOptions{Name: name})
}

// decode reads a value that this app has written.
func decode[T any](value json.RawMessage) *T {
	v := new(T)
	if err := json.Unmarshal(value, v); err != nil {
		panic("the room holds what this app has not written: " + err.Error())
	}
	return v
}
