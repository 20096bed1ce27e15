package integration

import (
	"context"
	"fmt"

	"conclave/client"
)

// A program shows a poll, with all votes, and what the room looks like now.
func ExampleRoom_Mirror() {
	ctx := context.Background()
	ada, bob, done := demo("mirrored")
	defer done()

	poll, err := bob.Mirror(ctx, client.Keys("poll/*"))
	if err != nil {
		fmt.Println(err)
		return
	}
	defer poll.Close()
	poll.OnChange(func(client.Update) { // now, and after every change
		fmt.Print(len(poll.Entries("poll/vote/")), " votes;")
		for _, vote := range poll.Entries("poll/vote/") {
			fmt.Printf(" %s", vote.Value)
		}
		fmt.Println()
	})

	_, err = ada.Merge(ctx, map[string]any{"poll/vote/ada": "pizza", "poll/vote/bob": "soup"}, nil)
	if err != nil {
		fmt.Println(err)
		return
	}
	err = poll.Until(ctx, func() bool {
		_, voted := poll.Get("poll/vote/bob")
		return voted
	})
	if err != nil {
		fmt.Println(err)
	}
	// Output:
	// 0 votes;
	// 2 votes; "pizza" "soup"
}
