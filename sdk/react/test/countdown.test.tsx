// @vitest-environment jsdom
import type { Room } from '@conclave/client'
import { act, cleanup, renderHook } from '@testing-library/react'
import { renderToString } from 'react-dom/server'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { createClockHooks } from '../src/clock-hooks.js'

/** How far the servers' clock is ahead of this device's. */
let ahead: number
let reconnected: () => void
const room = {
  get time() {
    return Date.now() + ahead
  },
  onStatus(listener: () => void) {
    reconnected = listener
    return () => undefined
  },
} as unknown as Room
const { useCountdown } = createClockHooks(() => room)
const pass = (ms: number) => act(() => void vi.advanceTimersByTime(ms))

beforeEach(() => {
  vi.useFakeTimers()
  ahead = 3_600_000
})
afterEach(() => {
  cleanup()
  vi.useRealTimers()
})

test("it counts down on the servers' clock, renders once per step, and stops", () => {
  const endsAt = room.time + 2_500
  const shown: number[] = []
  renderHook(() => shown.push(useCountdown(endsAt)))
  for (const ms of [499, 1, 1_000, 999]) pass(ms)
  expect(shown).toEqual([3_000, 2_000, 1_000])
  pass(1)
  expect(shown).toEqual([3_000, 2_000, 1_000, 0])
  expect(vi.getTimerCount()).toBe(0)
})

test('it follows a new deadline and a corrected clock, and leaves no timer', () => {
  const { result, rerender, unmount } = renderHook((endsAt?: number) => useCountdown(endsAt, 100))
  expect(result.current).toBe(0)
  rerender(room.time + 950)
  expect(result.current).toBe(1_000)
  ahead += 500
  act(reconnected)
  expect(result.current).toBe(500)
  unmount()
  expect(vi.getTimerCount()).toBe(0)
})

test('it is 0 on the server, and refuses a step that would never wait', () => {
  const Left = ({ step }: { step: number }) => useCountdown(room.time + 5_000, step)
  expect(renderToString(<Left step={1_000} />)).toBe('0')
  expect(() => renderToString(<Left step={0} />)).toThrow('step must be at least 1 ms')
})

test("it goes on if the device's clock jumps past the deadline, once the servers have corrected it", () => {
  const endsAt = room.time + 30_000
  const { result } = renderHook(() => useCountdown(endsAt))
  ahead += 120_000 // the client cannot tell this from a sleep, until its ping has a response
  pass(1_000)
  ahead -= 120_000
  pass(4_000)
  expect(result.current).toBe(25_000)
  ahead += 120_000 // a real sleep
  pass(5_000)
  expect([result.current, vi.getTimerCount()]).toEqual([0, 0])
})
