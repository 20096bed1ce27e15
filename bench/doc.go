// Command bench runs the same workloads against three-node clusters of Conclave, etcd and NATS on this machine, one
// after the other, and reports ratios.
//
// All three fsync every write on a majority before they acknowledge it. The clients run on the same machine, and each
// system is used through its own Go client. The workloads far-* delay the packets between the nodes, and need root.
//
// "bench full" compares them with a million entries: memory, latency, throughput and restarts.
//
// Three more commands measure Conclave alone. "bench growth" uses more and more rooms, keys, watchers, values and
// nodes. "bench join" lets all peers join or reconnect at once. "bench ephemeral" moves cursors. See
// docs/benchmarks.md and results/growth.md.
//
// "bench crowd" plays a poll in one large room, on all three systems.
//
// "bench languages" compares the clients for Node and Python with those of etcd, and "bench java" the one for
// Java.
//
// The load generator is that of `conclave bench`: package conclave/cmd/conclave/load.
//
// The command is a module of its own, so that Conclave does not depend on the modules of the other systems.
package main
