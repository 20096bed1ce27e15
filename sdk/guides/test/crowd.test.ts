// The public Q&A, under the policy and the webhook that its page shows.
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { joinRoom, type Room, type Tally } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { binary } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { ask, extendPoll, options, publish, type Show, startPoll, upvote, vote } from '../src/crowd.js'
import { pollResult } from '../src/crowd-results.js'

const page = readFileSync(join(import.meta.dirname, '../../../docs/guides/crowd.md'), 'utf8')
const [policy, webhook] = [...page.matchAll(/```yaml\n(.*?)```/gs)].map(block => block[1]!)
const secret = `whsec_${randomBytes(32).toString('base64')}`
const folder = mkdtempSync(join(tmpdir(), 'crowd-'))
const until = <T>(what: () => T) => vi.waitUntil(what, { timeout: 60_000, interval: 20 })
const refused = (reason: string) => ({ code: 'forbidden', details: { reason } })
const tooMany = { code: 'limit_exceeded', details: { limit: 'max_keys' } }

let conclave: TestConclave
const results = new Map<string, { id: string; text: string; votes: number }[]>()
const receiver = createServer(async (incoming, response) => {
  const init = { method: 'POST', body: await text(incoming), headers: incoming.headers as Record<string, string> }
  const backend = createBackend({ servers: conclave.servers, key: conclave.key })
  const result = await pollResult(backend, new Request('https://app.example', init), secret)
  if (result?.room === 'polls') results.set(result.id, result.choices)
  response.end()
})

beforeAll(async () => {
  await new Promise<void>(done => receiver.listen(0, '127.0.0.1', done))
  const file = join(folder, 'results.yaml')
  writeFileSync(file, webhook!)
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
  conclave = await startConclave({ binary: binary(), policy, webhook: { file, url, secret } })
})
afterAll(async () => {
  await conclave?.stop()
  receiver.close()
  rmSync(folder, { recursive: true })
})

async function enter(name: string, user: string): Promise<Room<Show>> {
  const token = conclave.tokenFor(user, user === 'host' ? 'host' : 'guest')
  const connection = { servers: conclave.servers, WebSocket: new Network().WebSocket, timeout: 60_000 }
  const room = await joinRoom<Show>(name, { ...options(user), ...connection, token })
  onTestFinished(() => room.leave())
  return room
}

function follow(room: Room<Show>, prefix: 'up/' | 'vote/'): { tally?: Tally } {
  const seen: { tally?: Tally } = {}
  room.onTally(prefix, tally => (seen.tally = tally), { by: 'item' })
  return seen
}

test('a question is private until it is published, and each user upvotes it once', async () => {
  const [host, ada, bob] = [await enter('qa', 'host'), await enter('qa', 'ada'), await enter('qa', 'bob')]
  const ups = follow(bob, 'up/')
  for (const question of ['Why?', 'How?', 'When?']) await ask(ada, 'ada', question)
  await expect(ask(ada, 'ada', 'Where?')).rejects.toMatchObject(tooMany)
  await publish(host, (await until(() => host.entries('ask/')[0])).key)
  const question = await until(() => bob.entries('q/')[0])
  expect([question.value, bob.entries('ask/')]).toEqual(['Why?', []])

  const id = question.key.slice('q/'.length)
  await expect(upvote(ada, 'ada', 'absent', true)).rejects.toMatchObject(refused('exists'))
  await expect(ada.set(`up/eve/${id}`, true)).rejects.toMatchObject({ code: 'forbidden' })
  for (const tab of [ada, await enter('qa', 'ada')]) await upvote(tab, 'ada', id, true)
  await upvote(bob, 'bob', id, true)
  await until(() => ups.tally?.users === 2)
  expect(ups.tally?.counts).toEqual({ [id]: 2 })
  await upvote(ada, 'ada', id, false)
  await until(() => ups.tally?.counts[id] === 1)
})

test('the chat has slow mode and muting, and guests delete only their own messages', async () => {
  const [host, ada, bob] = [await enter('chat', 'host'), await enter('chat', 'ada'), await enter('chat', 'bob')]
  const [first, second] = await Promise.allSettled([ada.send('chat', 'One'), ada.send('chat', 'Two')])
  expect(first.status).toBe('fulfilled')
  expect(second).toMatchObject({ reason: { details: { reason: 'every', retry_after_ms: expect.any(Number) } } })
  const { id } = await until(() => bob.messages('chat')[0])
  await expect(bob.deleteMessage('chat', id)).rejects.toMatchObject(refused('own'))
  await ada.deleteMessage('chat', id)
  await host.set('muted/bob', true)
  expect(host.get('muted/bob')).toBe(true)
  await expect(bob.send('chat', 'Three')).rejects.toMatchObject({ code: 'forbidden' })
})

test('the backend gets the result of a poll that was replaced, closed, or has reached its deadline', async () => {
  const [host, ada, bob] = [await enter('polls', 'host'), await enter('polls', 'ada'), await enter('polls', 'bob')]
  const idOf = (choice: string) => host.entries('choice/').find(e => e.value === choice)!.key.slice('choice/'.length)
  const votes = follow(ada, 'vote/')
  await startPoll(host, 'single', ['pizza', 'soup'], 600_000)
  const soup = idOf('soup')
  await vote(ada, 'ada', soup)
  await expect(vote(ada, 'ada', idOf('pizza'))).rejects.toMatchObject(tooMany)

  await startPoll(host, 'multiple', ['tea', 'milk', 'tea'], 600_000)
  await expect(vote(bob, 'bob', soup)).rejects.toMatchObject(refused('exists'))
  await Promise.all([vote(ada, 'ada', idOf('tea')), vote(ada, 'ada', idOf('milk')), vote(bob, 'bob', idOf('tea'))])
  await expect(ada.read(`vote/bob/${idOf('tea')}`)).rejects.toMatchObject({ code: 'forbidden' })
  expect(votes.tally?.total ?? 0).toBe(0)
  const deadline = () => Date.parse(host.entries('poll')[0]!.expires_at!)
  const before = deadline()
  await extendPoll(host, 10_000)
  expect(deadline() - before).toBeGreaterThan(5000)
  await host.delete('poll')
  await until(() => votes.tally?.total === 3)

  await startPoll(host, 'single', ['yes'], 1000)
  await until(() => results.size === 3)
  await expect(vote(ada, 'ada', idOf('yes'))).rejects.toMatchObject({ code: 'forbidden' })
  const counts = [...results.values()].map(choices => choices.map(({ text, votes }) => `${text} ${votes}`))
  expect(counts).toEqual([['pizza 0', 'soup 1'], ['tea 2', 'milk 1', 'tea 0'], ['yes 0']])
  expect([...results.values()][0]![1]!.id).toBe(soup)
})

test('choices keep their order, and the upvotes of deleted questions are given back', async () => {
  const [host, ada] = [await enter('order', 'host'), await enter('order', 'ada')]
  const numbers = Array.from({ length: 21 }, (_, i) => `${i}`)
  await startPoll(host, 'single', numbers)
  await Promise.all(numbers.map(id => host.set(`q/${id}`, 'Why?')))
  await until(() => ada.entries('q/').length === 21)
  expect(ada.entries('choice/').map(choice => choice.value)).toEqual(numbers)
  for (const id of numbers.slice(1)) await upvote(ada, 'ada', id, true)
  await expect(upvote(ada, 'ada', '0', true)).rejects.toMatchObject(tooMany)
  await host.delete('q/7')
  await until(() => !ada.get('q/7'))
  await upvote(ada, 'ada', '0', true)
})
