package fsm

import (
	"errors"
	"fmt"
)

// What the state machine does with a log entry depends on the entry and the state alone, never on the version of the
// program. So the state has a number for its rules, and only a log entry raises it. CONTRIBUTING.md says how to change
// a rule.
const (
	FirstRules      = 1  // of the release 3b41128
	SecondRules     = 2  // of the release 41fff5e
	ThirdRules      = 3  // of the release bc2f171
	FourthRules     = 4  // of the release 08240aa
	FifthRules      = 5  // of the release ca49010
	SixthRules      = 6  // of the release e2a427a
	SeventhRules    = 7  // of the release 6364b94
	EighthRules     = 8  // of the release 02c15bf
	NinthRules      = 9  // of the release 4b0f0e2
	TenthRules      = 10 // of the releases cad6326 and 9989b07
	EleventhRules   = 11 // of the releases from 83b00f0 to 70f9a3f
	TwelfthRules    = 12 // of the release a306964
	ThirteenthRules = 13 // of the release 7d8d8bb
	FourteenthRules = 14 // of the release 967b0dd
	NewestRules     = 15 // of this program, which knows all earlier ones, too
)

// OldestWritableRules are the oldest rules under which a cluster takes writes. Earlier ones only replay old logs.
const OldestWritableRules = FourteenthRules

// Each change of a rule, with the number that began it. Lines of released numbers never change.
const (
	sessionIDNamesCluster  = 2
	requestsCompared       = 2 // a request with a known id must be the same request
	repeatedJoinHasNewKey  = 2
	callersHaveRights      = 2 // a peer that has left has none, also without tokens
	bindingsLimited        = 2
	lockPlacesLimited      = 2
	crowdedLockHasNoQueue  = 2
	recipientsHaveSize     = 2
	memoryInShares         = 2 // of remembered answers, which have no values
	repeatedAcquireChecked = 2
	cancelTakesGrantBack   = 2
	lockQueueInTurns       = 2
	queuesHaveEvents       = 2
	unchangedWriteIsUse    = 2
	endingIsForItsSession  = 2

	conditionChoosesRight = 3 // a write "only if absent" needs the right to create
	rightsComeFirst       = 3 // in a transaction, before all other refusals
	emptyStoreIsNone      = 3 // the default store does not count for the limit while it is empty
	backendOpensAllRooms  = 3 // callers without a token have no share of the rooms
	claimsAndValues       = 3 // in policies
	sessionsCanLast       = 3
	webhooks              = 3 // to receivers, and from call servers

	renewedTokens = 4 // see RenewedAt; revocations can be lifted
	callEndings   = 4 // CallDeleted and CallInterrupted

	outboxesAreFair     = 4 // whoever holds the most loses first, and all outboxes have one share of the cluster
	webhooksHaveMaxBody = 4
	authorsHaveRoles    = 4
	conditionsAreNamed  = 4 // in a refusal, if only a condition of the policy stands in the way
	placesInLineAreKept = 4 // for a waiter over HTTP that asks again soon
	lastingHasAnOwner   = 4 // a session counts for the caller that makes it last

	prefixConditions = 4
	messagesAreKept  = 4
	changesAreTold   = 4 // NoticeChanged

	talliesHaveARight = 4
	storesAreLarger   = 4 // an operation may name up to MaxStoreKeys keys

	webhookDeletionsLast = 5 // the state remembers the names of deleted webhooks
	fullOutboxesStay     = 5 // what outboxes held before outboxesAreFair may stay, and cannot grow
	keysCanLeak          = 5 // see Revoke.Leaked

	sumsAreRemembered = 5 // the response to a repeated add has its value

	keptCountsForSender = 5 // also if it takes the place of another sender's message

	peersKnowTheirHello = 5 // see Peer.Hello

	silentNodesGiveGrace = 5 // see Peer.ExtraGrace

	appsHaveRules = 5 // in policies: see access.Policy.AppRule
	keysCanEnd    = 5 // NoticeKeyEnded

	reserveCoversAll = 6 // also the totals of the cluster, and the places in one lock

	ownersHaveInstances = 6 // see Acquire.Instance
	requestsHaveAFloor  = 6 // see request_floor.go
	leasesOutlastLinger = 6 // see linger.go
	grantsShowTheirData = 6 // in their events
	otherModesAreNamed  = 6 // in the refusal of an acquire

	conflictsSkip = 6 // see Txn.Skips

	computingHasOptions = 6 // see ComputeOptions
	patchesTestAbsence  = 6 // the step "absent", and Condition.Tests

	holdersGetGrace = 6 // see short_grace.go

	backendDataStays  = 7 // see change.opensWithoutTimeout
	limitsCanBeRaised = 7 // see Open.Raise

	quotaRules        = 7 // in policies: see access.Policy.QuotaRule
	bansEndLeases     = 7 // once the linger is over
	lastingComesFirst = 7 // before the write that asks for it

	waitsKeepTheirStart = 7 // a waiter over HTTP that asks again while it is in the queue

	snapshotsHaveACRC = 7 // see View.WriteRaftSnapshot
	moreBytesFit      = 7 // see memoryPerByte

	backendRoomsGrow = 8 // see backend_limits.go

	oldMessagesGiveWay = 8 // unless one topic has most of its rule's bytes

	lastingIsForGood = 8 // when a backend makes a temporary room persistent

	oneRuleAllowsAll = 8 // a request needs one rule of the policy whose conditions all hold
	policiesSetGrace = 8 // see access.Policy.Grace

	nestedValues = 9 // see access.Policy.NestedValue; the refusal of a value also names its constraint

	peersCanBeBackends = 9 // see Peer.IsBackend

	webhooksHaveConditions = 9 // see WebhookChange.IfRev

	mergesCanActAsPuts = 10 // see Operation.AsPut
	bansSpareBackends  = 10 // see change.isBannable

	departedClientsShrink = 10 // see departed_clients.go
	refusalsCountInFull   = 10 // among the responses that a client has: see answerInFull
	visitorsAreNotLasting = 10 // see change.chargeVisitor

	outboxMayTakeQuarter = 10 // see State.outboxLimit
	droppedChangesReturn = 10 // see notice_repost.go

	responsesGiveWay  = 11 // see client_reservation.go and surplus.go
	socketsHaveAFloor = 11 // see socket_floor.go
	morePeersFit      = 11 // see memoryPerPeer

	stepsRefuseTies         = 12 // writing the number that a key has is a step of 0, which a rule must allow
	overdueKeysMatchNothing = 12 // see asOf.Is

	transactionsSpanRooms = 13 // see other_rooms.go

	zeroLingerWaits       = 13 // for leases, as any other linger does
	failedTxnOpensNothing = 13 // see Txn.onlyRead
	defaultSilenceEnds    = 13 // see State.clearDefaultSilence
	endingRoomSaysSo      = 13 // in the refusal of a lease
	absentUsersAreBanned  = 13 // see CommandBar

	responsesOutliveSessions = 14 // see remembered_rooms.go and remembered_shares.go
	transactionsOpenRooms    = 14 // each room that the chosen branch writes, and no other: see TxnRoom

	roomsCanBePrivate = 15 // see members.go
	bansHaveARevision = 15 // see userRecord.BarredRev

	sequencesHaveRecords = 15 // see sequences.go and seal.go
	usersHaveAccounts    = 15 // see remembered_accounts.go
	responsesAreFreed    = 15 // soon after they expire, and by small steps
	pipelinesStop        = 15 // see pipeline.go

	tenantsHaveARate   = 15 // see access.Limits.TotalWritesPerS
	policyNamesReserve = 15 // in the refusal for one of its limits
	usersHaveKeys      = 15 // a revocation may name both
)

