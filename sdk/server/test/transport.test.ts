import { afterEach, expect, test, vi } from 'vitest'
import { createBackend } from '../src/index.js'

afterEach(() => vi.unstubAllGlobals())

/** Returns a room whose `fetch` throws these errors in turn, and then responds. */
function roomWith(...errors: Error[]) {
  const fetch = vi.fn(async () => {
    if (errors.length) throw errors.shift()
    return Response.json({ applied: true, rev: 1, results: [{ version: 1 }] })
  })
  return { fetch, room: createBackend({ servers: 'http://127.0.0.1:1', token: 'token', fetch }).room('r') }
}

const dynamicPage = () => Object.assign(new Error('Dynamic server usage'), { digest: 'DYNAMIC_SERVER_USAGE' })

test('an error with a digest reaches the framework at once', async () => {
  const error = dynamicPage()
  const { room, fetch } = roomWith(error)
  await expect(room.get('k')).rejects.toBe(error)
  expect(fetch).toHaveBeenCalledOnce()
})

test('a request that the runtime cannot build is not an unknown outcome', async () => {
  const error = new Error("The 'cache' field on 'RequestInitializerDict' is not implemented.")
  vi.stubGlobal('Request', function Request() {
    throw error
  })
  const { room, fetch } = roomWith(error)
  await expect(room.set('k', 1)).rejects.toBe(error)
  expect(fetch).toHaveBeenCalledOnce()
})

test('other errors are retried, and leave the outcome unknown if the retry cannot be sent', async () => {
  const { room, fetch } = roomWith(new TypeError('fetch failed'))
  await room.set('k', 1)
  expect(fetch).toHaveBeenCalledTimes(2)
  const broken = roomWith(new TypeError('fetch failed'), dynamicPage())
  await expect(broken.room.set('k', 1)).rejects.toMatchObject({ code: 'unknown_outcome' })
})
