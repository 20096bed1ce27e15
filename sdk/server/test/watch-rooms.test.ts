import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { binary, deadServer } from '../../test/cluster.js'
import { ALL_ROOMS, type Backend, createBackend, type Fetch, type RoomUpdate } from '../src/index.js'
import { nodeFetch } from '../src/node.js'

let conclave: TestConclave
let backend: Backend
beforeAll(async () => {
  conclave = await startConclave({ binary: binary() })
  backend = createBackend({ servers: conclave.servers, key: conclave.key, timeout: 120_000 })
})
afterAll(() => conclave.stop())

function summary(update: RoomUpdate, prefix: string): string {
  if (update.type === 'synced' || update.type === 'missed') return update.type
  const room = update.room.slice(prefix.length)
  if (update.type === 'ended') return `${room} ended`
  if (update.type === 'events') return `${room} ${update.events.map(e => ('state' in e ? e.state : e.type))}`
  return `${room} ${update.reset ?? 'state'} ${update.entries.map(e => `${e.store}:${e.key}=${e.value}`.slice(0, 20))}`
}

describe.each<[string, Fetch | undefined]>([
  ['fetch', undefined],
  ['nodeFetch', nodeFetch],
])('with %s', (name, fetch) => {
  test('a watch yields the state and the changes of each room, and resumes with a fresh token', async () => {
    const prefix = `ä ${name}/`
    const room = (name: string) => backend.room(prefix + name)
    for (const name of ['busy', 'ends', 'quiet']) await room(name).open({ state: { price: 1, other: 0 } })
    const link = await conclave.link()
    onTestFinished(() => link.close())
    let user = 'first'
    const token = () => conclave.tokenFor(`${user} ${name}`, 'server', { room: '*' })
    const reader = createBackend({ servers: [deadServer, ...link.servers], token, fetch, timeout: 120_000 })
    const updates = reader.watchRooms(prefix, { keys: ['price'] })
    const next = async (...lines: string[]) => {
      for (const line of lines) expect(summary((await updates.next()).value!, prefix)).toBe(line)
    }
    await next('busy state default:price=1', 'ends state default:price=1', 'quiet state default:price=1', 'synced')
    await room('new').open({ state: { price: 2 } })
    await room('new').end()
    await next('new started,put', 'new ended', 'new ended')

    link.cut()
    user = 'second'
    const revoked = await globalThis.fetch(`${conclave.servers[0]}/v1/policy/revoke`, {
      method: 'POST',
      headers: { Authorization: `Bearer ${conclave.tokenFor('eve', 'operator')}` },
      body: JSON.stringify({ user: `first ${name}` }),
    })
    expect(revoked.status).toBe(200)
    await room('busy').set('price', 3)
    for (let i = 0; i < 20; i++) await room('busy').set('other', String(i % 10).repeat(60_000))
    await room('ends').end()
    await room('ends').open()
    link.restore()
    await next('ends ended', 'ends ended', 'busy compacted default:price=3', 'ends started')
    await room('quiet').set('price', 4)
    await next('quiet put')
    await updates.return()
  })

  test('leaving the loop and aborting both close the connection', async () => {
    const reader = createBackend({ servers: conclave.servers, key: conclave.key, fetch, timeout: 120_000 })
    for (let i = 0; i < 100; i++) {
      // More than one address may have at once.
      for await (const _ of reader.watchRooms('none/')) break
      const stop = new AbortController()
      const updates = reader.watchRooms('none/', { signal: stop.signal })
      await updates.next()
      const waiting = updates.next()
      stop.abort(new Error('enough'))
      await expect(waiting).rejects.toThrow('enough')
    }
  })
})

test('a snapshot of several pages is one state', async () => {
  const state = Object.fromEntries(Array.from({ length: 12 }, (_, i) => [`k${i}`, 'é'.repeat(30_000)]))
  await backend.room('paged/1').open({ state })
  for await (const update of backend.watchRooms('paged/')) {
    expect(update.type === 'state' && Object.fromEntries(update.entries.map(e => [e.key, e.value]))).toEqual(state)
    break
  }
})

