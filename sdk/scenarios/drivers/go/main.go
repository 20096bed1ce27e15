// Command go is the driver of the Go client for the conformance suite. ../../README.md describes the protocol.
//
// The Go client is lower-level than the others, so the driver does what docs/client.md tells programs to do: it keeps
// a Mirror as the local copy, passes Under to writes of locked keys, and builds claims from IfAbsent and Bound. Each
// call runs on its own goroutine.
package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log"
	"os"
	"runtime"
	"sync"
	"time"

	"conclave/client"
)

// call is a line of input. Each call has only the fields that it needs.
type call struct {
	ID                             int
	Client, Do                     string
	Room, Name                     string
	Servers, Tokens, Keys          []string
	Store, Key, Value, Topic       string
	Field, Other, Listener, Prefix string
	Under                          string
	Factor                         float64
	Plus, Count, Writes            int
	Ephemeral                      bool
	NextSession                    bool `json:"next_session"`
	DeadlineMs                     int  `json:"deadline_ms"`
	WaitMs                         *int `json:"wait_ms"`
	By                             string
	KeptLast                       int  `json:"kept_last"`
	IntervalMs                     int  `json:"interval_ms"`
	PeerCount                      bool `json:"peer_count"`
}

type fields = map[string]any

var output sync.Mutex // keeps lines whole

func write(line fields) {
	output.Lock()
	defer output.Unlock()
	if err := json.NewEncoder(os.Stdout).Encode(line); err != nil {
		log.Fatal(err)
	}
}

func main() {
	handles := map[string]*handle{}
	input := json.NewDecoder(bufio.NewReader(os.Stdin))
	for input.More() {
		c := call{Store: "default"}
		if err := input.Decode(&c); err != nil {
			log.Fatal(err)
		}
		if handles[c.Client] == nil {
			handles[c.Client] = &handle{name: c.Client}
		}
		go respond(handles[c.Client], c)
	}
	for _, h := range handles {
		_ = h.leave(context.Background()) // nobody reads a response any more
	}
	awaitClientGoroutines()
}

func respond(h *handle, c call) {
	deadline := 2 * time.Minute
	if c.DeadlineMs > 0 {
		deadline = time.Duration(c.DeadlineMs) * time.Millisecond
	}
	ctx, cancel := context.WithTimeout(context.Background(), deadline)
	defer cancel()
	ok := fields{}
	if err := h.run(ctx, c, ok); err != nil {
		write(fields{"id": c.ID, "error": describe(err)})
	} else {
		write(fields{"id": c.ID, "ok": ok})
	}
}

// describe translates an error into the code and retry class that the other clients report.
func describe(err error) fields {
	e := fields{"code": "unavailable", "retry": "safe", "message": err.Error()}
	if client.MayHaveApplied(err) {
		e["code"], e["retry"] = "unknown_outcome", "unknown"
	}
	if refusal, ok := errors.AsType[*client.Error](err); ok {
		e["code"], e["retry"], e["reason"] = refusal.Code, refusal.Retry, refusal.Details["reason"]
		if errors.Is(err, client.ErrSlowMode) {
			e["retry_after_ms"] = refusal.Details["retry_after_ms"]
		}
	}
	if errors.As(err, new(*client.TokenError)) && client.MayHaveApplied(err) {
		e["retry"] = "unknown" // the error of a TokenSource knows nothing about the write
	}
	return e
}

// awaitClientGoroutines keeps the process alive while the client has goroutines, as other runtimes do by themselves.
func awaitClientGoroutines() {
	stacks := make([]byte, 1<<20)
	for bytes.Contains(stacks[:runtime.Stack(stacks, true)], []byte("conclave/client.")) {
		time.Sleep(100 * time.Millisecond)
	}
}
