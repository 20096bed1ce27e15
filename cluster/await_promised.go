package cluster

import (
	"context"
	"math"
	"sync"
	"time"
)

// A promised entry is normally committed within a round trip. While the followers' disks stall it is not, and the
// leader could serve no read and renew no lease. But then no follower has acknowledged that entry either, which a
// survey of their logs shows.
//
// Why it is safe. An entry that was acknowledged before the survey began is at or below the leader's commit index, or a
// follower has accepted a promise of it. Then it is at or below what that follower was promised. It is also committed,
// so it stays in that follower's log, also over a restart, and the end of that log covers it.

// maxSurveyDelay does not grow with the timeout, because a renewal may wait for three surveys within a TTL of 1 s.
const maxSurveyDelay = 50 * time.Millisecond

// logSurveys lets the requests that wait at the same time share a survey.
type logSurveys struct {
	mu   sync.Mutex
	next *logSurvey // it has not begun
}

type logSurvey struct {
	done  chan struct{}
	index uint64 // covers all that was acknowledged before it began; set before done is closed
}

// awaitAcknowledged waits until this leader's state has all that any node has acknowledged up to this term.
func (l *leadership) awaitAcknowledged(ctx context.Context) error {
	return l.awaitPromised(ctx, l.acknowledgedIndex())
}

// awaitPromised waits until this leader's state has all that was acknowledged when acknowledgedIndex returned index.
func (l *leadership) awaitPromised(ctx context.Context, index uint64) error {
	for index > l.readIndex() {
		survey := l.joinSurvey(index)
		if l.progress.indexes.waitUnless(ctx, survey.done, nil, index) == nil {
			break
		}
		if ctx.Err() != nil || l.ctx.Err() != nil {
			return errNotLeader
		}
		index = min(index, survey.index)
	}
	if l.progress.indexes.waitUnless(ctx, l.ctx.Done(), nil, index) != nil || !l.leader.leadsTerm(l.term) {
		return errNotLeader
	}
	return nil
}

// joinSurvey returns a survey that begins after the call, unless its first caller's index is committed by then.
func (l *leadership) joinSurvey(index uint64) *logSurvey {
	s := &l.surveys
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		return s.next
	}
	survey := &logSurvey{done: make(chan struct{}), index: math.MaxUint64}
	s.next = survey
	go func() {
		defer close(survey.done)
		select {
		case <-time.After(min(l.timeout/20, maxSurveyDelay)):
		case <-l.ctx.Done():
			return
		}
		s.mu.Lock()
		s.next = nil
		s.mu.Unlock()
		if index > l.readIndex() {
			survey.index = l.surveyLogs()
		}
	}()
	return survey
}

// surveyLogs asks the followers with open promises where their logs end. One that does not tell may have them all.
func (l *leadership) surveyLogs() uint64 {
	ctx, cancel := context.WithTimeout(l.ctx, l.timeout/2)
	defer cancel()
	index, promises := l.readIndex(), l.raft.PromisedTo(l.term)
	accepted := make(chan uint64, len(promises))
	for follower, promised := range promises {
		if promised <= index {
			accepted <- promised
			continue
		}
		l.channel.Send(ctx, follower, methodRound, encode(roundMessage{Term: l.term}), func(data []byte, err error) {
			var answer roundMessage
			if err == nil && decode(data, &answer) == nil && answer.LogLast > 0 {
				promised = min(promised, answer.LogLast)
			}
			accepted <- promised
		})
	}
	for range promises {
		if last := <-accepted; last > l.barrier { // see readIndex
			index = max(index, last)
		}
	}
	return index
}
