package stack

import (
	"context"
	"testing"
	"time"

	"conclave/client"
	"conclave/internal/memnet"
)

// Ephemeral messages may be lost between nodes. A presence value that is lost must not stay wrong for ever.
func TestRegression_PresenceThatIsLostBetweenNodesIsRepeated(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		from, to := s.Followers()[0], s.Followers()[1]
		ada, err := s.Dial(from).Join(ctx, "r", client.JoinOptions{})
		must(t, err)
		bob, err := s.Dial(to).Join(ctx, "r", client.JoinOptions{})
		must(t, err)
		w, err := bob.Watch(ctx, client.Messages(presence))
		must(t, err)
		time.Sleep(20 * time.Second) // Bob's node no longer asks for the values

		s.Net.Sever(s.Server(from).Name, s.Server(to).Name)
		_, err = ada.Send(ctx, presence, "here", client.Ephemeral())
		must(t, err)
		time.Sleep(time.Second)
		s.Mend()
		for u := (client.Update{}); len(u.Ephemeral) == 0; {
			u, err = w.Next(ctx)
			must(t, err)
		}
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