test('a list has the chosen keys of each room, across pages', async () => {
  const text = 'x'.repeat(60_000)
  for (let i = 10; i < 50; i++) await backend.room(`list/${i}`).open({ state: { i, text, other: 0 } })
  const rooms = await backend.rooms<{ i: number }>('list/', { keys: ['i', 'te*'] })
  expect(rooms.map(room => room.values)).toEqual(Array.from({ length: 40 }, (_, i) => ({ i: i + 10, text })))
  expect((await backend.rooms(ALL_ROOMS, { store: 'none' })).length).toBeGreaterThanOrEqual(40)
})

test('a missing prefix, an empty filter and a user are refused', async () => {
  const refused = expect.objectContaining({ code: 'bad_request' })
  for (const prefix of ['', undefined, null, '*', 7] as never[]) {
    expect(() => backend.watchRooms(prefix)).toThrow(refused)
    await expect(backend.rooms(prefix, { keys: ['a'] })).rejects.toEqual(refused)
  }
  await expect(backend.rooms('')).rejects.toEqual(refused)
  for (const options of [{ keys: [] }, { keys: 'price' }, { key: ['price'] }, { store: 1 }] as never[]) {
    expect(() => backend.watchRooms('a/', options)).toThrow(refused)
    await expect(backend.rooms('a/', options)).rejects.toEqual(refused)
  }
  const stranger = createBackend({ servers: conclave.servers, token: 'a.b.c', timeout: 120_000 })
  await expect(stranger.watchRooms(ALL_ROOMS).next()).rejects.toMatchObject({ code: 'unauthenticated' })
  const lost = createBackend({ servers: deadServer, timeout: 200 })
  await expect(lost.watchRooms('a/').next()).rejects.toMatchObject({ code: 'unavailable' })
})

test('a watch logs a silent node, even if it then resumes at once', async () => {
  vi.useFakeTimers()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  const headers = new Headers({ 'Content-Type': 'text/event-stream' })
  async function* stalledStream(signal: AbortSignal) {
    yield new TextEncoder().encode('id: 1\ndata: {"synced":true,"rev":1}\n\n')
    await new Promise((_, reject) => signal.addEventListener('abort', reject))
  }
  const fetch = vi.fn<Fetch>(async (_, init) => {
    return { ok: true, status: 200, headers, text: async () => '', body: stalledStream(init.signal!) }
  })
  const stop = new AbortController()
  const updates = createBackend({ servers: 'http://node.test', fetch }).watchRooms('a/', { signal: stop.signal })
  await updates.next()
  const waiting = updates.next().catch(() => 'aborted')
  await vi.advanceTimersByTimeAsync(60_000)
  expect(fetch).toHaveBeenCalledTimes(2)
  stop.abort()
  expect(await waiting).toBe('aborted')
  expect(warn.mock.calls).toEqual([[expect.stringContaining('http://node.test has sent nothing for 45 s')]])
})

test('a watch leaves a node that has fallen silent, and stays on one that is only quiet', async () => {
  vi.useFakeTimers()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  const headers = new Headers({ 'Content-Type': 'text/event-stream' })
  const hang = (signal: AbortSignal) => new Promise((_, reject) => signal.addEventListener('abort', reject))
  async function* quietStream(signal: AbortSignal) {
    yield new TextEncoder().encode('id: 1\ndata: {"synced":true,"rev":1}\n\n')
    await hang(signal)
  }
  const watched: string[] = []
  let frozen: string | undefined
  const fetch: Fetch = async (url, init) => {
    const { host, pathname } = new URL(url)
    if (host === frozen) await hang(init.signal!)
    if (pathname === '/v1/events') watched.push(host)
    return { ok: true, status: 200, headers, text: async () => '', body: quietStream(init.signal!) }
  }
  const stop = new AbortController()
  const updates = createBackend({ servers: 'http://a,http://b', fetch }).watchRooms('a/', { signal: stop.signal })
  await updates.next()
  const waiting = updates.next().catch(() => 'aborted')
  await vi.advanceTimersByTimeAsync(20_000)
  expect(watched).toHaveLength(1)
  frozen = watched[0]
  await vi.advanceTimersByTimeAsync(7_000)
  expect(watched.toSorted()).toEqual(['a', 'b'])
  expect(warn.mock.calls).toEqual([[expect.stringContaining(`http://${frozen} has fallen silent`)]])
  stop.abort()
  expect(await waiting).toBe('aborted')
  expect(vi.getTimerCount()).toBe(0)
})

