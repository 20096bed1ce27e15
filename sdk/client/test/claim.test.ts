import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { type BaseOptions, joinRoom, type Room } from '../src/index.js'

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster?.stop())

const rooms: Room[] = []
afterEach(() => Promise.all(rooms.splice(0).map(r => r.leave())))

async function enter(room: string, options: BaseOptions = {}) {
  const { WebSocket } = new Network()
  const r = await joinRoom(room, { servers: cluster.servers, WebSocket, timeout: 60_000, ...options })
  rooms.push(r)
  return r
}
const until = (what: () => unknown) => vi.waitUntil(what, { timeout: 30_000, interval: 5 })
const get = async (path: string) => (await fetch(`${cluster.servers[0]}/v1/rooms/${path}`)).json()

test('each race has one winner, and the losers are told who it is', async () => {
  const people = await Promise.all(cluster.servers.map((servers, i) => enter('race', { servers, name: `n${i}` })))
  for (let round = 0; round < 15; round++) {
    const seats = people.map(r => r.claim('seat'))
    const taken = await Promise.all(seats.map(s => s.take()))
    const winner = taken.findIndex(t => t.mine)
    expect(taken).toMatchObject(seats.map((_, i) => ({ mine: i === winner, holder: { name: `n${winner}` } })))
    expect(seats.map(s => s.mine)).toEqual(taken.map(t => t.mine))
    await seats[winner]!.release()
  }
})

test('only the holder gives a claim back, or leaves', async () => {
  const [ada, bob] = [await enter('back', { name: 'Ada' }), await enter('back')]
  const seat = ada.claim('seat')
  const seen: unknown[] = []
  bob.claim('seat').subscribe(s => seen.push(s.holder?.name))
  await Promise.all([seat.take(), seat.release(), seat.take({ tea: true }), seat.take()])
  await bob.claim('seat').release()
  expect(await get('back/stores/default/keys/seat')).toMatchObject({ value: { tea: true }, bound_to: ada.self!.peer })
  await ada.leave()
  await until(() => seen.length === 3)
  expect(seen).toEqual([undefined, 'Ada', undefined])
})

test('a key that is bound to nobody cannot be taken, and an observer takes nothing', async () => {
  const ada = await enter('blocked', { ref: 'ada' })
  await ada.set('seat', 'reserved')
  expect(await ada.claim('seat').take()).toEqual({ mine: false, holder: {} })
  const observer = await enter('blocked', { observe: true })
  await expect(observer.claim('other').take()).rejects.toMatchObject({ code: 'bad_request' })
})

test('the same person takes over: from another tab by take, after a crash by itself', async () => {
  await fetch(`${cluster.servers[0]}/v1/rooms/crash`, { method: 'PUT', body: '{"grace_ms":600000}' })
  const network = new Network()
  const first = (await enter('crash', { ref: 'ada' })).claim('seat')
  const second = (await enter('crash', { ref: 'ada', WebSocket: network.WebSocket })).claim('seat')
  await first.take('window')
  let mine = true
  first.subscribe(s => (mine = s.mine))
  expect((await second.take()).mine).toBe(true)
  await until(() => !mine)

  network.down = true
  network.cut()
  await until(() => first.holder?.state === 'detached')
  expect((await (await enter('crash', { ref: 'bob' })).claim('seat').take()).mine).toBe(false)
  const again = await enter('crash', { ref: 'ada' })
  again.claim('seat').subscribe(() => undefined)
  await until(() => again.claim('seat').mine)
  expect(again.get('seat')).toBe('window')
})

test('transact binds, and sets a time to live', async () => {
  const ada = await enter('transact')
  await ada.transact((_, tx) => {
    tx.set('seat', 'ada', { bind: true })
    tx.set('toast', 'Ada sits', { ttl: 600_000 })
  })
  expect(await get('transact/stores/default')).toMatchObject({
    entries: [{ bound_to: ada.self!.peer }, { expires_at: expect.any(String) }],
  })
})

test('the first one sets grace and linger, and a room that lasts keeps its data but no claims', async () => {
  const bob = await enter('board', { grace: 60_000, linger: 0 })
  expect(await get('board')).toMatchObject({ grace_ms: 60_000, linger_ms: 0 })
  const ada = await enter('board', { lasting: true })
  await Promise.all([ada.set('plan', 'Friday'), ada.claim('seat').take(), bob.leave()])
  await ada.leave()
  expect((await enter('board')).getState()).toEqual({ plan: 'Friday' })
  await expect(enter('board', { linger: 2 ** 40 })).rejects.toMatchObject({ details: { field: 'linger_ms' } })
})

