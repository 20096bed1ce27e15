// Which calls share a batch, and how each of them ends, with a node that the test controls.
import { AsyncLocalStorage } from 'node:async_hooks'
import dns from 'node:dns'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { type BackendOptions, createBackend } from '../src/index.js'
import { nodeFetch } from '../src/node.js'

afterEach(() => {
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
  vi.useRealTimers()
})

const success = { applied: true, rev: 1, results: [{ version: 1 }], value: 1, fence: 7, expires_in_ms: 15_000 }
const turn = () => new Promise(setImmediate)

/** Returns a node that records each request as its token and its calls. It responds when `hold` has resolved. */
function fakeNode(hold: (calls: string[]) => unknown = turn) {
  const requests: string[] = []
  const signals: AbortSignal[] = []
  const nameOf = ({ method, path, body }: any) => `${method} ${body?.then?.[0].key ?? /(\w+)(\?|$)/.exec(path)![1]}`
  const fetch = async (path: string, { method, headers, body, signal }: RequestInit) => {
    const request = { method, path, body: body && JSON.parse(`${body}`) }
    const parts = request.body?.requests
    const calls: string[] = (parts ?? [request]).map(nameOf)
    requests.push(`${new Headers(headers).get('Authorization')!.slice('Bearer '.length)}: ${calls.join(', ')}`)
    signals.push(signal!)
    await Promise.race([hold(calls), once(signal!, 'abort').then(() => Promise.reject(signal!.reason))])
    const responses = calls.map(() => ({ status: 200, headers: {}, body: success }))
    const text = async () => JSON.stringify(parts ? { responses } : success)
    return { ok: true, status: 200, headers: new Headers(), text }
  }
  const room = (options?: Partial<BackendOptions>) =>
    createBackend({ servers: 'http://node.test', fetch, token: 't', ...options }).room('r')
  return { requests, signals, room }
}

test('a lone call is sent before the turn ends', async () => {
  const { requests, room } = fakeNode()
  const call = room().set('a', 1)
  for (let microtask = 0; microtask < 20; microtask++) await undefined
  expect(requests).toEqual(['t: POST a'])
  await call
})

test('calls from several callbacks of one turn share a batch, also those of several backends', async () => {
  const { requests, room } = fakeNode(() => turn().then(turn).then(turn))
  await Promise.all([...'abc'].map(key => turn().then(() => room().set(key, 1))))
  expect(requests).toEqual(['t: POST a', 't: POST b, POST c'])
})

test('a batch has one token and one kind', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] })
  const { requests, room } = fakeNode()
  const keys = [...'abc']
  const locks = await Promise.all(keys.map(key => room().acquire(key, { ttl: 15_000 })))
  requests.length = 0
  vi.advanceTimersByTime(15_000 / 4) // each lock has its own backend, so it is renewed alone
  const callsOf = (key: string, i: number) => [
    room().get(key),
    room().set(key, 1),
    room({ token: 'u' }).set(key, 1),
    locks[i]!.release(),
  ]
  await Promise.all(keys.flatMap(callsOf))
  expect(requests.filter(request => request.includes(',')).sort()).toEqual([
    't: DELETE b, DELETE c',
    't: GET b, GET c',
    't: POST b, POST c',
    't: PUT b, PUT c',
    'u: POST b, POST c',
  ])
})

test('no call waits for a batch in flight, and a batch has 32 parts', async () => {
  const proceed = new AbortController()
  const held = once(proceed.signal, 'abort')
  const { requests, room } = fakeNode(() => held)
  const calls = Array.from({ length: 35 }, (_, i) => room().set(`k${i}`, 1))
  await turn().then(turn)
  calls.push(room().set('late', 1))
  await turn().then(turn)
  expect(requests.map(request => request.split(',').length)).toEqual([1, 32, 2, 1])
  proceed.abort()
  await Promise.all(calls)
})

test('the requests of an edge runtime share no batch', async () => {
  vi.stubGlobal('navigator', { userAgent: 'Cloudflare-Workers' })
  const { requests, room } = fakeNode()
  const shared = room()
  await Promise.all([...'abc'].map(key => shared.set(key, 1)))
  expect(requests).toEqual(['t: POST a', 't: POST b', 't: POST c'])
})

