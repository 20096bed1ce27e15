import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { type BackendOptions, ConclaveError, createBackend } from '../src/index.js'

afterEach(() => {
  vi.unstubAllGlobals()
  vi.useRealTimers()
})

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

/** Returns a backend whose requests all succeed, and the values that one header has had in them. */
function recording(header: string, options: Partial<BackendOptions>) {
  const values: string[] = []
  const fetch = async (url: string, init: RequestInit) => {
    if (url.endsWith('/batch')) return new Response('', { status: 404 })
    values.push(new Headers(init.headers).get(header)!)
    await new Promise(done => setTimeout(done, values.length % 3))
    return Response.json({ applied: true, rev: 1, results: [{ version: 1 }] })
  }
  return { values, backend: createBackend({ servers: 'http://127.0.0.1:1', fetch, ...options }) }
}

test('a backend uses only as many sequences as it has concurrent writes, whichever rooms they write', async () => {
  const { values, backend } = recording('Idempotency-Key', { token: 'token' })
  const write = async (_: unknown, writer: number) => {
    for (let i = 0; i < 10; i++) await backend.room(`room ${writer} ${i}`).set(`k${writer}`, i)
  }
  await Promise.all(Array.from({ length: 16 }, write))
  expect(new Set(values).size).toBe(160)
  expect(new Set(values.map(key => key.split('~')[1])).size).toBe(16)
})

test("a backend reuses its own token only within its second", async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: 1_800_000_000_000 })
  const sign = vi.spyOn(crypto.subtle, 'sign')
  onTestFinished(() => sign.mockRestore())
  const { values, backend } = recording('Authorization', { key: { id: 'app', secret: 's'.repeat(32) } })
  for (const [pause, room] of [[0, 'a'], [999, 'b'], [1, 'a']] as const) {
    vi.setSystemTime(Date.now() + pause)
    await Promise.all([1, 2].map(value => backend.room(room).set('k', value)))
  }
  const claims = values.map(value => JSON.parse(Buffer.from(value.split('.')[1]!, 'base64url').toString()))
  expect(claims.map(({ room, iat }) => `${room} ${iat % 10}`)).toEqual(['* 0', '* 0', '* 0', '* 0', '* 1', '* 1'])
  expect(sign).toHaveBeenCalledTimes(2)

  for (const _ of [1, 2]) await backend.signToken({ user: 'ada', room: 'a', role: 'guest' })
  expect(sign).toHaveBeenCalledTimes(4)
})

test("the app's token function is called for each request", async () => {
  let calls = 0
  const { values, backend } = recording('Authorization', { token: () => `t${++calls}` })
  for (const _ of [1, 2]) await backend.room('a').set('k', 1)
  expect(values).toEqual(['Bearer t1', 'Bearer t2'])
})

test('a token function that throws at the first attempt is called again', async () => {
  const token = vi.fn<() => string | Promise<string>>(() => 't')
  token.mockRejectedValueOnce(new Error('down')).mockImplementationOnce(() => JSON.parse('<html>'))
  const { values, backend } = recording('Authorization', { token })
  await backend.room('a').set('k', 1)
  expect(values).toEqual(['Bearer t'])
})

test.each([
  ['has not returned in time', () => new Promise<string>(() => undefined)],
  ['has failed: Error: down', () => Promise.reject(new Error('down'))],
])('calls time out if the token function %s', async (what, token) => {
  const { values, backend } = recording('Authorization', { token, timeout: 200 })
  const room = backend.room('a')
  const watch = backend.watchRooms('a')[Symbol.asyncIterator]()
  const message = expect.stringContaining(`the token function ${what}`)
  const calls = [room.get('k'), room.set('k', 1), room.acquire('k'), watch.next()]
  const failure = { code: 'unauthenticated', retry: 'safe', message }
  await Promise.all(calls.map(call => expect(call).rejects.toMatchObject(failure)))
  expect(values).toEqual([])
})

test.each([
  new ConclaveError('forbidden', 'over', 'never'),
  Object.assign(new Error('dynamic page'), { digest: 'DYNAMIC_SERVER_USAGE' }),
])('a token function ends its call by throwing %s', async error => {
  const token = vi.fn(() => Promise.reject(error))
  await expect(recording('Authorization', { token }).backend.room('a').get('k')).rejects.toBe(error)
  expect(token).toHaveBeenCalledOnce()
})
