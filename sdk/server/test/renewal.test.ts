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

test('the late response to a renewal does not shorten the lease', async () => {
  fakeTime()
  // The first renewal confirms the lock until 17.25 s. The second one overtakes it, and confirms the lock until 21 s.
  const delays = [5_000, 150]
  const fetch = async (_: string, init: RequestInit) => {
    if (init.method === 'PUT') await sleep(delays.shift() ?? 3_600_000)
    return { ok: true, status: 200, headers: new Headers(), text: async () => '{"fence":7,"expires_in_ms":15000}' }
  }
  const lock = await createBackend({ servers: 'http://balancer.test', fetch }).room('r').acquire('k')
  await vi.advanceTimersByTimeAsync(20_900)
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
  expect(state.open).toBeLessThan(10)
})

test('locks that are renewed together outlast responses that take half of their TTL', async () => {
  fakeTime()
  const { options } = fakeNode()
  let delay = 0
  const fetch = async (url: string, init: RequestInit) => {
    await sleep(delay)
    init.signal?.throwIfAborted()
    return options.fetch(url, init)
  }
  const room = createBackend({ ...options, fetch }).room('r')
  const locks = await settled(Promise.all([room.acquire('a'), room.acquire('b')]))
  delay = 7_500
  await vi.advanceTimersByTimeAsync(120_000)
  expect(locks.map(lock => lock.signal.aborted)).toEqual([false, false])
})
