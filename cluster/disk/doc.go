// Package disk keeps a node's data folder: raft's log, votes and snapshots, and the node's identity. A write is on the
// disk when its call returns. Everything has a checksum, so that what the disk has changed is found when the folder is
// opened, or when it is read.
//
// A folder opens again after a crash at any moment. It refuses to open only if something is missing or damaged that the
// node needs.
//
// The package knows nothing of a cluster. A Folder's stores may be used by several goroutines, as raft does. Each
// folder has one goroutine, which moves what was written from the journal to raft.db; Close ends it. With a DiskLimit,
// each write to raft.db has another, which is left behind if it hangs.
package disk
