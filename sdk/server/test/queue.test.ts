import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { type BackendOptions, createBackend } from '../src/index.js'
import { Liveness } from '../src/liveness.js'
import { maxInFlight, maxStarted, maxWaits, queuesFor } from '../src/queue.js'

const timers = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval'] as const
beforeEach(() => void vi.useFakeTimers({ toFake: [...timers, 'performance', 'Date'] }))
afterEach(() => {
  vi.unstubAllGlobals()
  vi.useRealTimers()
})

const success = { applied: true, rev: 1, results: [{ version: 1 }], value: 1, fence: 7, expires_in_ms: 15_000 }
const reply = (status: number, body: object) => ({
  ok: status < 300,
  status,
  headers: new Headers(),
  text: async () => JSON.stringify(body),
})
const slowDown = () => reply(429, { code: 'rate_limited', retry: 'safe', details: { retry_after_ms: 2_000 } })

/** Lets time pass, and then enough turns of the event loop for a few calls in a row. */
async function pass(ms = 0) {
  await vi.advanceTimersByTimeAsync(ms)
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate)
}

// Probes of the held requests would only take time.
vi.spyOn(Liveness.prototype, 'watch').mockReturnValue(() => undefined)

let clusters = 0

/** Returns two servers that hold each write of the key `held` until the test lets it go. They refuse batches. */
function crowded(respond: (key: string) => ReturnType<typeof reply> = () => reply(200, success)) {
  const servers = ['a', 'b'].map(node => `http://${node}${clusters}.test`)
  clusters++
  const requests: { host: string; key: string; sequence?: string }[] = []
  const held: (() => void)[] = []
  const calls: Promise<unknown>[] = []
  let tokens = 0
  const fetch = async (url: string, init: RequestInit) => {
    const { host, pathname } = new URL(url)
    if (pathname === '/v1/batch') return reply(404, {})
    const key: string = JSON.parse(`${init.body ?? '{}'}`).then?.[0]?.key ?? `${init.method} ${pathname}`
    requests.push({ host, key, sequence: new Headers(init.headers).get('Idempotency-Key')?.split('~')[1] })
    if (key !== 'held') return respond(key)
    await new Promise<void>(proceed => held.push(proceed))
    return reply(200, success)
  }
  const backend = (options?: Partial<BackendOptions>) =>
    createBackend({ servers, fetch, token: () => `t${++tokens}`, ...options })
  const start = (count: number, room: string, key: string, from?: ReturnType<typeof backend>) => {
    for (let i = 0; i < count; i++) calls.push((from ?? backend()).room(room).store(`s${i}`).set(key, 1))
    return pass()
  }
  const finish = async () => {
    while (held.length) {
      for (const proceed of held.splice(0)) proceed()
      await pass()
    }
    await Promise.all(calls)
    await pass()
  }
  const idle = { inFlight: 0, rooms: new Map() }
  onTestFinished(() => expect(queuesFor(servers)).toMatchObject({ calls: idle, renewals: idle, waits: 0 }))
  return { servers, requests, held, backend, start, finish, tokens: () => tokens }
}

test('backends with the same servers share one bound on requests, tokens and sequences', async () => {
  const { servers, requests, backend, start, finish, tokens } = crowded()
  await start(2 * maxInFlight, 'r', 'held')
  await start(maxInFlight, 'r', 'held', backend({ servers: servers.toReversed().join() }))
  expect([requests.length, tokens()]).toEqual([maxInFlight, maxInFlight])
  await backend({ servers: 'http://other.test' }).room('elsewhere').get('k')
  await finish()
  const writes = requests.filter(({ key }) => key === 'held')
  expect(writes).toHaveLength(3 * maxInFlight)
  expect(new Set(writes.map(({ sequence }) => sequence)).size).toBe(maxInFlight)
})

