import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { binary } from '../../test/cluster.js'
import { type BackendOptions, createBackend } from '../src/index.js'

describe('the options of a lock', () => {
  let conclave: TestConclave
  beforeAll(async () => {
    conclave = await startConclave({ binary: binary() })
  })
  afterAll(() => conclave.stop())

  function roomFor(name: string, options?: Partial<BackendOptions>) {
    const { servers, key } = conclave
    return createBackend({ servers, key, timeout: 120_000, ...options }).room(name, { lasting: true })
  }

  test('a shared lock has many holders with their data, and excludes a writer', async () => {
    const room = roomFor('shared')
    expect(await room.lockHolders('api')).toEqual([])
    const second = async (outer: number, inner: number) => {
      expect(await room.lockHolders('api')).toEqual([
        { fence: outer, since: expect.any(String), data: { port: 1 } },
        { fence: inner, since: expect.any(String), data: 0 },
      ])
      await expect(room.fenced('api', () => 1, { wait: 0 })).rejects.toMatchObject({ code: 'locked' })
    }
    await room.fenced(
      'api',
      async first => {
        await room.fenced('api', ({ fence }) => second(first.fence, fence), { shared: true, data: 0 })
        await first.store.set('still', 'held')
      },
      { shared: true, data: { port: 1 } },
    )
    expect(await room.lockHolders('api')).toEqual([])
  })

  test('a semaphore admits as many callers as it has permits', async () => {
    const room = roomFor('permits')
    const take = (work: () => unknown) => room.fenced('pool', work, { permits: 2, wait: 0 })
    await take(() => take(() => expect(take(() => 1)).rejects.toMatchObject({ code: 'locked' })))
  })

  test('the delay keeps an expired lock from the next caller', async () => {
    let isCut = false
    const cutOff = roomFor('delay', {
      timeout: 1_000,
      fetch: (url, init) => (isCut ? Promise.reject(new Error('cut')) : fetch(url, init)),
    })
    const room = roomFor('delay')
    const work = async () => {
      isCut = true
      await expect.poll(() => room.lockHolders('leader'), { timeout: 60_000 }).toEqual([])
      await expect(room.fenced('leader', () => 1, { wait: 0 })).rejects.toMatchObject({ code: 'locked' })
    }
    await room.set('opened', true)
    const lost = cutOff.fenced('leader', work, { ttl: 3_000, delay: 60_000 })
    await expect(lost).rejects.toMatchObject({ code: 'not_holder' })
  })

  test('a holder that is cut off rejects after its ttl, without waiting for the release', async () => {
    let reconnect = () => {}
    const connected = new Promise<void>(resolve => (reconnect = resolve))
    onTestFinished(() => reconnect())
    let isCut = false
    const room = roomFor('silent', {
      timeout: 300_000,
      fetch: (url, init) => (isCut ? connected.then(() => fetch(url, init)) : fetch(url, init)),
    })
    const work = ({ signal }: { signal: AbortSignal }) => {
      isCut = true
      return new Promise(resolve => signal.addEventListener('abort', resolve))
    }
    await expect(room.fenced('n', work, { ttl: 3_000 })).rejects.toThrow('could not be renewed in time')
  })

  test('acquire returns a fenced handle, which renews itself until it is released', async () => {
    let renewals = 0
    const room = roomFor('acquire', {
      fetch: (url, init) => {
        if (init.method === 'PUT') renewals++
        return fetch(url, init)
      },
    })
    const lock = await room.acquire('job', { ttl: 4_000 })
    await expect.poll(() => renewals, { timeout: 60_000 }).toBeGreaterThan(0)
    await lock.store.set('other', lock.fence)
    await expect(room.acquire('job', { wait: 0 })).rejects.toMatchObject({ code: 'locked' })
    await Promise.all([lock.release(), lock.release()])
    await expect(lock.store.set('other', 0)).rejects.toMatchObject({ code: 'stale_fence' })
    {
      await using next = await room.acquire('job', { wait: 0 })
      expect(next.fence).toBeGreaterThan(await room.get('other'))
    }
    expect(await room.lockHolders('job')).toEqual([])
  })

  test('a handle reports the loss of its lock', async () => {
    const room = roomFor('lost')
    const lock = await room.acquire('job')
    await room.breakLock('job')
    await expect(lock.release()).rejects.toMatchObject({ code: 'not_holder' })
    expect(lock.signal.aborted).toBe(true)
    await lock.release()
  })

  test('a signal ends a wait, and frees a grant that was on its way', async () => {
    const room = roomFor('signal')
    const first = await room.acquire('job')
    for (const wait of [Infinity, 0]) {
      const stop = new AbortController()
      const abort = () => stop.abort(new Error('enough'))
      const impatient = roomFor('signal', {
        fetch: (url, init) => {
          if (wait) setTimeout(abort, 100)
          return fetch(url, init).finally(abort)
        },
      })
      await expect(impatient.acquire('job', { wait, ttl: 120_000, signal: stop.signal })).rejects.toThrow('enough')
      await first.release()
      await expect.poll(() => room.lockHolders('job'), { timeout: 60_000 }).toEqual([])
    }
    await expect(room.fenced('job', () => 1, { signal: AbortSignal.abort(new Error('early')) })).rejects.toThrow('early')
  })

  test('options that cannot work are refused', async () => {
    const room = roomFor('refused')
    for (const options of [{ shared: true, permits: 2 }, { permits: 0 }, { delay: -1 }, { data: Number.NaN }]) {
      await expect(room.fenced('k', () => 1, options)).rejects.toMatchObject({ code: 'bad_request' })
    }
    for (const options of [{ wait: -1 }, { wait: Number.NaN }, { wait: '5' as never }]) {
      await expect(room.fenced('k', () => 1, options)).rejects.toMatchObject({ code: 'bad_request' })
    }
  })
})