test('a call that is cancelled before its batch leaves is withdrawn', async () => {
  const { requests, room } = fakeNode()
  const stop = new AbortController()
  const writes = [...'abc'].map(key => room().set(key, 1))
  const lock = room().acquire('lock', { signal: stop.signal })
  for (let microtask = 0; microtask < 20; microtask++) await undefined
  stop.abort(new Error('enough'))
  await expect(lock).rejects.toThrow('enough')
  await Promise.all(writes)
  expect(requests).toEqual(['t: POST a', 't: POST b, POST c'])
})

test('each call has its own timeout, and the last one closes the connection', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] })
  const { signals, room } = fakeNode(calls => (calls.length > 1 ? new Promise(() => undefined) : turn()))
  const ended: string[] = []
  for (const timeout of [500, 1_000, 2_000]) {
    room({ timeout }).set('k', 1).catch(error => ended.push(`${timeout} ${error.code}`))
  }
  await turn()
  await vi.advanceTimersByTimeAsync(1_500)
  expect([ended, signals[1]!.aborted]).toEqual([['1000 unknown_outcome'], false])
  await vi.advanceTimersByTimeAsync(1_000)
  expect([ended[1], signals[1]!.aborted]).toEqual(['2000 unknown_outcome', true])
})

test('a call that ends while its batch has no connection is not applied, and the others are', async () => {
  const bodies: string[] = []
  const server = createServer(async (request, response) => {
    bodies.push(JSON.parse(await text(request)).then?.[0].key)
    response.end(JSON.stringify(success))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation((() => undefined) as never)
  const servers = `http://slow.test:${(server.address() as AddressInfo).port}`
  const set = (key: string, timeout: number) =>
    createBackend({ servers, token: 't', timeout, fetch: nodeFetch }).room('r').set(key, 1)
  const patient = [set('a', 60_000), set('b', 60_000)]
  await expect(set('late', 200)).rejects.toMatchObject({ code: 'unavailable', retry: 'safe' })
  const answer = (lookup.mock.calls[0] as unknown[])[2] as (error: null, addresses: dns.LookupAddress[]) => void
  answer(null, [{ address: '127.0.0.1', family: 4 }])
  await Promise.all(patient)
  expect(bodies.sort()).toEqual(['a', 'b'])
})

test("each call gets a framework's error from its own context", async () => {
  const page = new AsyncLocalStorage<string>()
  const { room } = fakeNode(async calls => {
    if (calls[0] !== 'GET a') throw Object.assign(new Error('Dynamic server usage'), { digest: page.getStore() })
    await turn()
  })
  const digests = [...'abc'].map(key => page.run(key, () => room().get(key).catch(error => error.digest)))
  expect(await Promise.all(digests)).toEqual([1, 'b', 'c'])
})

test.each([
  ['batch_bytes', 413, { code: 'limit_exceeded', retry: 'never', details: { limit: 'batch_bytes' } }, 2],
  ["a proxy's 401", 401, { error: 'log in' }, 1],
])('after %s the calls go singly', async (_, status, problem, wantedBatches) => {
  vi.useFakeTimers({ toFake: ['performance'] })
  let batches = 0
  const fetch = async (url: string) => {
    await turn()
    if (!url.endsWith('/v1/batch')) return Response.json(success)
    batches++
    return Response.json(problem, { status })
  }
  const room = createBackend({ servers: 'http://node.test', fetch, token: 't' }).room('r')
  for (let round = 0; round < 2; round++) await Promise.all([...'abc'].map(key => room.set(key, 1)))
  expect(batches).toBe(wantedBatches)
})

test('a cancelled acquire rejects at once, and is released after a stall', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance', 'Date'] })
  const stall = new Promise(over => setTimeout(over, 9_000))
  const { requests, room } = fakeNode(() => stall)
  const stop = new AbortController()
  const lock = room().acquire('lock', { signal: stop.signal })
  await turn()
  stop.abort(new Error('enough'))
  await expect(lock).rejects.toThrow('enough')
  await vi.advanceTimersByTimeAsync(10_000)
  expect(requests.at(-1)).toBe('t: DELETE lock')
})
