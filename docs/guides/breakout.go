package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"conclave/client"
)

// ErrMoved says that a user is not in the group in which the caller has seen them.
var ErrMoved = errors.New("somebody else has moved the user")

// Each group is a key under breakout/ that lists user IDs, which survive a rejoin, unlike peer IDs.
var groups = []string{"red", "blue"}

// MoveUser moves a user to another group. from is the group in which the caller has seen the user, "" for none. If the
// user is elsewhere by now, nothing happens and the error is ErrMoved.
func MoveUser(ctx context.Context, room *client.Room, user, from, to string) error {
	_, err := client.Transact(ctx, room, func(tx *client.Tx) error {
		for _, group := range groups {
			users, _, err := client.GetAs[[]string](ctx, tx, "breakout/"+group)
			if err != nil {
				return err
			}
			if slices.Contains(users, user) != (group == from) {
				return ErrMoved
			}
			users = slices.DeleteFunc(users, func(other string) bool { return other == user })
			if group == to {
				users = append(users, user)
			}
			if group == from || group == to {
				if err := tx.Put("breakout/"+group, users); err != nil {
					return err
				}
			}
		}
		return nil
	})
	return err
}

func playBreakout(ctx context.Context, peers []*client.Room, say func(string, ...any)) error {
	ada, bob := peers[0], peers[1]
	if err := MoveUser(ctx, ada, "eve", "", "red"); err != nil {
		return err
	}
	say("Ada has moved Eve to red")
	err := MoveUser(ctx, bob, "eve", "", "blue")
	if !errors.Is(err, ErrMoved) {
		return fmt.Errorf("a move that missed Ada's: %w", err)
	}
	say("Bob did not see that: %v", err)
	if err := MoveUser(ctx, bob, "eve", "red", "blue"); err != nil {
		return err
	}
	blue, _, err := client.GetAs[[]string](ctx, peers[2], "breakout/blue")
	if err != nil || !slices.Equal(blue, []string{"eve"}) {
		return fmt.Errorf("the blue group has %v, want eve: %w", blue, err)
	}
	say("Bob has moved Eve from red to blue")
	return nil
}
