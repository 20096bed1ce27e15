// @vitest-environment jsdom
// Under each policy, the guest Ada tries the largest value, wrong types and Bob's name. The others carry on.
import { join } from 'node:path'
import { joinRoom, type Room } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { cleanup, render } from '@testing-library/react'
import type { ReactNode } from 'react'
import { afterAll, afterEach, expect, onTestFinished, test, vi } from 'vitest'
import WebSocket from 'ws'
import * as poker from '../../templates/next/lib/poker.js'
import { binary } from '../../test/cluster.js'
import * as crowd from '../src/crowd.js'
import { lead, showSlide } from '../src/election.js'
import { callFirstHand } from '../src/hands.js'
import { addJob, doNextJob } from '../src/queue.js'
import { judge } from '../src/referee.js'
import * as poll from '../src/reveal.js'
import { clearStage } from '../src/stage.js'
import { startTimer } from '../src/timer.js'
import { policies, roomUnder, until } from './printed.js'

const conclave = await startConclave({ binary: binary() })
afterAll(conclave.stop)
afterEach(cleanup)

interface Row {
  before?(host: Room<any>): Promise<unknown>
  /** The largest value for each `set KEY [STORE]`, `claim KEY` or `send TOPIC`. ME and PEER stand for the writer. */
  writes: Record<string, unknown>
  /** The host's next steps. */
  after?(host: Room<any>): Promise<unknown>
  /** Somebody else's page, and what it shows in the end. */
  page?: [load: () => Promise<ReactNode>, shows: string]
}

// The starters have compiler settings of their own, so their files are loaded without their types.
const load = (path: string) => import(/* @vite-ignore */ join(import.meta.dirname, path))
const guide = (name: string) => async () => {
  const { default: App } = await load(`../src/${name}-app.tsx`)
  return <App />
}
const starter = (hooks: string, file: string, component: string) => async () => {
  const { RoomProvider } = await load(`../../templates/${hooks}`)
  const Page = (await load(`../../templates/${file}`))[component]
  return <RoomProvider room={component} servers={conclave.servers}><Page /></RoomProvider>
}

/** In JSON, each of these characters takes six bytes. */
const text = (length: number) => '\u0001'.repeat(length)
const cursor = { 'send ~presence': { x: 100, y: 100 } }
const hand = { 'set hand/PEER': true }
const seat = { 'claim seat/1': 'ME' }
const setAll = (state: object) => (host: Room<any>) => host.transact(draft => void Object.assign(draft, state))

const rows: Record<string, Row> = {
  'A meeting': { writes: { ...hand, ...cursor, 'send chat': text(500) }, after: callFirstHand },
  'A classroom': {
    before: setAll({ pen: 'ada' }),
    writes: { 'set answer/ME/1': text(1000), 'set group/red/1': text(1000), 'set board': Array(1000).fill(100) },
  },
  'A secret poll': { before: setAll({ 'poll/state': 'open' }), writes: { 'set vote/ME': 'yes' } },
  'Raised hands': { writes: hand, after: callFirstHand, page: [guide('hands'), 'Speaking: ada'] },
  Seats: { writes: { ...seat, ...cursor, 'set talk/1': 'ME' } },
  Moderation: { writes: { 'set chat/1': text(500) } },
  'A tenant of a SaaS product': { writes: { ...cursor, 'set a docs': text(10_000), 'set cursor/ME': 10_000 } },
  breakout: { writes: { 'set notes': text(10_000) }, page: [guide('breakout'), 'Move bob'] },
  chat: { writes: { 'send chat': { text: text(500) } }, page: [guide('chat'), `ada: ${text(500)}`] },
  crowd: {
    before: setAll({ 'q/1': 'Why?', 'choice/1': 'Tea', poll: 'single' }),
    writes: { 'set ask/ME/1': text(300), 'set up/ME/1': true, 'set vote/ME/1': true, 'send chat': text(500) },
    after: host => Promise.all([crowd.publish(host, 'ask/ada/1'), crowd.startPoll(host, 'single', ['Milk'])]),
    page: [guide('crowd'), `Why? (1)${text(300)} (0)`],
  },
  election: {
    writes: { 'set leader': 'ME', 'set slide': 1000 },
    after: host => lead(host, term => showSlide(term, host.get('slide') + 1)),
    page: [guide('election'), 'Slide 1001'],
  },
  poll: {
    before: host => poll.startRound(host, undefined),
    writes: { 'set vote/ME': text(8) },
    after: host => poll.reveal(host, 1).then(() => expect(host.get('result')).toEqual({ ada: text(8) })),
  },
  queue: {
    writes: { 'set result/1': text(1000), 'set failed/2': text(1000) },
    after: host => addJob(host, '3', 'task').then(() => doNextJob(host, async task => task.toUpperCase())),
    page: [guide('queue'), '0 waiting, 2 done'],
  },
  referee: {
    before: setAll({ 'question/1': '1 + 1?', 'solution/1': '2' }),
    writes: { 'set answer/ME/1': text(100) },
    after: host => judge(host, 'ada/1').then(() => expect(host.get('verdict/ada/1')).toBe('wrong')),
  },
  stage: { writes: { 'set stage': 'PEER' }, after: clearStage, page: [guide('stage'), 'On stage:'] },
  tickets: {
    before: setAll({ 'map/1': { price: 20 } }),
    writes: { ...seat, 'set ticket/ME': true },
    page: [guide('tickets'), '1 is held'],
  },
  spaces: { writes: { 'set post/ME/1': text(2000), 'set seen/ME': text(24) } },
  timer: {
    writes: { 'set timer': 86_400_000, 'set paused': 86_400_000 },
    after: host => startTimer(host, 600_000),
    page: [guide('timer'), 'seconds left'],
  },
  next: {
    before: host => poker.startRound(host, undefined, 'Login', 600),
    writes: { ...seat, ...cursor, 'set vote/ME': '21', 'set voted/ME': text(100), 'send chat': text(500) },
    after: host => poker.reveal(host, 1),
    page: [starter('next/lib/hooks.ts', 'next/components/table.tsx', 'Table'), '21 on average'],
  },
  vite: {
    writes: { ...seat, ...cursor, 'set vote/ME': 'Salad' },
    page: [starter('react/src/room.ts', 'vite/src/App.tsx', 'App'), 'Salad 1'],
  },
}

