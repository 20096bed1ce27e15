// Each guide as a host and as a guest, under the policy that its page prints or links to.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { joinRoom, type Room } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { parse } from 'yaml'
import type { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import * as breakout from '../src/breakout.js'
import { lead, showSlide } from '../src/election.js'
import { callFirstHand, raiseHand } from '../src/hands.js'
import { move } from '../src/only-one-move.js'
import * as pinned from '../src/pinned.js'
import { addJob, doNextJob } from '../src/queue.js'
import { spotlight } from '../src/spotlight.js'
import { clearStage, onStage } from '../src/stage.js'
import { startTimer, timeLeft } from '../src/timer.js'
import { admitGuests } from './printed.js'

const until = <T>(what: () => T) => vi.waitUntil(what, { timeout: 60_000, interval: 20 })
const forbidden = (call: unknown) => expect(call).rejects.toMatchObject({ code: 'forbidden' })

let cluster: Cluster
let rooms = 0
beforeAll(async () => {
  cluster = await clusterWithTokens()
})
afterAll(() => cluster?.stop())

async function enter(name: string, role: string, options: object = {}): Promise<Room<any>> {
  const connection = { servers: cluster.servers, WebSocket: new Network().WebSocket, timeout: 60_000 }
  const room = await joinRoom<any>(name, { ...options, ...connection, token: sign(role, role) })
  onTestFinished(() => room.leave())
  return room
}

async function under(page: string, heading = 'Who may write', options: object = {}) {
  const text = readFileSync(join(import.meta.dirname, `../../../docs/guides/${page}.md`), 'utf8')
  const name = `room${++rooms}.`
  const policy = /```yaml\n(.*?)```/s.exec(text.split(`# ${heading}\n`)[1]!)![1]!
  const parsed = parse(policy.replace('teacher:', 'host:').replace('student:', 'guest:'))
  await setPolicy(cluster, `${name}*`, parsed)
  await admitGuests(createBackend({ servers: cluster.servers, token: sign('app', 'server') }), name, parsed)
  return { host: await enter(name, 'host', options), guest: await enter(name, 'guest', options) }
}

test.each(['A meeting', 'Raised hands'])('hands, under the policy: %s', async heading => {
  const { host, guest } = await under('access', heading)
  await raiseHand(guest)
  await forbidden(callFirstHand(guest))
  await until(() => host.entries('hand/').length)
  await callFirstHand(host)
  await until(() => guest.get('speaker') === guest.self!.peer && guest.peers.length === 2)
})

test('pins and the spotlight', async () => {
  const { host, guest } = await under('access', 'A meeting', pinned.options)
  const [pin, spot] = [{ message: '1', text: 'Hi' }, { peer: guest.self!.peer, track: 'camera' }]
  await forbidden(pinned.pinMessage(guest, pin))
  await forbidden(spotlight(guest, spot))
  await Promise.all([pinned.pinMessage(host, pin), spotlight(host, spot)])
  await until(() => guest.get('pinned').length && guest.get('spotlight'))
})

test('a student sees who has the pen, and draws on an empty board', async () => {
  const { host, guest } = await under('access', 'A classroom')
  await forbidden(guest.set('board', [1]))
  await host.set('pen', 'guest')
  await until(() => guest.get('pen') === 'guest')
  for (const board of [[1], [1, 2]]) await guest.set('board', board)
})

test('seats', async () => {
  const { host, guest } = await under('access', 'Seats')
  await host.set('seat/3', 'host', { bind: true })
  await guest.set('seat/1', 'guest', { absent: true, bind: true })
  expect(await move(guest, 'guest', 'seat/1', 'seat/3')).toBe(false)
  expect(await move(guest, 'guest', 'seat/1', 'seat/2')).toBe(true)
  await forbidden(guest.delete('seat/3'))
})

test('a moderator clears the stage', async () => {
  const { host, guest } = await under('stage')
  await onStage(guest, async () => {})
  const act = onStage(guest, async signal => {
    await forbidden(clearStage(guest))
    await until(() => host.rev >= guest.rev)
    await clearStage(host)
    await until(() => signal.aborted)
  })
  await expect(act).rejects.toMatchObject({ code: 'stale_fence' })
  expect(host.get('stage')).toBeUndefined()
  await expect(onStage(host, () => Promise.reject(new Error('no camera')))).rejects.toThrow('no camera')
  expect(host.get('stage')).toBeUndefined()
})

test('the next in line gets a stage that was cleared', async () => {
  const { host, guest } = await under('stage')
  const next = await enter(host.name, 'guest')
  const untilCleared = (room: Room<any>) =>
    onStage(room, async signal => void (await until(() => signal.aborted))).catch(e => e.code)
  const acts = [untilCleared(guest)]
  await until(() => host.get('stage') === guest.self!.peer)
  acts.push(untilCleared(next))
  await until(() => host.lockOf('stage')?.waiting)
  await clearStage(host)
  await until(() => host.get('stage') === next.self!.peer)
  await clearStage(host)
  expect(await Promise.all(acts)).toEqual(['stale_fence', 'stale_fence'])
  expect(host.get('stage')).toBeUndefined()
})

test('a guest who rejoins keeps their group, whose room the list alone does not open', async () => {
  const { host, guest } = await under('breakout', undefined, breakout.options)
  await forbidden(breakout.moveUser(guest, 'guest', undefined, 'blue'))
  await breakout.moveUser(host, 'guest', undefined, 'red')
  await guest.leave()
  const again = await enter(host.name, 'guest', breakout.options)
  expect(again.get('breakout/red')).toEqual([again.self!.user])
  await forbidden(enter(`${host.name}:red`, 'guest'))
})

test('the timer', async () => {
  const { host, guest } = await under('timer')
  for (const room of [guest, guest, host]) await startTimer(room, 600_000)
  expect(timeLeft(guest)).toBeGreaterThan(0)
  await forbidden(guest.set('agenda', 1))
  await guest.transact(state => {
    state.paused = timeLeft(guest)
    delete state.timer
  })
  await until(() => host.get('paused') > 0 && !host.get('timer'))
})

test('an election', async () => {
  const { host, guest } = await under('election')
  await lead(guest, term => showSlide(term, 2))
  await lead(host, term => showSlide(term, host.get('slide') + 1))
  await until(() => guest.get('slide') === 3)
})

test('a queue', async () => {
  const { host, guest } = await under('queue')
  await forbidden(addJob(guest, '1', 'a'))
  for (const task of 'ab') await addJob(host, '1', task)
  await until(() => guest.get('job/1'))
  await doNextJob(guest, async task => task.toUpperCase())
  await until(() => host.get('result/1') === 'A')
  await addJob(host, '1', 'a')
  expect(await host.read('job/1')).toBeUndefined()
})

test('a chat', async () => {
  const { host, guest } = await under('chat')
  await guest.send('chat', { text: 'Hi' })
  const { id } = await until(() => guest.messages('chat')[0])
  await forbidden(guest.deleteMessage('chat', id))
  await host.deleteMessage('chat', id)
  await until(() => guest.messages('chat').length === 0)
})
