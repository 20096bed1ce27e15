import { AsyncLocalStorage } from 'node:async_hooks'
import { ConclaveError } from '@conclave/client'
import { expect, onTestFinished, test, vi } from 'vitest'
import { createBackend } from '../src/index.js'
import { maxInFlight } from '../src/queue.js'
import { sleep } from '../src/time.js'

function fakeTime() {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance', 'Date'] })
  onTestFinished(() => void vi.useRealTimers())
}

/** Grants each lock. Until `state.silent`, it also renews them. After that, requests stay open until their abort. */
function fakeNode() {
  const state = { silent: false, open: 0 }
  const fetch = async (url: string, init: RequestInit) => {
    if (url.endsWith('/v1/batch')) return new Response('', { status: 404 })
    if (state.silent) {
      const counts = Number(url.endsWith('/v1/renewals'))
      state.open += counts
      await new Promise(aborted => init.signal?.addEventListener('abort', aborted))
      state.open -= counts
      throw new Error('aborted')
    }
    const text = async () => '{"fence":7,"expires_in_ms":15000,"not_renewed":[]}'
    return { ok: true, status: 200, headers: new Headers(), text }
  }
  return { state, options: { servers: 'http://balancer.test', fetch } }
}

/** Lets time pass until a promise is fulfilled. */
async function settled<T>(promise: Promise<T>): Promise<T> {
  let done = false
  void promise.finally(() => {
    done = true
  })
  while (!done) await vi.advanceTimersByTimeAsync(1)
  return promise
}

test('the lease counts from the attempt that has succeeded', async () => {
  fakeTime()
  // The first attempt, at 3.75 s, would confirm the lock until 17.25 s. Its repeat at 6.75 s overtakes it.
  const delays = [5_000, 150]
  const fetch = async (_: string, init: RequestInit) => {
    if (init.method === 'PUT') await sleep(delays.shift() ?? 3_600_000)
    return { ok: true, status: 200, headers: new Headers(), text: async () => '{"fence":7,"expires_in_ms":15000}' }
  }
  const lock = await createBackend({ servers: 'http://balancer.test', fetch }).room('r').acquire('k')
  await vi.advanceTimersByTimeAsync(20_150)
  expect(lock.signal.aborted).toBe(false)
  await vi.advanceTimersByTimeAsync(100)
  expect(lock.signal.aborted).toBe(true)
})

test('locks whose lease runs out while their turn blocks the event loop are lost at once', async () => {
  fakeTime()
  const { state, options } = fakeNode()
  let woke = false
  const token = () => {
    if (state.silent && !woke) {
      vi.setSystemTime(Date.now() + 20_000)
      woke = true
    }
    return 'token'
  }
  const room = createBackend({ ...options, token }).room('r')
  const locks = await settled(Promise.all([room.acquire('a'), room.acquire('b')]))
  state.silent = true
  while (!woke) await vi.advanceTimersByTimeAsync(5)
  await vi.advanceTimersByTimeAsync(5)
  expect(locks.map(lock => lock.signal.aborted)).toEqual([true, true])
})

test('a token for each room does not take a connection for each room', async () => {
  fakeTime()
  const { state, options } = fakeNode()
  const backend = createBackend({ ...options, token: room => room })
  const rooms = Array.from({ length: maxInFlight + 10 }, (_, i) => backend.room(`r${i}`))
  await settled(Promise.all(rooms.flatMap(room => [room.acquire('a'), room.acquire('b')])))
  state.silent = true
  await vi.advanceTimersByTimeAsync(4_000)
  expect(state.open).toBe(maxInFlight)
})

test('a lock that has ended no longer sets the pace of the repeats', async () => {
  fakeTime()
  const { state, options } = fakeNode()
  const room = createBackend(options).room('r')
  const long = await settled(room.acquire('long', { ttl: 64_000 }))
  await vi.advanceTimersByTimeAsync(15_760)
  const short = await settled(room.acquire('short', { ttl: 1_000 })) // both have their turn at 16 s
  state.silent = true
  await vi.advanceTimersByTimeAsync(30_000)
  expect([short.signal.aborted, long.signal.aborted]).toEqual([true, false])
  expect(state.open).toBeGreaterThan(1)
  expect(state.open).toBeLessThan(15)
})

