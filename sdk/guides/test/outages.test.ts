// Every guide and starter, with one person who acts on an outdated screen. outage.ts plays the rows.
import type { Room } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { afterAll, describe, expect, test } from 'vitest'
import * as poker from '../../templates/next/lib/poker.js'
import { binary } from '../../test/cluster.js'
import * as breakout from '../src/breakout.js'
import * as crowd from '../src/crowd.js'
import { lead, showSlide } from '../src/election.js'
import { callFirstHand, raiseHand } from '../src/hands.js'
import { move } from '../src/only-one-move.js'
import * as pinned from '../src/pinned.js'
import { addJob, doNextJob } from '../src/queue.js'
import { judge } from '../src/referee.js'
import * as poll from '../src/reveal.js'
import { spotlight } from '../src/spotlight.js'
import { clearStage, onStage } from '../src/stage.js'
import { book, openSale } from '../src/tickets.js'
import { startTimer } from '../src/timer.js'
import { play, type Row, type Scene } from './outage.js'
import { until } from './printed.js'

const conclave = await startConclave({ binary: binary() })
afterAll(conclave.stop)

const values = (room: Room<any>, prefix: string) => room.entries(prefix).map(entry => entry.value)
const firstId = (room: Room<any>, prefix: string) => room.entries(prefix)[0]!.key.slice(prefix.length)
const peerOf = (room: Room<any>) => room.self!.peer
const aborted = (signal: AbortSignal) => new Promise<void>(done => signal.addEventListener('abort', () => done()))
const onEachScreen = (what: (room: Room<any>) => unknown) => (s: Scene) => [s.host, s.ada, s.bob].map(what)
const holdersOf = (key: string) => onEachScreen(room => room.claim(key).mine && room.self?.user)
const refusedWithout = (prefix: string) => (s: Scene, outcome: unknown) => {
  expect(values(s.host, prefix), 'a late write has counted').toEqual([])
  expect(outcome).toMatch(/^(conflict|forbidden)$/)
}

const nextStory = (room: Room<any>, story: string) => poker.startRound(room, room.get('round'), story, 600)
const lateCard: Row = {
  policy: 'next',
  before: s => nextStory(s.host, 'Login'),
  step: s => poker.reveal(s.host, 1).then(() => nextStory(s.host, 'Search')),
  act: s => poker.vote(s.ada, s.ada.get('round'), '21'),
  check: refusedWithout('vote/'),
}
const secondPokerHost: Row = {
  ...lateCard,
  adaHosts: true,
  check: s => expect(s.bob.getState()).toMatchObject({ round: { number: 2, story: 'Search' }, open: true }),
}
const lateVote: Row = {
  policy: 'poll',
  before: s => poll.startRound(s.host, undefined),
  step: s => poll.reveal(s.host, 1).then(() => poll.startRound(s.host, 1)),
  act: s => poll.vote(s.ada, s.ada.get('round'), 'ada', '21'),
  check: refusedWithout('vote/'),
}
const secondPollHost: Row = {
  ...lateVote,
  adaHosts: true,
  check: (s, outcome) => expect([outcome, s.bob.getState()]).toEqual(['conflict', { round: 2, open: true }]),
}
const show = { policy: 'crowd', options: crowd.options }
const lateChoice: Row = {
  ...show,
  before: s => crowd.startPoll(s.host, 'single', ['pizza'], 600_000),
  step: s => crowd.startPoll(s.host, 'single', ['tea'], 600_000),
  act: s => crowd.vote(s.ada, 'ada', firstId(s.ada, 'choice/')),
  check: async (s, outcome) => expect([outcome, await s.backend.entries('vote/')]).toEqual(['forbidden', []]),
}
const secondShowHost: Row = {
  ...lateChoice,
  adaHosts: true,
  check: (s, outcome) => expect([outcome, values(s.bob, 'choice/')]).toEqual(['conflict', ['tea']]),
}
const takenSeat: Row = {
  step: s => s.host.claim('seat/1').take(),
  act: s => s.ada.claim('seat/1').take(),
  check: (_, outcome) => expect(outcome).toMatchObject({ mine: false, holder: { user: 'host' } }),
  winners: holdersOf('seat/1'),
}
const heldSeat: Row = {
  before: s => s.ada.claim('seat/1').take(),
  step: s => until(async () => (await s.bob.claim('seat/1').take()).mine || !s.isLong),
  act: s => s.ada.claim('seat/1').take(),
  check: s => expect(s.host.get('seat/1')).toBe(s.isLong ? 'bob' : 'ada'),
  winners: holdersOf('seat/1'),
}
const lunch: Row = {
  step: s => s.bob.set('vote/bob', 'Pizza'),
  act: s => s.ada.set('vote/ada', 'Soup'),
  check: s => expect(values(s.host, 'vote/')).toEqual(['Pizza', 'Soup']),
}
const chat = (policy: string, data: (text: string) => unknown): Row => ({
  policy,
  before: s => s.bob.send('chat', data('spam')),
  step: s => s.host.deleteMessage('chat', s.host.messages('chat')[0]!.id).then(() => s.host.send('chat', data('1'))),
  act: s => s.ada.send('chat', data('2')),
  check: s => expect(s.ada.messages('chat').map(message => message.data)).toEqual(['1', '2'].map(data)),
})
const pin = (text: string) => ({ message: text, text })

