import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { Transport } from '../src/transport.js'

beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date', 'performance'] })
  vi.spyOn(Math, 'random').mockReturnValue(0)
})
afterEach(() => {
  vi.useRealTimers()
  vi.restoreAllMocks()
})

/** Writes through the nodes a and b, which respond to each URL after the given time, and to others at once. */
async function write(delays: Record<string, number>, wait = 0) {
  const asked: string[] = []
  const keys = new Set<string | null>()
  const fetch = (url: string, init: RequestInit) =>
    new Promise<Response>((resolve, reject) => {
      const name = url.replace('http://', '')
      asked.push(name)
      if (init.method === 'PUT') keys.add(new Headers(init.headers).get('Idempotency-Key'))
      setTimeout(() => resolve({ ok: true, status: 200, text: async () => '{}' } as Response), delays[name] ?? 0)
      init.signal?.addEventListener('abort', reject)
    })
  const transport = new Transport({ servers: 'http://a,http://b', token: () => undefined, timeout: 15_000, fetch })
  const began = Date.now()
  const took = transport.request('r', '/r', { method: 'PUT', wait }).then(() => Date.now() - began)
  await vi.runAllTimersAsync()
  return { asked, keys, took: await took }
}

test('a write leaves a silent node within a second, under the same key', async () => {
  const { asked, keys, took } = await write({ 'a/r': 60_000, 'a/livez': 60_000 })
  expect(asked).toEqual(['a/r', 'a/livez', 'b/livez', 'b/r'])
  expect(keys.size).toBe(1)
  expect(took).toBeLessThan(1_000)
})

test.each<[string, Record<string, number>, number, string[]]>([
  ['a quick write', {}, 0, []],
  ['a slow write', { 'a/r': 3_000 }, 0, ['a/livez']],
  ['a write on a slow link', { 'a/r': 3_000, 'a/livez': 900, 'b/livez': 900 }, 0, ['a/livez', 'b/livez']],
  ['a wait for a lock', { 'a/r': 3_000, 'a/livez': 60_000 }, 5_000, []],
])('%s stays on its node', async (_, delays, wait, probes) => {
  expect((await write(delays, wait)).asked).toEqual(['a/r', ...probes])
})
