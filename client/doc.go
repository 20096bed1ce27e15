// Package client is the Go client of Conclave.
//
// Dial connects to a cluster. Client.Join makes the program a peer of a room, and returns a Room:
//
//	c, err := client.Dial(ctx, client.Config{Servers: []string{"10.0.0.1:7400", "10.0.0.2:7400"}})
//	room, err := c.Join(ctx, "standup", client.JoinOptions{Name: "Ada"})
//	_, err = room.Put(ctx, "pinned", "Questions at the end")
//
// What do you want to do?
//
//   - Write a value: Room.Put. Add to it, while others do the same: Room.Update, Append, Add.
//   - Read, decide and write, without losing what others write: Transact.
//   - Show the state of the room and follow it: Room.Mirror. Only its changes: Room.Watch.
//   - Count votes, or keep traffic low in a large room: Room.Tally, StreamOptions.
//   - Let one program at a time do something: Room.WithFencedLock, Room.Lock.
//   - Tell others something that is not state: Room.Send.
//   - Do all this from a server or a script, which is not a peer: NewHTTP. HTTP has the same methods,
//     with the same options. A backend sets Config.LastingRooms, and signs its tokens with ServerToken.
//   - Test against a real node: package conclavetest. Runnable examples are in client/integration.
//
// Every call takes a context, which bounds how long it waits. While a connection is lost, calls wait
// for the next one. A request whose answer was lost is sent again, and the servers apply it once. A
// call that ends without an answer returns an *InterruptedError; MayHaveApplied says whether a change
// may have been made. To look for a refusal of the servers use errors.Is, with ErrConflict, ErrNotFound
// and so on.
//
// All types may be used by several goroutines at the same time, unless their comment says otherwise.
// Close of a Client, a Room or an HTTP waits for all goroutines that it has started. The package
// imports the standard library, gorilla/websocket and client/wire.
package client
