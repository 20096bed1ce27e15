import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createBackend } from '../src/index.js'

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] })
  vi.spyOn(Math, 'random').mockReturnValue(0)
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** Returns a room on the nodes a, b and c, which respond after the given times, and otherwise at once. */
function roomWith(delays: Record<string, number>, isLocked = false) {
  const probes: string[] = []
  const copies: { node: string; key: string | null; body: { owner: string; wait_ms: number } }[] = []
  const fetch = (url: string, init: RequestInit) =>
    new Promise<Response>((resolve, reject) => {
      const { host: node, pathname } = new URL(url)
      const key = new Headers(init.headers).get('Idempotency-Key')
      if (pathname === '/v1/batch') return resolve(new Response('', { status: 404 }))
      if (isLocked && `${init.body}`.includes('"wait_ms":0')) {
        return resolve({ ok: false, status: 409, text: async () => '{"code":"locked","retry":"never"}' } as Response)
      }
      if (pathname === '/livez') probes.push(node)
      else if (init.body) copies.push({ node, key, body: JSON.parse(String(init.body)) })
      const text = async () => '{"applied":true,"rev":1,"results":[{"version":1}],"fence":1}'
      setTimeout(() => resolve({ ok: true, status: 200, text } as Response), delays[node + pathname] ?? delays[node])
      init.signal?.addEventListener('abort', reject)
    })
  return { probes, copies, room: createBackend({ servers: 'http://a,http://b,http://c', token: 't', fetch }).room('r') }
}

async function timeOf(call: Promise<unknown>) {
  const began = Date.now()
  const took = call.then(() => Date.now() - began)
  await vi.advanceTimersByTimeAsync(60_000)
  return took
}

test('a write moves to a node that responds within a second, under the same key', async () => {
  const { room, copies } = roomWith({ a: 60_000, b: 60_000 })
  expect(await timeOf(room.set('k', 1))).toBeLessThan(1_000)
  expect(copies).toMatchObject([{ node: 'a' }, { node: 'c', key: copies[0]!.key }])
})

test('concurrent writes share their probes', async () => {
  const { room, probes } = roomWith({ a: 60_000 })
  expect(await timeOf(Promise.all(['x', 'y', 'z'].map(key => room.set(key, 1))))).toBeLessThan(1_000)
  expect(probes).toEqual(['a', 'b', 'c'])
})

test('a wait for a lock moves when its node falls silent later, under a new key', async () => {
  const delays = { a: 60_000, 'a/livez': 0 }
  const { room, copies } = roomWith(delays, true)
  setTimeout(() => Object.assign(delays, { 'a/livez': 60_000 }), 1_000)
  expect(await timeOf(room.lock('k', () => undefined))).toBeLessThan(3_000)
  expect(copies).toMatchObject([{ node: 'a' }, { node: 'b', body: { owner: copies[0]!.body.owner } }])
  expect(copies[1]!.key).not.toBe(copies[0]!.key)
  expect(copies[1]!.body.wait_ms).toBeLessThan(29_000)
})

test('a write that hangs is retried on its node if that has served others meanwhile', async () => {
  const delays = { a: 60_000, 'a/livez': 0 }
  const { room, copies } = roomWith(delays)
  setTimeout(() => room.set('other', Object.assign(delays, { a: 0 }).a), 1_000)
  await timeOf(room.set('k', 1))
  expect(copies.map(copy => copy.node)).toEqual(['a', 'a', 'a'])
})

test('while all lookups are slow, each node gets one probe', async () => {
  const { room, probes } = roomWith({ a: 12_000, b: 12_000, c: 12_000 })
  await timeOf(room.set('k', 1))
  expect(probes).toEqual(['a', 'b', 'c'])
})

test.each<[string, Record<string, number>]>([
  ['a slow write', { a: 3_000, 'a/livez': 0 }],
  ['a write while each name takes long to look up', { a: 10_000, b: 10_000, c: 10_000 }],
  ['a write on a slow link', { a: 3_000, 'a/livez': 900, b: 900, c: 900 }],
])('%s stays on its node', async (_, delays) => {
  const { room, copies } = roomWith(delays)
  await timeOf(room.set('k', 1))
  expect(copies).toHaveLength(1)
})

test('while lookups are slow, retries take turns on the open connections', async () => {
  // Like Node's fetch: a request that finds no idle connection looks the name up, and two lookups run at a time.
  const idle: Record<string, number> = {}
  const lookupsEnd = [0, 0]
  const fetch = (url: string, init: RequestInit) =>
    new Promise<Response>((resolve, reject) => {
      const { host, pathname } = new URL(url)
      if (pathname === '/v1/batch') return resolve(new Response('', { status: 404 }))
      let connected = Date.now()
      if (idle[host]) idle[host]--
      else {
        connected = Math.max(connected, lookupsEnd.shift()!) + 5_000
        lookupsEnd.push(connected)
      }
      const respond = () => {
        if (init.signal?.aborted) return
        idle[host] = (idle[host] ?? 0) + 1
        resolve({ ok: true, status: 200, text: async () => '{"applied":true,"rev":1,"results":[{}]}' } as Response)
      }
      setTimeout(respond, connected - Date.now() + 150)
      init.signal?.addEventListener('abort', reject)
    })
  const room = createBackend({ servers: 'http://a,http://b,http://c', token: 't', fetch }).room('r')
  const writes = Promise.allSettled(Array.from({ length: 12 }, (_, i) => room.set(`k${i}`, 1)))
  await timeOf(writes)
  expect((await writes).filter(write => write.status === 'rejected')).toEqual([])
})
