package cluster

import (
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster/internal/failover"
	"conclave/cluster/internal/health"
	"conclave/fsm"
)

// A job gets only jobs that were made before it, so they depend on each other without a cycle. The exceptions are three
// functions of the node: whyNoLeader, changeMembers, and lead, which makes the leadership of each term. Besides, raft
// calls jobs through raftConfig and published, and settingsExchange wakes the batcher through a signal.

// makeHealthJobs makes the jobs that know how much is applied, who leads, and who is healthy. opened is when the node
// began to start.
func (n *Node) makeHealthJobs(opened time.Time) {
	n.progress = &progress{}
	n.leader = &leaderWatch{
		env: n.env, raft: n.raft, lead: n.lead,
		changed: make(chan struct{}), noLeaderSince: opened,
	}
	n.failover = failover.New(failover.Config{
		Self: n.env.self.ServerID(), Timeout: n.env.timeout, Log: n.env.log, Raft: n.raft,
		Voters: channelVoters{n.channel}, RoundTrip: n.leader.toLeader.Get, KnownSince: n.leader.knownSince,
	})
	link := health.NewLink(n.env.timeout)
	n.vitals = &vitals{
		env: n.env, machine: n.machine, raft: n.raft, members: n.members, leader: n.leader, linkHealth: link,
		isReady: n.isReady,
	}
	n.link = &leaderLink{
		env: n.env, channel: n.channel, members: n.members, progress: n.progress, leader: n.leader, vitals: n.vitals,
		Link: link, probeNow: newSignal(), changed: make(chan struct{}),
	}
}

// makeMembershipJobs makes the jobs that get the node into a cluster, and keep its rules and state equal to those of
// the other members. logged is the cluster that its log names.
func (n *Node) makeMembershipJobs(logged string) {
	n.membership = &ownMembership{
		env: n.env, machine: n.machine, stable: n.raft.Stable, channel: n.channel, members: n.members,
		progress: n.progress, loggedCluster: logged, removedCh: make(chan struct{}),
	}
	n.founder = &founder{
		env: n.env, raft: n.raft, stable: n.raft.Stable, channel: n.channel, members: n.members,
		promiseLock: make(chan struct{}, 1),
	}
	n.joiner = &joiner{
		env: n.env, stable: n.raft.Stable, channel: n.channel, members: n.members, leader: n.leader, link: n.link,
		membership: n.membership, founder: n.founder, whyNoLeader: n.whyNoLeader,
		changeMembers: n.changeMembers,
	}
	n.announcer = &announcer{
		env: n.env, machine: n.machine, raft: n.raft, stable: n.raft.Stable, channel: n.channel, members: n.members,
		leader: n.leader, link: n.link, membership: n.membership, founder: n.founder,
	}
	n.heartbeats = &heartbeats{
		env: n.env, raft: n.raft, channel: n.channel, members: n.members, leader: n.leader, vitals: n.vitals,
		link: n.link, membership: n.membership,
		beatNow: newSignal(),
	}
	n.upgrader = &upgrader{
		env: n.env, machine: n.machine, raft: n.raft, members: n.members, progress: n.progress, leader: n.leader,
	}
	n.divergence = &divergence{
		env: n.env, stable: n.raft.Stable, channel: n.channel, members: n.members,
		parts: 1, work: make(chan fsm.HashRequest, 1),
	}
}

// makeRequestJobs makes the jobs that serve the requests of clients.
func (n *Node) makeRequestJobs() {
	wakeBatcher := newSignal()
	n.settings = newSettingsExchange(n.env, n.channel, n.members, n.leader, wakeBatcher)
	n.tracer = &tracer{env: n.env, channel: n.channel}
	n.batcher = &batcher{
		env: n.env, machine: n.machine, channel: n.channel, progress: n.progress, leader: n.leader, link: n.link,
		tracer: n.tracer, settings: n.settings, upgrader: n.upgrader,
		wake: wakeBatcher, nextSeq: 1, epoch: 1, spacing: n.leader.newSpacing(false),
	}
	n.reader = &reader{
		env: n.env, machine: n.machine, raft: n.raft, progress: n.progress, leader: n.leader, link: n.link,
		settings: n.settings, questions: newOverlapper(n.leader.roundTrip, n.env.spawn),
	}
	n.relay = &relay{
		env: n.env, channel: n.channel, members: n.members,
		wake: newSignal(), queues: map[raft.ServerID]*memberQueue{}, lastRequests: map[raft.ServerID]requestNumber{},
	}
	n.reports = &reports{}
}

// startLoops starts the loops that the package comment lists.
func (n *Node) startLoops(events <-chan raft.Observation, old oldLog) {
	n.settings.doubtLinks()
	n.env.spawn(func() { n.leader.watchRaft(events) })
	n.env.spawn(n.batcher.run)
	n.env.spawn(n.relay.run)
	n.env.spawn(n.heartbeats.run)
	n.env.spawn(n.settings.run)
	n.env.spawn(n.joiner.joinCluster)
	n.env.spawn(n.reader.catchUp)
	n.env.spawn(func() { n.failover.ReplaceDeadLeader(n.env.ctx) })
	n.env.spawn(func() { n.failover.WatchSilence(n.env.ctx) })
	n.env.spawn(n.link.watch)
	n.env.spawn(n.link.watchPackets)
	n.env.spawn(n.vitals.relieveSickLeader)
	n.env.spawn(n.divergence.run)
	n.env.spawn(n.announcer.callSilentMembers)
	n.env.spawn(func() { n.upgrader.watchUpgrade(old) })
	n.env.spawn(n.leaveOldRules)
	n.env.spawn(n.vitals.measureLateness)
}