test('retries go first, and then the rooms take turns', async () => {
  const { requests, held, start, finish } = crowded(() => (requests.length === 1 ? slowDown() : reply(200, success)))
  await start(1, 'a', 'retry')
  await start(maxInFlight, 'a', 'held') // one of them takes the slot of the call that pauses
  for (const key of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']) await start(1, key[0]!, key)
  await pass(3_000)
  held.pop()!()
  await pass()
  expect(requests.slice(1 + maxInFlight).map(({ key }) => key)).toEqual(['retry', 'a1', 'b1', 'c1', 'a2', 'b2', 'a3'])
  await finish()
})

test('no retry begins so late that its response could be cut off', async () => {
  const { requests, backend } = crowded(slowDown)
  const failure = backend({ timeout: 2_100 })
    .room('r')
    .set('k', 1)
    .catch(error => error)
  await pass()
  await pass(2_100)
  expect(await failure).toMatchObject({ code: 'rate_limited', retry: 'safe' })
  expect(requests).toHaveLength(1)
})

test('reads and writes under a lock take turns with the other writes of their room', async () => {
  const { requests, held, backend, start, finish } = crowded()
  const room = backend().room('r')
  const lock = await room.acquire('k')
  await start(maxInFlight, 'r', 'held')
  await start(3, 'r', 'import')
  const calls = [room.get('read'), lock.store.set('k', 1), lock.store.set('other', 1)]
  await pass()
  const readOnly = lock.store.transact(() => 1) // it only has the fence confirmed
  await pass()
  held.pop()!()
  await pass()
  const order = requests.slice(1 + maxInFlight).map(({ key }) => key.split('/').at(-1))
  expect(order).toEqual(['import', 'read', 'k', 'import', 'txn', 'other', 'import'])
  await finish()
  await Promise.all([...calls, readOnly, lock.release()])
})

test('queued calls need no timer, even if the timers were fake before the import', async () => {
  vi.useRealTimers()
  vi.useFakeTimers({ toFake: ['setImmediate'] })
  vi.resetModules()
  const { createBackend } = await import('../src/index.js')
  const room = createBackend({ servers: 'http://mocked.test', fetch: async () => reply(200, success) }).room('r')
  let done = 0
  for (let i = 0; i < 300; i++) void room.set('k', i).then(() => done++)
  vi.useRealTimers()
  await new Promise(setImmediate)
  expect(done).toBe(300)
})

test('a call with too little time left fails unsent, and its backend stays with its node', async () => {
  const { requests, backend, start, finish } = crowded()
  const room = backend({ timeout: 5_000 }).room('r')
  await room.set('first', 1)
  await start(maxInFlight, 'r', 'held')
  const failed = vi.fn()
  room.set('late', 1).catch(failed)
  await pass(2_999)
  expect(failed).not.toHaveBeenCalled()
  await pass(1)
  expect(failed.mock.lastCall?.[0]).toMatchObject({
    code: 'unavailable',
    retry: 'safe',
    message: expect.stringMatching(/too many calls were started at once.*the nodes may be slow or down/),
  })
  await finish()
  await room.set('last', 1)
  const { host } = requests[0]!
  expect(requests.filter(({ key }) => key !== 'held')).toMatchObject([{ host, key: 'first' }, { host, key: 'last' }])
})

test('a retry that gets no slot leaves the outcome unknown', async () => {
  const { backend, start, finish } = crowded(() => reply(502, {}))
  const outcome = backend({ timeout: 3_000 }).room('r').set('k', 1).catch(error => error)
  await start(maxInFlight, 'r', 'held')
  await pass(3_000)
  expect(await outcome).toMatchObject({ code: 'unknown_outcome', message: expect.stringContaining('too many calls') })
  await finish()
})

test('renewals pass stalled writes, and a release goes ahead of all that is queued', async () => {
  const { requests, held, backend, start, finish } = crowded()
  const room = backend().room('r')
  const lock = await room.acquire('k', { ttl: 3_000 })
  await start(maxInFlight, 'r', 'held')
  const queued = [room.get('k'), room.fenced('other', () => 1)]
  await pass(5_000)
  queued.push(lock.release())
  await pass()
  const methods = () => requests.slice(1 + maxInFlight).map(({ key }) => key.split(' ')[0])
  expect(methods().join()).toMatch(/^PUT(,PUT)+$/)
  held.pop()!()
  await pass()
  expect(methods().filter(method => method !== 'PUT')).toEqual(['DELETE', 'GET', 'POST', 'DELETE'])
  await finish()
  await Promise.all(queued)
})

test('a lock that is cancelled in the queue is never asked for', async () => {
  const { requests, backend, start, finish } = crowded()
  await start(maxInFlight, 'r', 'held')
  const stop = new AbortController()
  const cancelled = backend().room('r').acquire('k', { signal: stop.signal })
  await pass()
  stop.abort(new Error('enough'))
  await expect(cancelled).rejects.toThrow('enough')
  await finish()
  expect(requests).toHaveLength(maxInFlight)
})

test('a long wait outlasts an outage in the queue, without a request that waits', async () => {
  const waits: number[] = []
  const ends = performance.now() + 700_000
  const fetch = async (_: string, init: RequestInit) => {
    if (init.method === 'POST') waits.push(JSON.parse(`${init.body}`).wait_ms)
    return performance.now() < ends ? reply(502, {}) : reply(200, success)
  }
  const room = createBackend({ servers: 'http://outage.test', fetch }).room('r')
  const outcome = room.fenced('k', () => 'held', { wait: Infinity })
  await pass(710_000)
  expect(await outcome).toBe('held')
  expect(new Set(waits)).toEqual(new Set([0]))
})

test('past the bound on waits, a further one fails at once, and a free lock is still granted', async () => {
  const waiting: (() => void)[] = []
  const fetch = async (url: string, init: RequestInit) => {
    if (url.endsWith('/batch')) return reply(404, {})
    if (!url.endsWith('/taken')) return reply(200, success)
    if (!JSON.parse(`${init.body}`).wait_ms) return reply(409, { code: 'locked', retry: 'never' })
    await new Promise<void>(proceed => waiting.push(proceed))
    return reply(404, { code: 'session_ended', retry: 'never' })
  }
  const room = () => createBackend({ servers: 'http://waits.test', fetch }).room('r')
  const wait = () => room().acquire('taken').catch(error => error)
  const waits = Array.from({ length: maxWaits }, wait)
  while (waiting.length < maxWaits) await pass()
  expect(await wait()).toMatchObject({ code: 'limit_exceeded', message: expect.stringContaining('start fewer') })
  await room().fenced('free', () => 1)
  waiting.shift()!()
  await pass()
  waits.push(wait())
  await pass()
  for (const proceed of waiting) proceed()
  expect(new Set((await Promise.all(waits)).map(error => error.code))).toEqual(new Set(['session_ended']))
})

test('a room that refuses writes gets a bounded number of sequences, and delays no other', async () => {
  let refuses = true
  const respond = (key: string) => (refuses && key === 'k' ? slowDown() : reply(200, success))
  const { requests, backend, start, finish } = crowded(respond)
  await start(2 * maxStarted, 'busy', 'k')
  await backend().room('quiet').get('other')
  refuses = false
  await pass(3_000)
  await finish()
  expect(new Set(requests.filter(({ key }) => key === 'k').map(({ sequence }) => sequence)).size).toBe(maxStarted)
})

test('a token function may read through another backend with the same servers', async () => {
  const { requests, backend, start, finish } = crowded()
  const token = async () => `${await backend().room('r').get('token')}`
  await start(maxStarted + 1, 'r', 'k', backend({ token }))
  await pass(5_000)
  await finish()
  expect(requests.filter(({ key }) => key === 'k')).toHaveLength(maxStarted + 1)
})

test('a lack of files causes no change of node', async () => {
  const { requests, start, finish } = crowded(() => {
    if (requests.length > 1) return reply(200, success)
    throw new TypeError('fetch failed', { cause: { code: 'EMFILE', syscall: 'connect' } })
  })
  await start(1, 'r', 'k')
  await pass(100)
  await finish()
  expect(requests).toEqual([requests[0], requests[0]])
})

test('Workers have no bound', async () => {
  const { requests, start, finish } = crowded()
  vi.stubGlobal('navigator', { userAgent: 'Cloudflare-Workers' })
  await start(maxInFlight + 1, 'r', 'held')
  expect(requests).toHaveLength(maxInFlight + 1)
  await finish()
})
