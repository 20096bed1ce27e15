import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { ConclaveError, joinRoom, openRoom } from '../src/index.js'

// Mistakes of an app must not give a wrong result that nobody notices, end its room, or make endless requests.

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster.stop())

let rooms = 0
const join = () => joinRoom(`room-${++rooms}`, { servers: cluster.servers, WebSocket: new Network().WebSocket })
const outcomes = async (calls: Promise<unknown>[]) => (await Promise.allSettled(calls)).map(c => c.status)

test('a change that is refused changes nothing, and no other change of the same moment', async () => {
  const a = await join()
  await a.set('list', [1])
  await a.set('poll', { votes: [1] })
  const add = (n: unknown, optimistic?: boolean) => [
    a.change('list', l => void l.push(n), { optimistic }),
    a.change('poll', p => void p.votes.push(n), { optimistic }),
    a.transact(s => void s.list.push(n), { optimistic }),
  ]
  expect(await outcomes([...add(2), ...add(NaN), ...add(NaN, false), ...add(3)])).toEqual(
    [...'+++------+++'].map(c => (c === '+' ? 'fulfilled' : 'rejected')),
  )
  const servers = await fetch(`${cluster.servers[0]}/v1/rooms/${a.name}/stores/default`).then(r => r.json())
  const state = { list: [1, 2, 2, 3, 3], poll: { votes: [1, 2, 3] } }
  expect(Object.fromEntries(servers.entries.map((e: any) => [e.key, e.value]))).toEqual(state)
  expect(a.getState()).toEqual(state)
  await a.leave()
})

test('a function may go on to change what it has assigned', async () => {
  const a = await join()
  await a.set('poll', {})
  const add = (option: string) => [
    a.change('poll', p => void (p.options ??= []).push(option)),
    a.transact(s => void (s.all ??= []).push(option)),
    a.transact(s => void ((s.nested ??= {}).list ??= []).push(option)),
  ]
  await Promise.all([...add('pizza'), ...add('soup')])
  await Promise.all(add('salad'))
  const options = ['pizza', 'soup', 'salad']
  expect(a.getState()).toEqual({ poll: { options }, all: options, nested: { list: options } })
  await a.leave()
})

test('a function may return what it has changed, or another value, whatever others did just before', async () => {
  const a = await join()
  await a.set('list', [3])
  await a.set('votes', { ada: {} })
  const calls = [
    a.change('list', l => void l.push(1)),
    a.change('list', l => [...l, 2]),
    a.change('list', l => l.sort()),
    a.change('votes', v => void (v.bob = {})),
    a.change('votes', v => ({ ...v, eve: {} })),
    a.change('votes', v => (v.joe = {})), // would replace all votes
    a.change('votes', v => {
      v.kim = {}
      return v
    }),
  ]
  expect(await outcomes(calls)).toEqual([...'+++++-+'].map(c => (c === '+' ? 'fulfilled' : 'rejected')))
  expect(a.getState()).toEqual({ list: [1, 2, 3], votes: { ada: {}, bob: {}, eve: {}, kim: {} } })
  await a.leave()
})

test('a function that writes in another way is told so, since it may run several times', async () => {
  const a = await join()
  const errors: string[] = []
  a.onError(e => errors.push(e.code))
  await a.change('a', () => {
    void a.change('b', b => (b ?? 0) + 1)
    return 1
  })
  await expect.poll(() => errors.length, { timeout: 60_000 }).toBeGreaterThan(0)
  expect([a.getState(), errors[0]]).toEqual([{ a: 1 }, 'bad_request'])
  await a.leave()
})

test('a value that is too large for any request is refused, and the room stays', async () => {
  const a = await join()
  const errors: string[] = []
  a.onError(e => errors.push(e.code))
  const large = 'ä'.repeat(1.2e6)
  const calls = [a.set('a', 1), a.set('b', large), a.send('t', large), a.setSelf({ data: large }), a.set('c', 1)]
  expect(await outcomes(calls)).toEqual(['fulfilled', 'rejected', 'rejected', 'rejected', 'fulfilled'])
  await expect(calls[1]).rejects.toMatchObject({ code: 'limit_exceeded' })
  a.setPresence(large)
  await expect.poll(() => errors, { timeout: 60_000 }).toEqual(['limit_exceeded'])
  a.setPresence('x'.repeat(1e6)) // the servers refuse this one
  await expect.poll(() => errors, { timeout: 60_000 }).toEqual(['limit_exceeded', 'limit_exceeded'])
  expect([a.status, a.getState()]).toEqual(['connected', { a: 1, c: 1 }])
  await a.leave()
})

test('more time than a timer can count is not none', async () => {
  const a = await joinRoom('patient', { servers: cluster.servers, WebSocket: new Network().WebSocket, timeout: 1e12 })
  await a.set('a', 1, { deadline: 1e12 })
  await a.leave()
})

test('a time that is a string counts as its number', async () => {
  const a = await join()
  const late = { wait: '60000' } as any
  expect(await a.lock('stage', () => a.set('stage', 1).then(() => 'done'), late)).toBe('done')
  await a.leave()
})

test('names of JavaScript are no values', async () => {
  const a = await join()
  expect([a.get('constructor'), a.store('x').get('toString')]).toEqual([undefined, undefined])
  await a.change('toString', old => old ?? 1)
  expect(a.get('toString')).toBe(1)
  for (const name of [{}, 5, undefined] as any[])
    await expect(joinRoom(name, { servers: cluster.servers })).rejects.toMatchObject({ code: 'bad_request' })
  await a.leave()
})