test.each([...policies])('every write and message of a guest has a value: %s', (name, { roles }) => {
  const actions = ['create', 'change', 'write', 'claim', 'send']
  const rules = Object.values(roles).flatMap(rights => actions.flatMap(action => rights[action] ?? []))
  for (const rule of rules) expect(rule).toHaveProperty('value')
  expect(Object.keys(rows), 'add a row to this file').toContain(name)
})

/** Returns values that are a little too large, far too large, or of another type, also in each field. */
function spoiled(value: unknown): unknown[] {
  const others = [{ toString: 7 }, [{}], 'x'.repeat(65_000), typeof value === 'number' ? '7' : 7]
  if (typeof value === 'string') return [...others, `${value}x`]
  if (typeof value === 'number') return [...others, value + 1]
  if (Array.isArray(value)) return [...others, [...value, value[0]]]
  if (typeof value !== 'object') return others
  const fields = Object.entries(value!).flatMap(([name, field]) => spoiled(field).map(bad => ({ [name]: bad })))
  return [...others, ...[...fields, { author: 'bob' }].map(field => ({ ...value, ...field }))]
}

function write(room: Room<any>, what: string, value: unknown) {
  const [verb, name, store = 'default'] = what.split(' ') as [string, string, string?]
  if (verb === 'send') return room.send(name, value)
  return verb === 'claim' ? room.claim(name).take(value) : room.store(store).set(name, value)
}

/** The pages name their own server and room. This leads them to the test's, as a host who sees everything. */
function redirectPages(room: string) {
  const token = conclave.tokenFor('cy', 'host')
  class Redirected extends WebSocket {
    constructor() {
      super(`${conclave.servers[0]!.replace('http', 'ws')}/v1/rooms/${room}/socket`)
    }

    override send(data: string) {
      const frame = JSON.parse(data)
      super.send(JSON.stringify(frame.do === 'hello' ? { ...frame, token } : frame))
    }
  }
  vi.stubGlobal('WebSocket', Redirected)
}

test.each(Object.entries(rows))('a guest breaks nothing: %s', async (policy, { before, writes, after, page }) => {
  const name = await roomUnder(conclave, policies.get(policy)!)
  const enter = (user: string, role: string) => {
    const token = conclave.tokenFor(user, role, { vars: { group: 'red' } })
    return joinRoom<any>(name, { servers: conclave.servers, token, WebSocket, timeout: 60_000 })
  }
  const [host, ada, bob] = [await enter('host', 'host'), await enter('ada', 'guest'), await enter('bob', 'guest')]
  onTestFinished(() => host.end())
  await before?.(host)
  redirectPages(name)
  const { container } = render(await page?.[0]())

  const inNameOf = ({ self }: Room<any>, entry: unknown): [string, unknown] =>
    JSON.parse(JSON.stringify(entry).replaceAll('ME', self!.user!).replaceAll('PEER', self!.peer))
  const refused = { code: expect.stringMatching(/^(forbidden|limit_exceeded)$/) }
  for (const entry of Object.entries(writes)) {
    const [what, largest] = inNameOf(ada, entry)
    for (const value of spoiled(largest)) await expect(write(ada, what, value), what).rejects.toMatchObject(refused)
    if (/ME|PEER/.test(`${entry}`)) await expect(write(ada, ...inNameOf(bob, entry))).rejects.toMatchObject(refused)
    await write(ada, what, largest)
  }

  await host.set('agenda', 'The host can still write, and now has everything that Ada wrote.')
  await after?.(host)
  if (!page) return
  await expect.poll(() => container.textContent, { timeout: 60_000 }).toContain(page[1])
  // A provider leaves a second after it has unmounted. Until then, the next test's page would take over its room.
  cleanup()
  await until(() => host.peers.every(peer => peer.user !== 'cy'))
})
