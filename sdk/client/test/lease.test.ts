// A holder is told that its lock or claim is lost before anybody else can have it.
import { expect, test, vi } from 'vitest'
import { sleep } from '../../test/cluster.js'
import { FaultProxy } from '../../test/proxy.js'
import { openRoom, type Room } from '../src/index.js'
import { stage, until } from './people.js'

const { enter, http, address } = stage()

/** Takes a lock and keeps it, even after it is lost. */
const hold = (room: Room) =>
  new Promise<AbortSignal>((granted, failed) => {
    room.lock('stage', ({ signal }) => new Promise(() => granted(signal))).catch(failed)
  })

test('when only the servers see the connection end, the holder is told first', async () => {
  const [[ada, proxy], [bob]] = [await enter({ grace: 2_000 }), await enter()]
  const seat = ada.claim('seat')
  let told = await seat.take()
  seat.subscribe(state => (told = state))
  const signal = await hold(ada)
  const next = bob.lock('stage', () => ({ aborted: signal.aborted, mine: seat.mine, told: told.mine }))
  proxy.down = true
  proxy.cutServerSide()
  expect(await next).toEqual({ aborted: true, mine: false, told: false })
})

test('a holder that comes back to a snapshot learns that its lock was broken', async () => {
  const [ada, proxy] = await enter({ grace: 600_000 })
  const signal = await hold(ada)
  proxy.down = proxy.compacted = true
  proxy.cut()
  expect((await http('DELETE', '/locks/default/stage?break=true')).ok).toBe(true)
  const toldWithSnapshot = new Promise(done => ada.onSnapshot(() => done(signal.aborted)))
  proxy.down = false
  expect(await toldWithSnapshot).toBe(true)
})

test('a lock that only the lease has lost is released, and a claim comes back', async () => {
  const [[ada, proxy], [bob]] = [await enter({ grace: 2_000 }), await enter()]
  await ada.claim('seat').take()
  const signal = await hold(ada)
  proxy.delay = 1_000 // the servers see a healthy connection
  await until(() => signal.aborted)
  proxy.delay = 0
  await bob.lock('stage', () => undefined, { wait: 60_000 })
  await until(() => ada.claim('seat').mine)
})

test('a wait that was abandoned without a connection is cancelled afterwards', async () => {
  const [[ada], [bob, proxy]] = [await enter({ grace: 600_000 }), await enter()]
  await hold(ada)
  const stop = new AbortController()
  const wait = bob.lock('stage', () => undefined, { signal: stop.signal })
  await until(() => ada.lockOf('stage')?.waiting)
  proxy.down = true
  proxy.cut()
  await until(() => bob.status === 'reconnecting')
  stop.abort()
  await expect(wait).rejects.toMatchObject({ code: 'lock_timeout' })
  proxy.down = false
  await until(() => !ada.lockOf('stage')?.waiting)
})

test('an acquire waits for an earlier write that was rate limited', async () => {
  const [ada, proxy] = await enter()
  proxy.writeFaults.push('rate_limited', 'rate_limited')
  const write = ada.set('a', 1)
  await until(() => proxy.writeFaults.length < 2)
  await sleep(0) // the refusal arrives
  await Promise.all([write, ada.lock('stage', () => undefined)])
  const verbs = proxy.sent.map(f => f.do).filter(verb => verb === 'txn' || verb === 'acquire')
  expect(verbs).toEqual(['txn', 'txn', 'txn', 'acquire', 'txn'])
})

test('a lock can be asked for before the room is connected', async () => {
  const { name, servers } = address()
  const room = openRoom(name, { servers, WebSocket: new FaultProxy().WebSocket })
  expect(await room.lock('stage', () => 'held')).toBe('held')
  await room.leave()
})

test('whoever leaves is told of the loss before the servers are', async () => {
  const [ada, proxy] = await enter()
  const signal = await hold(ada)
  const leaveWasSent = vi.fn()
  signal.addEventListener('abort', () => leaveWasSent(proxy.sent.some(f => f.do === 'leave')))
  await ada.leave()
  expect(leaveWasSent.mock.calls).toEqual([[false]])
})
