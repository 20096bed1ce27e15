import { exactNumber } from '@conclave/client'
import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { binary } from '../../test/cluster.js'
import { createBackend } from '../src/index.js'
import { nodeFetch } from '../src/node.js'
import { type Fault, startProxy } from './lossy-proxy.js'

let conclave: TestConclave
let rooms = 0
beforeAll(async () => {
  conclave = await startConclave({ binary: binary() })
})
afterAll(() => conclave.stop())

const times = <T>(length: number, call: (i: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, i) => call(i)))
const codeOf = (call: Promise<unknown>) => call.then(() => 'ok').catch(error => error.code)

describe.each([
  ['fetch', undefined],
  ['nodeFetch', nodeFetch],
])('with %s', (_, fetch) => {
  /** Returns a backend behind a proxy, which counts the requests and has these faults. */
  async function proxied(faultFor: (isBatch: boolean) => Fault | Promise<Fault> = () => undefined) {
    const seen = { batches: 0, singles: 0 }
    const proxy = await startProxy(conclave.servers[0]!, (_, path) => {
      seen[path === '/v1/batch' ? 'batches' : 'singles']++
      return faultFor(path === '/v1/batch')
    })
    onTestFinished(proxy.close)
    const token = conclave.tokenFor('backend', 'server')
    const backend = createBackend({ servers: proxy.url, token, fetch, timeout: 120_000 })
    const newRoom = () => backend.room(`bätch ${++rooms}/a+b?`, { lasting: true })
    return { seen, backend, newRoom, room: newRoom() }
  }

  test('calls to many rooms share requests, and a lone call goes alone', async () => {
    const { seen, newRoom } = await proxied()
    const all = Array.from({ length: 64 }, newRoom)
    for (const room of all) await room.set('first', 1)
    expect(seen).toEqual({ batches: 0, singles: 64 })
    await times(256, i => all[i % 64]!.set(`k/é ${i}`, { i }))
    expect(await times(256, i => all[i % 64]!.get(`k/é ${i}`))).toEqual(await times(256, async i => ({ i })))
    await times(256, i => all[i % 64]!.fenced(`lock ${i}`, ({ store }) => store.add('n', 1), { ttl: 120_000 }))
    expect(await times(64, i => all[i]!.get('n'))).toEqual(Array(64).fill(4))
    expect(seen.batches + seen.singles - 64).toBeLessThan((5 * 256) / 8)
  })

  test('each call of a batch has its own outcome', async () => {
    const { seen, backend, room } = await proxied()
    await room.set('text', 'a')
    await times(2, () => room.add('sum', Number.MAX_SAFE_INTEGER))
    await room.add('sum', 1)
    const writes = [
      room.set('first', 1),
      room.set('text', 'b', { absent: true }),
      room.add('text', 1),
      room.set('bad', Number.NaN),
      room.set('k'.repeat(300), 1),
      backend.room('closed').set('k', 1),
      backend.room(room.name, { session: 's1' }).set('k', 1),
      room.set('last', 1),
    ]
    const codes = ['ok', 'conflict', 'wrong_type', 'bad_request', 'bad_request', 'no_session', 'session_ended', 'ok']
    expect(await Promise.all(writes.map(codeOf))).toEqual(codes)
    const [, absent, last, sum] = await Promise.all(['first', 'absent', 'last', 'sum'].map(key => room.entry(key)))
    expect([absent, last?.value, exactNumber(sum!, 'value')]).toEqual([undefined, 1, '18014398509481983'])
    expect(seen.batches).toBe(2)
  })

  test('a transaction whose read was in a batch writes nothing into the next session', async () => {
    const { seen, room } = await proxied()
    await room.open()
    const waiting: (() => void)[] = []
    const write = () =>
      room.transact(async tx => {
        await tx.get('k')
        await new Promise<void>(proceed => waiting.push(proceed))
        tx.set('k', 1)
      })
    const outcomes = times(4, () => codeOf(write()))
    await expect.poll(() => waiting.length, { timeout: 60_000 }).toBe(4)
    expect(seen.batches).toBe(1)
    await room.end()
    await room.open()
    for (const proceed of waiting) proceed()
    expect(await outcomes).toEqual(Array(4).fill('session_ended'))
  })

  test('large values go alone, in both directions', async () => {
    const { seen, room } = await proxied()
    const value = 'é'.repeat(20_000)
    await times(8, i => room.set(`k${i}`, value))
    expect(seen).toEqual({ batches: 0, singles: 8 })
    expect(await times(8, i => room.get(`k${i}`))).toEqual(Array(8).fill(value))
    expect(seen).toEqual({ batches: 1, singles: 16 })
  })

  test('every call is applied once while responses are lost', async () => {
    const faults: Fault[] = [undefined, 'lose', undefined, 'bad gateway']
    const { seen, room } = await proxied(isBatch => faults[isBatch ? seen.batches % 4 : seen.singles % 16])
    const direct = createBackend({ servers: conclave.servers, key: conclave.key }).room(room.name)
    const sums: number[] = []
    await times(64, async caller => {
      while (seen.batches < 24) {
        const add = (store: Pick<typeof room, 'add'>) => store.add('n', 1)
        sums.push(await (caller % 4 ? add(room) : room.fenced(`k${caller}`, lock => add(lock.store), { ttl: 120_000 })))
      }
    })
    expect(sums.toSorted((a, b) => a - b)).toEqual(sums.map((_, i) => i + 1))
    expect(await direct.get('n')).toBe(sums.length)
    expect((await direct.info())?.counts.locks).toBe(0)
  })

  test.each<Fault>([403, 404, 405, 413, 301, 200, 502, 'refuse'])(
    'calls go singly behind a proxy that meets batches with %s',
    async fault => {
      const { seen, room } = await proxied(isBatch => (isBatch ? fault : undefined))
      for (let round = 0; round < 20; round++) await times(8, () => room.add('n', 1))
      expect(await room.get('n')).toBe(160)
      expect(seen.batches).toBeGreaterThan(0)
      expect(seen.batches).toBeLessThan(10)
    },
  )

  test('calls are applied once while only some nodes behind a proxy have the route', async () => {
    const { seen, room } = await proxied(isBatch => (isBatch && seen.batches % 2 ? 404 : undefined))
    let added = 0
    while (seen.batches < 6) await times(8, () => room.add('n', 1).then(() => added++))
    expect(await room.get('n')).toBe(added)
  })

  test('a read passes an import', async () => {
    const { room } = await proxied()
    await room.set('flag', true)
    let written = 0
    const writes = times(4_000, i => room.set(`key-${i}`, i).then(() => written++))
    expect(await times(3, () => room.get('flag'))).toEqual([true, true, true])
    expect(written).toBeLessThan(2_000)
    await writes
  })

  test('a grant that arrives after its call was cancelled is released, and the others stay', async () => {
    const stop = new AbortController()
    const { room } = await proxied(async isBatch => {
      if (!isBatch || stop.signal.aborted) return undefined
      stop.abort(new Error('enough'))
      await outcomes[1]
      return undefined
    })
    const acquire = (key: string, signal?: AbortSignal) => room.acquire(key, { ttl: 600_000, signal })
    const outcomes: Promise<any>[] = [acquire('a'), acquire('b', stop.signal).catch(error => error), acquire('c')]
    const [a, b, c] = await Promise.all(outcomes)
    expect(b.message).toBe('enough')
    await expect.poll(() => room.lockHolders('b'), { timeout: 60_000 }).toEqual([])
    await Promise.all([a.release(), c.release()])
  })
})
