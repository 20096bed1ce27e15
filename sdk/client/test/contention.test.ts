import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import type { Obj } from '../src/json.js'
import { Writer } from '../src/writer.js'

beforeEach(() => void vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] }))
afterEach(() => void vi.useRealTimers())

test.each([
  { last: { applied: false }, want: /^conflict safe .*atomic operation.*lock/ },
  { last: { applied: true }, want: /^applied$/ },
  { last: undefined, want: /^unknown_outcome/ },
])('a deadline during the attempt after a conflict waits for its response: $last', async ({ last, want }) => {
  const responses = [{ applied: false }, last]
  const nothing = () => undefined
  const send = () => {
    const response = responses.shift()
    return new Promise<Obj>(done => response && setTimeout(done, 300, response))
  }
  const writer = new Writer(
    { entryAt: nothing, defaultAt: nothing, entriesUnder: () => [] },
    { send, isReady: () => true, report: nothing, changed: nothing, answered: nothing },
  )
  const outcome = writer
    .call(tx => tx.key({ store: 'default', key: 'n' }).assign(1, true), { deadline: 450 })
    .then(
      () => 'applied',
      e => `${e.code} ${e.retry} ${e.message}`,
    )
  await vi.advanceTimersByTimeAsync(2_500)
  expect(await outcome).toMatch(want)
})