/** Stays on stage, or leads, until that is lost. Meanwhile, the notes have the lock under the user's name. */
function holdLock(s: Scene, user: 'host' | 'ada' | 'bob', key: 'stage' | 'leader') {
  const hold = (lock: { signal: AbortSignal }) => {
    s.notes[user] = lock
    return aborted(lock.signal)
  }
  const held = key === 'leader' ? lead(s[user], hold) : onStage(s[user], signal => hold({ signal }))
  return held.catch(e => e.code)
}
const lockHolders = (s: Scene) => ['host', 'ada', 'bob'].filter(user => s.notes[user]?.signal.aborted === false)

async function lineUp(s: Scene, key: 'stage' | 'leader', first: 'host' | 'ada') {
  s.notes.ended = holdLock(s, first, key)
  await until(() => s.notes[first])
  void holdLock(s, 'bob', key)
  await until(() => s.host.lockOf(key)?.waiting && s.ada.lockOf(key)?.waiting)
}

const rows: Record<string, Row> = {
  'next: a vote does not count for the next story': lateCard,
  'next: a vote is refused after the reveal': { ...lateCard, step: s => poker.reveal(s.host, 1) },
  "next: so is a host's vote": { ...lateCard, adaHosts: true, step: s => poker.reveal(s.host, 1) },
  'next: a vote counts if its round is still open': {
    ...lateCard,
    step: s => poker.vote(s.bob, s.bob.get('round'), '3'),
    check: s => poker.reveal(s.host, 1).then(() => expect(s.host.get('result/1').average).toBe(12)),
  },
  'next: a second host does not reveal the next round': { ...secondPokerHost, act: s => poker.reveal(s.ada, 1) },
  'next: a second host does not replace it': { ...secondPokerHost, act: s => nextStory(s.ada, 'Export') },
  'next: a seat has one holder': { ...takenSeat, policy: 'next' },
  'next: the chat has no gap': chat('next', text => text),
  'react, livekit: a seat has one holder': { ...takenSeat, policy: 'vite' },
  'react, livekit: every vote counts': { ...lunch, policy: 'vite' },
  'vanilla: a seat has one holder': takenSeat,
  'vanilla: every vote counts': lunch,

  'poll: a vote does not count for the next round': lateVote,
  'poll: a vote is refused after the reveal': { ...lateVote, step: s => poll.reveal(s.host, 1) },
  'poll: a second host does not close the next round': { ...secondPollHost, act: s => poll.reveal(s.ada, 1) },
  'poll: a second host does not replace it': { ...secondPollHost, act: s => poll.startRound(s.ada, 1) },
  'crowd: a vote does not count for the next poll': lateChoice,
  'crowd: a vote is refused after the close': { ...lateChoice, step: s => s.host.delete('poll') },
  'crowd: a vote counts in an extended poll': {
    ...lateChoice,
    step: s => crowd.extendPoll(s.host, 60_000),
    check: async s => expect(await s.backend.entries('vote/')).toHaveLength(1),
  },
  'crowd: a second host does not extend the next poll': { ...secondShowHost, act: s => crowd.extendPoll(s.ada, 1000) },
  'crowd: a second host does not replace it': { ...secondShowHost, act: s => crowd.startPoll(s.ada, 'single', ['no']) },
  'crowd: a question is published once': {
    ...show,
    adaHosts: true,
    before: s => s.bob.set('ask/bob/1', 'Why?'),
    step: s => crowd.publish(s.host, 'ask/bob/1'),
    act: s => crowd.publish(s.ada, 'ask/bob/1'),
    check: s => expect(values(s.bob, 'q/')).toEqual(['Why?']),
  },
  'crowd: a host publishes no text that she has not read': {
    ...show,
    adaHosts: true,
    before: s => s.bob.set('ask/bob/1', 'Why?'),
    step: s => s.bob.set('ask/bob/1', 'Buy watches'),
    act: s => crowd.publish(s.ada, 'ask/bob/1'),
    check: refusedWithout('q/'),
  },
  'crowd: a deleted question gets no upvote, and a muted guest sends nothing': {
    ...show,
    before: s => s.host.set('q/1', 'Why?'),
    step: s => Promise.all([s.host.delete('q/1'), s.host.set('muted/ada', true)]),
    act: s => Promise.allSettled([crowd.upvote(s.ada, 'ada', '1', true), s.ada.send('chat', 'Hi')]),
    check: (_, outcome) => expect(outcome).toMatchObject(Array(2).fill({ reason: { code: 'forbidden' } })),
  },
  'chat: there is no gap and no duplicate': chat('chat', text => ({ text })),
  'access: a student who has lost the pen draws nothing': {
    policy: 'A classroom',
    before: s => s.host.set('pen', 'ada'),
    step: s => s.host.set('pen', 'bob'),
    act: s => s.ada.set('board', [1]),
    check: refusedWithout('board'),
  },
  'hands: a hand goes up under the present peer': {
    policy: 'Raised hands',
    before: s => raiseHand(s.bob),
    step: s => callFirstHand(s.host),
    act: s => raiseHand(s.ada),
    check: s => expect(s.bob.getState()).toEqual({ speaker: peerOf(s.bob), [`hand/${peerOf(s.ada)}`]: true }),
  },
  'hands: a second moderator does not call a hand that is down': {
    policy: 'Raised hands',
    adaHosts: true,
    before: s => raiseHand(s.bob).then(() => raiseHand(s.host)),
    step: s => s.host.delete(`hand/${peerOf(s.bob)}`).then(() => callFirstHand(s.host)),
    act: s => callFirstHand(s.ada),
    check: s => expect(s.bob.getState()).toEqual({ speaker: peerOf(s.host) }),
    winners: onEachScreen(room => room.get('speaker')),
  },
  'pinned: no pin is lost, doubled or brought back': {
    policy: 'A meeting',
    options: () => pinned.options,
    adaHosts: true,
    before: s => pinned.pinMessage(s.host, pin('a')),
    step: s => Promise.all([pinned.unpinMessage(s.host, pin('a')), pinned.pinMessage(s.host, pin('b'))]),
    act: s => Promise.all(['b', 'c'].map(text => pinned.pinMessage(s.ada, pin(text)))),
    check: s => expect(s.bob.get('pinned')).toEqual(['b', 'c'].map(pin)),
  },
  'spotlight: the second moderator decides again': {
    policy: 'A meeting',
    adaHosts: true,
    step: s => spotlight(s.host, { peer: peerOf(s.bob), track: 'camera' }),
    act: s => spotlight(s.ada, { peer: peerOf(s.host), track: 'camera' }),
    check: (s, outcome) => expect([outcome, s.bob.get('spotlight').peer]).toEqual(['conflict', peerOf(s.bob)]),
    winners: onEachScreen(room => room.get('spotlight')?.peer),
  },
  'timer: it is started once': {
    policy: 'timer',
    step: s => startTimer(s.host, 600_000),
    act: s => startTimer(s.ada, 300_000),
    check: (s, outcome) => expect([outcome, s.ada.get('timer')]).toEqual([undefined, 600_000]),
    winners: onEachScreen(room => room.get('timer')),
  },
  'breakout: the second host gets an error, and nobody is in two groups': {
    policy: 'breakout',
    options: () => breakout.options,
    adaHosts: true,
    step: s => breakout.moveUser(s.host, 'bob', undefined, 'red'),
    act: s => breakout.moveUser(s.ada, 'bob', undefined, 'blue'),
    check: (s, outcome) => expect([outcome, values(s.bob, 'breakout/')]).toEqual(['somebody else has moved bob', [['bob']]]),
    winners: s => breakout.groups.filter(group => s.ada.get(`breakout/${group}`).includes('bob')),
  },
  'only-one: a seat is kept for the grace period': { ...heldSeat, policy: 'Seats' },
  'only-one: nobody moves to a seat that is taken': {
    policy: 'Seats',
    before: s => s.ada.claim('seat/1').take(),
    step: s => s.host.claim('seat/2').take(),
    act: s => move(s.ada, 'ada', 'seat/1', 'seat/2'),
    check: (s, moved) => expect([moved, s.bob.get('seat/1')]).toEqual([false, s.isLong ? undefined : 'ada']),
    winners: onEachScreen(room => room.get('seat/2')),
  },
  'tickets: a payment is refunded if its hold has passed on': {
    ...heldSeat,
    policy: 'tickets',
    before: s => openSale(s.backend, ['1'], 20).then(() => heldSeat.before!(s)),
    check: async s => expect(await book(s.backend, '1', 'ada', 'p1')).toBe(s.isLong ? 'refund' : 'booked'),
  },
  'tickets: a paid seat is not given back by an old page': {
    policy: 'tickets',
    before: s => openSale(s.backend, ['1'], 20).then(() => heldSeat.before!(s)),
    step: s => book(s.backend, '1', 'ada', 'p1'),
    act: s => s.ada.claim('seat/1').release(),
    check: s => expect(s.bob.get('seat/1')).toEqual({ owner: 'ada' }),
  },
  // She cannot learn of a broken lock while she is offline, so here only her fence stops her.
  'stage: somebody who was cleared does not take the stage back': {
    policy: 'stage',
    before: s => lineUp(s, 'stage', 'ada'),
    step: s => clearStage(s.host).then(() => until(() => s.notes.bob)),
    act: s => s.notes.ended,
    check: (s, outcome) => expect([outcome, s.ada.get('stage')]).toEqual(['stale_fence', peerOf(s.bob)]),
  },
  'stage: a second moderator does not clear the next in line': {
    policy: 'stage',
    adaHosts: true,
    before: s => lineUp(s, 'stage', 'host'),
    step: s => clearStage(s.host).then(() => until(() => s.notes.bob)),
    act: s => clearStage(s.ada),
    check: s => expect([lockHolders(s), s.ada.get('stage')]).toEqual([['bob'], peerOf(s.bob)]),
    winners: lockHolders,
  },
  'election: a leader stays for the grace period': {
    policy: 'election',
    before: s => lineUp(s, 'leader', 'ada'),
    step: s => s.isLong && until(() => s.notes.bob).then(term => showSlide(term, 7)),
    act: s => showSlide(s.notes.ada, 2),
    check: (s, code) => expect([code, s.host.get('slide')]).toEqual(s.isLong ? ['stale_fence', 7] : [undefined, 2]),
    winners: lockHolders,
  },
  'election: a candidate still stands': {
    policy: 'election',
    before: async s => {
      void holdLock(s, 'host', 'leader')
      await until(() => s.notes.host)
      s.notes.led = lead(s.ada, term => showSlide(term, 2))
      await until(() => s.host.lockOf('leader')?.waiting)
    },
    step: s => s.host.breakLock('leader'),
    act: s => s.notes.led,
    check: (s, outcome) => expect([outcome, s.host.get('slide')]).toEqual([undefined, 2]),
  },
  'election: a deposed leader writes nothing': {
    policy: 'election',
    before: s => lineUp(s, 'leader', 'ada'),
    step: s => s.host.breakLock('leader'),
    act: s => showSlide(s.notes.ada, 2),
    check: (s, outcome) => expect([outcome, s.host.get('slide')]).toEqual(['stale_fence', undefined]),
  },
  'queue: a job that is done is neither added nor run again': {
    policy: 'queue',
    adaHosts: true,
    before: s => addJob(s.host, '1', 'task'),
    step: s => doNextJob(s.bob, async () => 'bob'),
    act: s => Promise.all([addJob(s.ada, '1', 'task'), doNextJob(s.ada, async () => 'ada')]),
    check: s => expect(s.host.getState()).toEqual({ 'result/1': 'bob' }),
    winners: onEachScreen(room => room.get('result/1')),
  },
  'queue: a worker keeps its job for the grace period': {
    policy: 'queue',
    async before(s) {
      await addJob(s.host, '1', 'task').then(s.settle)
      s.notes.done = doNextJob(s.ada, () => new Promise(finish => Object.assign(s.notes, { finish })))
      await until(() => s.notes.finish)
    },
    step: s => until(async () => (await doNextJob(s.bob, async () => 'bob')) || !s.isLong),
    act: s => Promise.all([s.notes.finish('ada'), s.notes.done]),
    check: s => expect(s.host.getState()).toEqual({ 'result/1': s.isLong ? 'bob' : 'ada' }),
    winners: onEachScreen(room => room.get('result/1')),
  },
  'referee: a closed question takes no answer': {
    policy: 'referee',
    before: s => s.host.set('question/1', '1 + 1?'),
    step: s => s.host.delete('question/1'),
    act: s => s.ada.set('answer/ada/1', '2'),
    check: refusedWithout('answer/'),
  },
  'referee: a second judge does not score an answer again': {
    policy: 'referee',
    adaHosts: true,
    async before(s) {
      await Promise.all([s.host.set('solution/1', '2'), s.host.set('question/1', '1 + 1?')])
      await s.bob.set('answer/bob/1', '2')
    },
    step: s => judge(s.host, 'bob/1'),
    act: s => judge(s.ada, 'bob/1'),
    check: s => expect(s.bob.get('score/bob')).toBe(1),
  },
  'result: no vote overwrites another': {
    step: s => s.bob.update('votes', { bob: 'soup' }),
    act: s => s.ada.update('votes', { ada: 'pizza' }),
    check: s => expect(s.host.get('votes')).toEqual({ ada: 'pizza', bob: 'soup' }),
  },
}

describe.each(['within', 'after'])('Ada comes back %s the grace period', when => {
  const isLong = when === 'after'
  test.concurrent.each(Object.entries(rows))('%s', (_, row) => play(conclave, row, isLong))

  test.concurrent('the table finds a vote that does not say for which round it is', async () => {
    const careless: Row = { ...lateCard, act: s => s.ada.set('vote/ada', '21') }
    await expect(play(conclave, careless, isLong)).rejects.toThrow('a late write has counted')
  })
})
