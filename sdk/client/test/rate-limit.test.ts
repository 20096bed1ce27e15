// The queue on a simulated clock, against servers that refuse writes because of a rate limit.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { ConclaveError } from '../src/errors.js'
import { Writer } from '../src/writer.js'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

test('a write that a rate limit holds up until its deadline names that limit', async () => {
  const state = { isReady: true, isLimited: true }
  const send = async () => {
    if (!state.isLimited) return { applied: true }
    throw new ConclaveError('rate_limited', 'total_writes_per_s: at most 5', 'safe', { retry_after_ms: 700 })
  }
  const nothing = () => undefined
  const writer = new Writer(
    { entryAt: nothing, defaultAt: nothing, entriesUnder: () => [] },
    { send, isReady: () => state.isReady, report: nothing, changed: nothing, answered: nothing },
  )
  const write = async () => {
    const outcome = writer.call(tx => tx.key({ store: 'default', key: 'k' }).set(1, {})).catch(e => e)
    await vi.advanceTimersByTimeAsync(20_000)
    return outcome
  }
  const timeout = 'no server has applied the write in time'

  expect(await write()).toMatchObject({ code: 'unavailable', message: `${timeout}: total_writes_per_s: at most 5` })

  state.isReady = false
  expect(await write()).toMatchObject({ code: 'unavailable', message: timeout })
})
