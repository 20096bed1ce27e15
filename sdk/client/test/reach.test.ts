// What the client does while it has no connection. Time is virtual, and the network is a pair of functions.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type BaseOptions, joinRoom, openRoom, type Room, type WebSocketLike } from '../src/index.js'

let sockets: Socket[]
let opens: boolean
let room: Room | undefined

class Socket implements WebSocketLike {
  onopen: WebSocketLike['onopen'] = null
  onmessage: WebSocketLike['onmessage'] = null
  onclose: WebSocketLike['onclose'] = null
  onerror: WebSocketLike['onerror'] = null
  readonly sent: Record<string, any>[] = []
  constructor(readonly url: string) {
    sockets.push(this)
    queueMicrotask(() => (opens ? this.onopen?.({}) : this.onclose?.({ code: 1006 })))
  }
  send(text: string) {
    const frame = JSON.parse(text)
    this.sent.push(frame)
    const ok = { session: 's1' }
    queueMicrotask(() => this.onmessage?.({ data: JSON.stringify({ id: frame.id, ok }) }))
  }
  close() {}
}

const refused = () => Promise.reject(new TypeError('Failed to fetch'))
const status = (status: number) => async () => ({ status, statusText: '', json: refused })
const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1000)
function open(options?: BaseOptions) {
  room = openRoom('r', { servers: 'http://n1', WebSocket: Socket, ...options })
  return room
}

beforeEach(() => {
  vi.useFakeTimers()
  vi.stubGlobal('fetch', refused)
  sockets = []
  opens = false
})
afterEach(async () => {
  await room?.leave()
  vi.useRealTimers()
  vi.unstubAllGlobals()
})

test('a socket that fails with error alone is replaced at once', async () => {
  class WithoutClose extends Socket {
    constructor(url: string) {
      super(url)
      if (!opens) Object.defineProperty(this, 'onclose', { get: () => this.onerror, set: () => undefined })
    }
  }
  const room = open({ WebSocket: WithoutClose })
  await pass(0.01)
  opens = true
  await pass(1)
  expect(room.status).toBe('connected')
})

test.each([
  ['nothing answers', refused],
  ['a proxy answers 502', status(502)],
])('while %s, few sockets fail, since Firefox would delay the next one', async (_, down) => {
  vi.stubGlobal('fetch', down)
  const room = open()
  await pass(120)
  expect(sockets.length).toBeLessThan(9)
  opens = true
  vi.stubGlobal('fetch', status(400))
  await pass(8)
  expect([room.status, room.error]).toEqual(['connected', undefined])
})

test('a network that lets only sockets pass is used', async () => {
  const room = open()
  await pass(30)
  opens = true
  await pass(130)
  expect(sockets.some(s => s.sent.length)).toBe(true)
  expect(room.status).not.toBe('connecting')
})

test('the app is told once why it is still connecting', async () => {
  const told: string[] = []
  open({ servers: 'http://ada:secret@n1' }).onStatus((status, { error }) => told.push(`${status}: ${error?.message}`))
  await pass(60)
  expect(told).toEqual(['connecting: the servers could not be reached: http://n1'])
})

test('a token function that hangs is named', async () => {
  const room = open({ token: () => new Promise(() => {}) })
  await pass(11)
  expect(room.error?.message).toContain('token function')
})

test('a public page is told of the permission for private addresses', async () => {
  vi.stubGlobal('location', new URL('https://app.example'))
  const room = open()
  await pass(10)
  expect(room.error?.message).toContain('permission for local network access')
})

test('after a time in which no timer ran, the connection is checked', async () => {
  opens = true
  open()
  await pass(5)
  vi.setSystemTime(Date.now() + 10_000)
  await pass(1)
  expect(sockets[0]!.sent.map(f => f.do)).toEqual(['hello', 'ping'])
})

test('a wake during an attempt makes no second connection', async () => {
  opens = true
  const room = open({ token: () => new Promise(done => setTimeout(done, 1000, 't')) })
  await pass(2)
  sockets[0]!.onclose?.({ code: 1006 })
  await pass(0.5)
  room.wake()
  await pass(5)
  expect([room.status, sockets.length]).toEqual(['connected', 2])
})

test.each([['http://n1, http://n2/\r\n'], ['http://n1,http://n2,'], [[' http://n1//', 'http://n2\n', '']]])(
  'spaces and line ends in the servers %j do not matter',
  async servers => {
    open({ servers })
    await pass(1)
    expect(new Set(sockets.map(s => s.url))).toEqual(new Set(['n1', 'n2'].map(n => `ws://${n}/v1/rooms/r/socket`)))
  },
)

test.each([['a\n'], [async () => ' a\r\n']])('the line end of a token does not matter', async token => {
  opens = true
  await open({ token }).auth('b\n')
  expect(sockets[0]!.sent.map(f => f.token)).toEqual(['a', 'b'])
})

test.each<[string, object, string]>([
  ['party 🎉'.slice(0, -1), {}, 'emoji'],
  ['..', {}, 'name of a room'],
  ['a\u0085', {}, 'control'],
  ['🎉'.repeat(65), {}, '256 bytes'],
  ['🎉'.repeat(64), { token: () => 1n }, 'token'],
  ['r', { servers: 'http://n1, n2' }, 'http://'],
])('joinRoom refuses mistake %#, and nothing throws later', async (name, options, cause) => {
  await expect(joinRoom(name, { servers: 'http://n1', WebSocket: Socket, ...options })).rejects.toMatchObject({
    code: 'bad_request',
    message: expect.stringContaining(cause),
  })
})

test.each(['<html>', 'null', '{"events":1}'])('the frame %s ends the connection, not the program', async data => {
  opens = true
  const room = open()
  await pass(1)
  sockets[0]!.onmessage?.({ data })
  expect(room.error?.message).toContain('not a frame')
})

test('a socket that throws is replaced', async () => {
  opens = true
  const room = open()
  await pass(1)
  sockets[0]!.send = () => {
    throw new Error('closing')
  }
  room.setPresence(1)
  await pass(1)
  expect(sockets[1]!.sent.map(f => f.do)).toEqual(['hello', 'send'])
})

test('mistakes in writes that nobody waits for go to onError', async () => {
  const room = open()
  const errors: string[] = []
  room.onError(e => errors.push(e.code ?? e.name))
  void room.change('a', a => a.b.c, { deadline: 1 }) // until then, the servers might show that `a` exists
  void room.set('a', 1, { ttl: 5n as any })
  void room.send('t', 1, { to: { refs: [5n as any] } })
  await pass(1)
  expect(errors.sort()).toEqual(['TypeError', 'bad_request', 'bad_request'])
})

test.each([
  ['https://n1', true, true],
  ['https://n1', false, false],
  ['http://n1', true, false],
])("timeouts at %s, with Node's own WebSocket: %s, name the package ws: %s", async (servers, isOwn, namesWs) => {
  if (isOwn) vi.stubGlobal('WebSocket', Socket)
  const calls = [joinRoom('r', { servers, WebSocket: Socket }), open({ servers }).set('k', 1)]
  const errors = Promise.all(calls.map(call => call.catch(String)))
  await pass(60)
  expect((await errors).map(error => `${error}`.includes('package ws'))).toEqual([namesWs, namesWs])
})
