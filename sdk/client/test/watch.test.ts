// What a client receives in a large room: deltas, a choice of keys and topics, counts, and only the latest.
import { expect, test } from 'vitest'
import { exactNumber, type Room, type Tally } from '../src/index.js'
import { patient, stage, until } from './people.js'

const { enter, http } = stage()
const patch = async (key: string, body: string) =>
  expect((await http('POST', '/txn', `{"then":[{"key":"${key}",${body}}]}`)).status).toBe(200)

test('a small change of a large value travels small, and keeps digits, order and references', async () => {
  const [ada, proxy] = await enter()
  const votes = JSON.stringify(Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`user${i}`, 'pizza'])))
  await patch('poll', `"do":"put","value":{"votes":${votes},"ids":{"big":12345678901234567890},"list":[${votes}]}`)
  await until(() => ada.get('poll'))
  const [before, received] = [ada.get('poll'), proxy.received]
  const events: unknown[] = []
  ada.onEvent(e => e.type === 'put' && events.push([e.value === ada.get('poll'), 'delta' in e]))
  await patch('poll', '"do":"patch","merge":{"votes":{"user7":null,"__proto__":"soup","7":"tea"}}')
  await patch('poll', '"do":"patch","ops":[{"op":"add","path":"/list/0","value":{"n":98765432109876543210}}]')
  await until(() => events.length === 2)
  expect(events).toEqual([[true, false], [true, false]])
  expect(proxy.received - received).toBeLessThan(votes.length / 2)
  const [poll, [fresh]] = [ada.get('poll'), await enter()]
  expect(JSON.stringify(poll)).toBe(JSON.stringify(fresh.get('poll')))
  expect(exactNumber(poll.ids, 'big')).toBe('12345678901234567890')
  expect(exactNumber(poll.list[0], 'n')).toBe('98765432109876543210')
  expect(poll.list[1]).toBe(before.list[0])
  expect(before.votes.user7).toBe('pizza')
})

test('an unwatched key is never read as absent', async () => {
  const [bob] = await enter()
  await Promise.all(['question', 'seat/1', 'other'].map(key => bob.set(key, 1)))
  await bob.store('notes').set('a', 1)
  const watch = { keys: ['question', 'seat/*'], stores: { notes: ['a'] } }
  const [ada] = await enter({ watch, defaults: { other: 0, absent: 7 } } as object)
  expect(ada.allEntries().map(e => e.key).sort()).toEqual(['a', 'question', 'seat/1'])
  expect([ada.get('question'), ada.entries('seat/').length, ada.store('notes').get('a')]).toEqual([1, 1, 1])
  const mistakes = [
    () => ada.get('other'),
    () => ada.entries('seat'),
    () => ada.getState(),
    () => ada.subscribe('other', () => undefined),
    () => ada.claim('other'),
    () => ada.lockOf('other'),
    () => ada.store('notes').get('b'),
    () => ada.store('constructor').get('a'),
    () => ada.lock('other', () => undefined),
    () => ada.change('other', n => n + 1),
    () => ada.set('other', 5, { absent: true }),
    () => ada.transact(state => state.other++),
    () => ada.transact(state => 'other' in state),
    () => ada.transact(state => Object.keys(state)),
    () => ada.transact((_, tx) => tx.entries('vote/')),
  ]
  for (const mistake of mistakes) await expect(async () => mistake(), `${mistake}`).rejects.toThrow('is not watched')
  expect([await ada.read('other'), await ada.read('absent')]).toEqual([1, 7])
  void ada.set('other', 2)
  expect(await ada.read('other')).toBe(2)
  await ada.delete('other')
  expect(await bob.read('other')).toBeUndefined()
})