test('a claim is not mine after the session has ended, and later calls say why they fail', async () => {
  const ada = await enter('ended')
  const seat = ada.claim('seat')
  let told = await seat.take()
  seat.subscribe(state => (told = state))
  await fetch(`${cluster.servers[0]}/v1/rooms/ended`, { method: 'DELETE' })
  await until(() => ada.status === 'closed')
  expect.soft(told).toEqual({ mine: false, holder: undefined })
  await expect(ada.setSelf({ name: 'Ada' })).rejects.toMatchObject({ code: 'session_ended' })
})

test('a claim is not mine after the grace without a connection, and can be taken again', async () => {
  const network = new Network()
  const ada = await enter('tunnel', { grace: 200, WebSocket: network.WebSocket })
  const bob = await enter('tunnel')
  const seat = ada.claim('seat')
  let told = await seat.take()
  seat.subscribe(state => (told = state))
  network.down = true
  network.cut()
  await until(() => !told.mine && !bob.others.length)
  network.down = false
  await until(async () => (await seat.take()).mine && told.mine)
})

test('a moderator breaks a lock', async () => {
  const [ada, bob] = [await enter('break'), await enter('break')]
  expect(await bob.breakLock('stage')).toBe(false)
  let wasHeld = false
  const speech = ada.fenced('stage', async () => (wasHeld = await bob.breakLock('stage')))
  await expect(speech).rejects.toMatchObject({ code: 'stale_fence' })
  expect(wasHeld).toBe(true)
})

test('another tab keeps the deadline, and is told of it without a connection', async () => {
  const network = new Network()
  const first = await enter('deadline', { ref: 'ada' })
  const second = await enter('deadline', { ref: 'ada', WebSocket: network.WebSocket })
  const deadline = () => Date.parse(second.entries('seat')[0]?.expires_at ?? '')
  await first.claim('seat').take(undefined, { ttl: 8_000 })
  await vi.waitUntil(deadline, 30_000)
  const before = deadline()
  const seat = second.claim('seat')
  expect((await seat.take(undefined, { ttl: 600_000 })).mine).toBe(true)
  expect(deadline() - before).toBeLessThan(8_000)

  network.down = true
  network.goSilent()
  await new Promise<void>(done => seat.subscribe(({ mine }) => mine || done()))
  expect((second as any).core.lease.over).toBe(false)
  network.down = false
  await expect(first.claim('seat').take(true, { ttl: 0.5 })).rejects.toMatchObject({ code: 'bad_request' })
})

test('a deadline counts from sending, even if the clock of the node is late', async () => {
  const network = new Network()
  const room = await enter('late-clock', { WebSocket: network.WebSocket })
  const seat = room.claim('seat')
  await seat.take(undefined, { ttl: 1_500 })
  network.goSilent()
  ;(room as any).core.connection.ahead -= 600_000
  await sleep(1_510)
  expect(seat.mine).toBe(false)
})

test('takes of the same moment keep the deadline of the first', async () => {
  const room = await enter('together')
  const seat = room.claim('seat')
  await Promise.all([seat.take(1, { ttl: 600_000 }), seat.take(2)])
  expect(room.entries('seat')).toMatchObject([{ value: 2, expires_at: expect.any(String) }])
})

test('a listener is told when a release is sent', async () => {
  const network = new Network()
  const seat = (await enter('told', { WebSocket: network.WebSocket, grace: 600_000 })).claim('seat')
  let told = await seat.take()
  seat.subscribe(state => (told = state))
  network.down = true
  network.goSilent()
  const released = seat.release()
  await until(() => !told.mine)
  network.down = false
  await released
})

test('a room keeps only the lists and claims that are in use', async () => {
  setFlagsFromString('--expose-gc')
  const collect = runInNewContext('gc')
  const room = await enter('memory')
  for (const key of ['held', 'released']) await room.claim(key).take()
  await room.claim('released').release()
  room.claim('watched').subscribe(() => undefined)
  const list = room.entries('h')
  const used = ['held', 'watched'].map(key => new WeakRef(room.claim(key)))
  const read = () => [room.entries('he'), room.claim('seen'), room.claim('released')].map(o => new WeakRef(o))
  const unused = read()
  await until(() => {
    collect()
    return unused.every(ref => !ref.deref())
  })
  expect(used.map(ref => ref.deref()?.mine)).toEqual([true, false])
  await room.set('other', 1)
  expect(room.entries('h')).toBe(list)
})