test.each(['a', 'ab'])('the locks %s outlast responses that take half of their TTL', async keys => {
  fakeTime()
  const { options } = fakeNode()
  let delay = 0
  const fetch = async (url: string, init: RequestInit) => {
    await sleep(delay)
    init.signal?.throwIfAborted()
    return options.fetch(url, init)
  }
  const room = createBackend({ ...options, fetch }).room('r')
  const locks = await settled(Promise.all([...keys].map(key => room.acquire(key, { ttl: 10_000 }))))
  delay = 5_000
  await vi.advanceTimersByTimeAsync(120_000)
  expect(locks.filter(lock => lock.signal.aborted)).toEqual([])
})

/** A backend whose requests pass through `onRenewal` if they renew locks. It may return the body of the response. */
function backendWith(onRenewal: (url: string, init: RequestInit) => Promise<unknown>, token?: () => string) {
  const { options } = fakeNode()
  const fetch = async (url: string, init: RequestInit) => {
    const body = init.method === 'PUT' || url.endsWith('/v1/renewals') ? await onRenewal(url, init) : undefined
    return typeof body === 'string' ? new Response(body) : options.fetch(url, init)
  }
  return createBackend({ ...options, fetch, token })
}

const acquireAll = (backend: ReturnType<typeof createBackend>, keys: string) =>
  settled(Promise.all([...keys].map(key => backend.room('r').acquire(key))))

test.each(['a', 'ab'])('the locks %s outlast six attempts in a row that reach a frozen node', async keys => {
  fakeTime()
  let attempts = 0
  const locks = await acquireAll(backendWith(() => sleep(++attempts % 7 ? 3_600_000 : 1)), keys)
  await vi.advanceTimersByTimeAsync(60_000)
  expect(locks.filter(lock => lock.signal.aborted)).toEqual([])
})

test.each(['a', 'ab'])('slow responses slow the repeats of the locks %s', async keys => {
  fakeTime()
  const sent: number[] = []
  const slowThenSilent = () => sleep(sent.push(performance.now()) === 1 ? 2_500 : 3_600_000)
  await acquireAll(backendWith(slowThenSilent), keys)
  await vi.advanceTimersByTimeAsync(14_000)
  expect([sent[2]! - sent[1]!, sent[3]! - sent[2]!]).toEqual([3_000, 2_500])
})

test('a renewal has the token of the context that took its lock, and equal tokens share a request', async () => {
  fakeTime()
  const tenant = new AsyncLocalStorage<string>()
  const renewals = new Set<string>()
  const note = async (url: string, init: RequestInit) => {
    renewals.add(`${new Headers(init.headers).get('Authorization')} ${url.split('/').pop()}`)
  }
  const room = backendWith(note, () => tenant.getStore() ?? 'nobody').room('r')
  await settled(Promise.all(['a1', 'a2', 'b1', 'b2', 'c1'].map(key => tenant.run(key[0]!, () => room.acquire(key)))))
  await vi.advanceTimersByTimeAsync(20_000)
  expect([...renewals].sort()).toEqual(['Bearer a renewals', 'Bearer b renewals', 'Bearer c c1'])
})

test('a token function that says stop ends its locks', async () => {
  fakeTime()
  const token = vi.fn(() => 'token')
  const locks = await acquireAll(backendWith(async () => undefined, token), 'ab')
  token.mockImplementation(() => {
    throw new ConclaveError('forbidden', 'the tenant has left')
  })
  await vi.advanceTimersByTimeAsync(5_000)
  expect(locks.map(lock => lock.signal.reason?.message)).toEqual([...'ab'].map(() => expect.stringContaining('has left')))
})

test.each(['[2]', '[-1]'])('a response that lists %s renews no lock', async list => {
  fakeTime()
  const respond = async (url: string) => (url.endsWith('/renewals') ? `{"not_renewed":${list}}` : '{"code":"not_holder","retry":"never"}')
  const locks = await acquireAll(backendWith(respond), 'ab')
  await vi.advanceTimersByTimeAsync(5_000)
  expect(locks.map(lock => lock.signal.aborted)).toEqual([true, true])
})