test('only the chosen topics, own locks and a count of peers arrive', async () => {
  const [bob] = await enter()
  const [ada, proxy] = await enter({ watch: { topics: ['chat/*'], peers: 'count', locks: 'own' } })
  const seen: string[] = []
  ada.onEvent(e => seen.push('topic' in e ? e.topic : e.type))
  await until(() => ada.peerCount === 2)
  const [kim] = await enter()
  await bob.lock('stage', () => bob.send('other', 1))
  await bob.send('chat/1', 1)
  await until(() => seen.length && ada.peerCount === 3)
  expect([seen, ada.peers, kim.peerCount]).toEqual([['chat/1'], [ada.self], 3])
  for (const mistake of [() => ada.others, () => ada.presence, () => ada.messages('other')]) {
    expect(mistake).toThrow('not watched')
  }
  expect(await ada.lock('stage', ({ signal }) => signal.aborted)).toBe(false)
  expect((await ada.claim('seat').take()).mine).toBe(true)
  proxy.cut()
  await kim.leave()
  await until(() => ada.peerCount === 2)
})

test('a mistake in the option watch is refused', async () => {
  for (const watch of [{ key: ['a'] }, { keys: 'a' }, { peers: true }, { stores: ['notes'] }]) {
    await expect(enter({ watch } as object)).rejects.toThrow('watch: expected')
  }
  await expect(enter({ watch: { interval: 1 } })).rejects.toThrow('interval')
  await expect(enter({ watch: { keys: ['a'], stores: { default: ['b'] } } })).rejects.toThrow('not both')
})

test('watch: null watches everything', async () => {
  const [ada] = await enter({ watch: null } as object)
  expect([ada.getState(), ada.others]).toEqual([{}, []])
})

test('with an interval, changes are merged, messages stay, and own writes show at once', async () => {
  const [[bob], [ada]] = [await enter(), await enter({ watch: { interval: 10_000 } })]
  const [states, heard]: [string[], unknown[]] = [[], []]
  ada.subscribeAll(() => states.push(`${ada.get('a')}=${ada.get('b')}`))
  ada.onMessage('chat', n => heard.push(n))
  const numbers = Array.from({ length: 20 }, (_, i) => i)
  for (const n of numbers) await Promise.all([bob.transact(s => void (s.a = s.b = n)), bob.send('chat', n)])
  await ada.change('own', (n = 0) => n + 1, patient)
  expect([ada.get('own'), ada.get('a'), heard]).toEqual([1, 19, numbers])
  expect(new Set(states).size).toBeLessThan(numbers.length)
  for (const state of states) expect(state).toMatch(/^(\w+)=\1$/)
})

test('a tally follows the votes through a reconnect, until it is stopped', async () => {
  const [[bob], [ada, proxy]] = [await enter(), await enter({ watch: { keys: [] } })]
  const follow = (room: Room, prefix: string) => {
    const seen: (Tally | undefined)[] = []
    return { seen, stop: room.onTally(prefix, tally => seen.push(tally)) }
  }
  const [votes, others] = [follow(ada, 'vote/'), follow(ada, 'other/')]
  await Promise.all([bob.set('vote/bob', 'soup'), ada.set('vote/ada', '__proto__'), bob.set('vote/x', {})])
  await until(() => votes.seen.at(-1)?.total === 3)
  const { counts, other } = votes.seen.at(-1)!
  expect(Object.keys(counts).sort()).toEqual(['__proto__', 'soup'])
  expect([counts.soup, counts.constructor, other]).toEqual([1, undefined, 1])
  proxy.cut()
  await bob.set('vote/kim', 'soup')
  await until(() => votes.seen.at(-1)?.counts.soup === 2)
  expect(votes.seen).not.toContain(undefined)

  votes.stop()
  const told = votes.seen.length
  await Promise.all([bob.set('vote/lee', 'soup'), bob.set('other/lee', 1)])
  await until(() => others.seen.at(-1)?.total === 1)
  expect([votes.seen.length, proxy.sent.at(-1)!.do]).toEqual([told, 'unwatch'])

  const errors: Error[] = []
  ada.onError(e => errors.push(e))
  follow(ada, 'vote/*')
  await until(() => errors.length)
  expect(errors[0]!.message).toContain('prefix')
})