test('a replica asks for many rooms in full batches', async () => {
  await Promise.all(Array.from({ length: 70 }, (_, i) => backend.room(`batches/${i}`).open()))
  let [requests, started] = [0, 0]
  const fetch: Fetch = (url, init) => {
    if (String(init.body).includes('"passive"')) requests++
    return globalThis.fetch(url, init)
  }
  const stop = new AbortController()
  const serving = createBackend({ servers: conclave.servers, key: conclave.key, timeout: 120_000, fetch }).serveRooms(
    'batches/',
    async (_, held, signal) => {
      const stopped = new Promise(done => signal.addEventListener('abort', done))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20)
      if (++started === 48) return stop.abort()
      await held.store.set('owner', 1) // the watch reports this while other starts are queued
      await stopped
    },
    { capacity: 48, ttl: 600_000, signal: stop.signal },
  )
  await expect(serving).rejects.toMatchObject({ name: 'AbortError' })
  expect(requests).toBeLessThanOrEqual(12) // three rounds, whose first request goes alone
})

test('a replica logs that it cannot connect, long before its timeout', async () => {
  vi.useFakeTimers()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  const fetch = () => Promise.reject(new Error('no such host'))
  const stop = new AbortController()
  const lost = createBackend({ servers: 'http://node.test', fetch, timeout: 60_000 })
  const serving = lost.serveRooms('a/', () => undefined, { capacity: 1, signal: stop.signal }).catch(() => 'aborted')
  await vi.advanceTimersByTimeAsync(10_000)
  expect(warn.mock.calls.slice(1)).toEqual([[expect.stringMatching(/cannot connect.*no such host/)]])
  stop.abort()
  expect(await serving).toBe('aborted')
})

test('a watch logs an outage once, with its cause, and a prompt resume not at all', async () => {
  vi.useFakeTimers()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  onTestFinished(() => void vi.useRealTimers().restoreAllMocks())
  let isBroken = false
  const token = () => (isBroken ? Promise.reject(new Error('the vault is sealed')) : 't')
  const headers = new Headers({ 'Content-Type': 'text/event-stream' })
  async function* briefStream() {
    yield new TextEncoder().encode('id: 1\ndata: {"synced":true,"rev":1}\n\n')
  }
  const fetch = async () => ({ ok: true, status: 200, headers, text: async () => '', body: briefStream() })
  const stop = new AbortController()
  const reader = createBackend({ servers: 'http://node.test', token, fetch })
  const updates = reader.watchRooms('a/', { signal: stop.signal })
  await updates.next()
  const waiting = updates.next().catch(() => 'aborted')
  for (const [broken, warnings] of [[false, 0], [true, 1], [false, 1], [true, 2]] as const) {
    isBroken = broken
    await vi.advanceTimersByTimeAsync(10_000)
    expect(warn).toHaveBeenCalledTimes(warnings)
  }
  expect(warn).toHaveBeenLastCalledWith(expect.stringContaining('the vault is sealed'))
  stop.abort()
  expect(await waiting).toBe('aborted')
})

test('a watch yields each gap', async () => {
  const frames = [
    '{"live":{},"more":false,"missed":true}',
    '{"room":"a/1","reset":"compacted"}',
    '{"room":"a/1","snapshot":{"session":null},"rev":5,"more":false}',
    '{"synced":true,"rev":5}',
  ]
  const body = frames.map(frame => `id: 1\ndata: ${frame}\n\n`).join('')
  const fetch = async () => new Response(body, { headers: { 'Content-Type': 'text/event-stream' } })
  const types: string[] = []
  for await (const { type } of createBackend({ servers: 'http://node.test', fetch }).watchRooms('a/')) {
    if (types.push(type) === 3) break
  }
  expect(types).toEqual(['missed', 'missed', 'synced'])
})
