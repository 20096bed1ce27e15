// Package watch delivers a room's changes to its watchers, which are sockets and event streams. The Hub wakes them, and
// each has a Stream that pulls events, snapshots and ephemeral messages at the watcher's own speed.
//
// It guarantees that a watcher gets every event that it may see once and in order, or a reset; and that a slow watcher
// delays no other. It must never block the goroutine that applies the log. Packages socket and rooms call it. The Hub
// owns one goroutine for each shard, one for presence, one that looks for watchers that are behind, and one that closes
// all watchers when the node is cut off from the leader. Hub.Drain waits for them.
//
// In a large room, a feed reads the frames once for all watchers that want little of them, paces those with an
// interval, and keeps the room's tallies. It has a goroutine while it reads, for which Hub.Drain waits too.
//
// A PrefixStream gives a backend the same guarantee for each of many rooms, over one connection and with one id.
package watch
