// Command replicas is the agent of "One owner for each room" in the guide "Backends and cron jobs". It answers each
// message on the topic "question" with streamed text. "human" makes it hand the call over, and "bye" ends the room.
package main

import (
	"context"
	"encoding/json"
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
	key := client.SigningKey{ID: os.Getenv("CONCLAVE_KEY"), Secret: os.Getenv("CONCLAVE_SECRET")}
	servers := strings.Split(os.Getenv("CONCLAVE_SERVER"), ",")
	h, err := client.NewHTTP(client.Config{Servers: servers, Token: client.ServerToken(key)})
	if err != nil {
		log.Fatal(err)
	}
	err = agent{h}.serve(context.Background())
	h.Close()
	if err != nil {
		log.Fatal(err)
	}
}

type agent struct{ h *client.HTTP }

// answer is the agent's state. It is in the room, where a successor finds it.
type answer struct {
	To    string `json:"to"` // the id of the question
	Text  string `json:"text"`
	Count int    `json:"count"`
}

// serve has up to 100 conversations at once. After SIGTERM, it takes no more, and returns when the last one is over.
func (a agent) serve(ctx context.Context) error {
	deploy, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	return a.h.ServeRooms(ctx, "calls/", a.converse, client.ServeOptions{
		Capacity: 100, When: map[string]any{"phase": "agent"}, Drain: deploy.Done(),
	})
}

// converse listens instead of joining, because a peer would keep the room alive after the caller has left.
func (a agent) converse(ctx context.Context, room string, held *client.Fenced) error {
	last, _, err := client.GetAs[answer](ctx, a.h.Reader(room), "answer")
	if err != nil {
		return err
	}
	for question, err := range held.Listen(ctx, "question", last.To) {
		if err != nil {
			return err
		}
		last.To = question.ID
		switch text := textOf(question); text {
		case "human":
			if _, err := held.Merge(ctx, map[string]any{"phase": "human", "answer": last}, nil); err != nil {
				return err
			}
			return saveResult(ctx, room, last)
		case "bye":
			if err := held.EndRoom(ctx); err != nil {
				return err
			}
			return saveResult(ctx, room, last)
		default:
			last.Text, last.Count = streamAnswer(ctx, held, text), last.Count+1
			if _, err := held.Put(ctx, "answer", last); err != nil {
				return err
			}
		}
	}
	return nil
}

// textOf accepts any data, because a handler that fails on a kept message would fail again in every replica.
func textOf(message client.Event) (text string) {
	if json.Unmarshal(message.Data, &text) != nil {
		return string(message.Data)
	}
	return text
}

// streamAnswer stands for a language model. Each message has the whole text so far, so a lost one does no harm.
func streamAnswer(ctx context.Context, held *client.Fenced, question string) (text string) {
	for word := range strings.FieldsSeq("You said: " + question) {
		if think(ctx) != nil {
			break
		}
		text = strings.TrimSpace(text + " " + word)
		_, _ = held.Send(ctx, "partial", text, client.Ephemeral())
	}
	return text
}

// saveResult stands for a write to your database.
func saveResult(ctx context.Context, room string, last answer) error {
	if err := think(ctx); err != nil {
		return err
	}
	fmt.Printf("saved %s with %d answers\n", room, last.Count)
	return nil
}

func think(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(50 * time.Millisecond):
		return nil
	}
}
