import { ConclaveError } from '@conclave/client'
import { afterEach, expect, test, vi } from 'vitest'
import { createBackend } from '../src/index.js'
import { interpret, verdict } from '../src/outcome.js'

afterEach(() => vi.useRealTimers())

const node = (code: string, retry = 'never') => ({ status: 400, text: JSON.stringify({ code, retry, detail: code }) })
const page = (status: number) => ({ status, text: '{"status":"ok"}' })

test.each([
  [node('conflict'), false],
  [node('locked'), false],
  [node('stale_fence'), false],
  [node('wrong_type'), false],
  [node('no_session'), false],
  [node('unavailable', 'safe'), true],
  [node('rate_limited', 'safe'), true],
  [node('bad_request'), true],
  [node('unauthenticated'), true],
  [node('forbidden'), true],
  [node('session_ended'), true],
  [node('limit_exceeded'), true],
  [page(200), true],
  [page(301), true],
  [page(404), true],
  [page(429), true],
  [page(502), true],
])('after an unsure attempt, %j leaves the outcome unknown: %s', ({ status, text }, unknown) => {
  const last = interpret('http://a', { status } as Response, text, 'rev') as ConclaveError
  expect(last).toBeInstanceOf(ConclaveError)
  expect(verdict(last, true).retry === 'unknown').toBe(unknown)
  expect(verdict(last, false).retry).not.toBe('unknown')
})

test.each([
  [page(502), 'unknown_outcome'],
  [node('unavailable', 'safe'), 'unavailable'],
])('a write that got %j is not repeated after the machine has slept', async ({ status, text }, code) => {
  vi.useFakeTimers({ toFake: ['Date'] })
  const fetch = vi.fn(async (url: string) => new Response(text, { status: url.endsWith('/seals') ? 404 : status }))
  const token = () => {
    if (fetch.mock.calls.length) vi.setSystemTime(Date.now() + 600_000)
    return 'token'
  }
  const room = createBackend({ servers: 'http://a', token, fetch }).room('r')
  await expect(room.add('n', 1)).rejects.toMatchObject({ code })
  expect(fetch.mock.calls.filter(([url]) => url.endsWith('/txn'))).toHaveLength(1)
})
