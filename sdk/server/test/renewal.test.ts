import { expect, onTestFinished, test, vi } from 'vitest'
import { createBackend } from '../src/index.js'
import { sleep } from '../src/time.js'

test('the late response to a renewal does not shorten the lease', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'performance', 'Date'] })
  onTestFinished(() => void vi.useRealTimers())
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