test('what is written before leave arrives, and what comes later is refused', async () => {
  const a = await join()
  const b = await joinRoom(a.name, { servers: cluster.servers, WebSocket: new Network().WebSocket })
  const early = [a.set('early', 1), a.lock('key', () => a.set('key', 1))]
  const leaving = a.leave()
  expect(await outcomes([early[0]!, a.set('late', 1), a.transact(s => void (s.late = 1))])).toEqual([
    'fulfilled',
    'rejected',
    'rejected',
  ])
  await Promise.all([leaving, Promise.allSettled(early)])
  await expect.poll(() => b.others, { timeout: 60_000 }).toEqual([])
  expect(b.getState()).toEqual({ early: 1 })
  await b.leave()
})

test('a message that may be lost is refused aloud if it is wrong', async () => {
  const a = await join()
  const errors: string[] = []
  a.onError(e => errors.push(e.message))
  await a.send('cursor', 1, { ephemeral: true, to: [a.self!.peer] as any })
  await expect.poll(() => errors, { timeout: 60_000 }).toEqual(['to: must be an object'])
  const b = await joinRoom(a.name, { servers: cluster.servers, WebSocket: new Network().WebSocket })
  b.onError(e => errors.push(e.message))
  const stop = new AbortController()
  b.onLocks(() => b.lockOf('stage')?.waiting && stop.abort())
  await a.lock('stage', () =>
    expect(b.lock('stage', () => undefined, { signal: stop.signal })).rejects.toMatchObject({ code: 'lock_timeout' }),
  )
  await b.leave()
  expect(errors.length).toBe(1) // a wait that was given up is no mistake
  await a.leave()
})

test('an option that does not exist is refused', async () => {
  const a = await join()
  await expect(a.set('a', 1, { tll: 5000 } as any)).rejects.toMatchObject({
    code: 'bad_request',
    message: expect.stringContaining('tll'),
  })
  await a.set('a', 1, { ttl: 60_000, bind: true, absent: true, deadline: 60_000, optimistic: false })
  await a.leave()
})

test('a ttl below a second works, with one warning', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  const a = await join()
  for (const ttl of [1000, 60, 30]) await a.set('soon', ttl, { ttl })
  expect(warn.mock.calls).toEqual([[expect.stringContaining('for 60 seconds write 60000')]])
  warn.mockRestore()
  await a.leave()
})

test('an address with a wrong path is told from servers that are down', async () => {
  const servers = `${cluster.servers[0]}/v1`
  await expect(joinRoom('path', { servers, WebSocket: new Network().WebSocket, timeout: 60_000 })).rejects.toMatchObject(
    { code: 'bad_request', message: expect.stringContaining('no such route') },
  )
})

test('a clock that is set back hides neither a dead connection nor the end of a deadline', async () => {
  const network = new Network()
  const a = await joinRoom('clock', { servers: cluster.servers, WebSocket: network.WebSocket })
  const now = Date.now.bind(Date)
  let hours = 0
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() - hours * 3_600_000)
  try {
    network.goSilent()
    const written = a.set('a', 1, { deadline: 60_000 })
    hours = 1
    await written
    expect(Math.abs(a.time - now())).toBeLessThan(60_000)
    network.down = true
    network.cut()
    const late = a.set('a', 2, { deadline: 500 })
    hours = 2
    await expect(late).rejects.toBeInstanceOf(ConclaveError)
  } finally {
    clock.mockRestore()
  }
  await a.leave()
})

test("behind a proxy that drops Upgrade, the error has the server's answer", async () => {
  const proxy = createServer(async (request, response) => {
    const answer = await fetch(cluster.servers[0]! + request.url)
    response.writeHead(answer.status, { connection: 'close' }).end(await answer.text())
  })
  await new Promise<void>(done => proxy.listen(0, '127.0.0.1', done))
  const servers = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const { detail } = await fetch(`${servers}/v1/rooms/proxy/socket`).then(r => r.json())
  const room = openRoom('proxy', { servers, WebSocket: new Network().WebSocket })
  await expect.poll(() => room.error?.message ?? '', { timeout: 60_000 }).toContain(detail)
  expect([room.status, room.error!.message]).toEqual(['connecting', expect.stringMatching(/proxy.*Upgrade/)])
  await room.leave()
  await new Promise(done => proxy.close(done))
})

test('a transaction with too many keys is refused with its limit, and its neighbors are applied', async () => {
  const a = await join()
  const keys = (n: number) => Array.from({ length: n }, (_, i) => `k${i}`)
  const fill = (n: number) => a.transact(s => void Object.assign(s, Object.fromEntries(keys(n).map(k => [k, n]))))
  const calls = [fill(128), fill(129), a.transact(s => void (s.copy = keys(129).map(k => s[k] ?? 0))), a.set('last', 1)]
  expect(await Promise.all(calls.map(call => call.catch(e => `${e.code}: ${e.message}`)))).toEqual([
    undefined,
    'bad_request: a transaction can write at most 128 keys',
    'bad_request: a transaction can read at most 128 keys',
    undefined,
  ])
  expect([a.get('k0'), a.get('k128'), a.get('copy'), a.get('last')]).toEqual([128, undefined, undefined, 1])
})