// has reports whether a rule is in force.
func (s *State) has(rule int) bool  { return s.rules >= rule || askProgram && s.known >= rule }
func (c *change) has(rule int) bool { return c.s.has(rule) }

// Rules returns the number of the rules in force.
func (v *View) Rules() int { return v.s.rules }

// FormatVersion is the V of log entries and snapshots under the newest rules.
const FormatVersion = NewestRules

// Format returns the V of log entries and snapshots under these rules. It is their number, except that the first two
// releases both write and read only 1. Every program stops at a V that it does not know.
func Format(rules int) int {
	if rules <= SecondRules {
		return 1
	}
	return rules
}

// ErrFormat means that a log entry, snapshot or backup has another format than this program knows, and may be whole.
var ErrFormat = errors.New("another version of the program has written it")

// errOtherRules stops a node that has applied entries of the first release, and only then learns that the second one
// has applied them by its own rules. At its next start it finds that in its log: see Machine.LimitRules.
var errOtherRules = errors.New("the release 0.2.0 has applied the earlier entries by other rules: " +
	"start this node again with the same directory, and it does the same")

// checkFormat returns an error if a program that knows the rules up to known cannot read the format v.
func checkFormat(v, known int) error {
	switch {
	case v < 1:
		return fmt.Errorf("version %d is not known", v)
	case v > Format(known):
		return fmt.Errorf("%w: the cluster has rules %d, this program knows 1 to %d: "+
			"start a newer version; the data is whole", ErrFormat, v, known)
	}
	return nil
}

// formatOf reads only the V of a log entry or of a snapshot's header, which may have members of a later format.
func formatOf(data []byte) (int, error) {
	var head struct {
		V int `cbor:"1,keyasint"`
	}
	err := versionMode.Unmarshal(data, &head)
	return head.V, err
}

// Rules returns the lowest number of rules under which the entry can have been written. The second release wrote no
// number, but only its nodes register a process.
func (p *LogEntry) Rules() int {
	for i := range p.Batches {
		if r := p.Batches[i].Register; r != nil && r.Process != 0 {
			return max(p.V, SecondRules)
		}
	}
	return p.V
}
