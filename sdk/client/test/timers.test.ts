// What the client does when its timers are late or stand still, or the app's token function fails. Time is virtual.
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { type BaseOptions, openRoom, type Room, type WebSocketLike } from '../src/index.js'

type Frame = Record<string, any>

let socket: Socket
let hellos: Frame[]
/** The responses to the next hellos. After them, everybody is welcome. */
let refusals: Frame[]
let room: Room
/** The addresses that were tried, and the test of whether one's socket never opens. */
let tried: string[]
let hangs: (url: string) => boolean

/** A server that grants every lock, and has the default grace of 15 s. */
class Socket implements WebSocketLike {
  onopen: WebSocketLike['onopen'] = null
  onmessage: WebSocketLike['onmessage'] = null
  onclose: WebSocketLike['onclose'] = null
  onerror: WebSocketLike['onerror'] = null
  silent = false
  constructor(url: string) {
    tried.push(url)
    if (hangs(url)) return
    socket = this
    queueMicrotask(() => this.onopen?.({}))
  }
  say(frame: Frame) {
    queueMicrotask(() => this.silent || this.onmessage?.({ data: JSON.stringify(frame) }))
  }
  send(text: string) {
    const frame = JSON.parse(text)
    const { id } = frame
    if (frame.do !== 'hello') return this.say({ id, ok: { fence: 1, valid: true } })
    hellos.push(frame)
    if (refusals.length) return this.say({ id, error: refusals.shift() })
    if (frame.token !== 'good') {
      const details = { reason: frame.token ? 'malformed' : 'missing' }
      return this.say({ id, error: { code: 'unauthenticated', retry: 'never', details } })
    }
    const now = new Date().toISOString()
    this.say({ id, ok: { session: 's1', peer: 'p1', resume_key: 'k', ping_ms: 20_000, grace_ms: 15_000, now } })
    this.say({ snapshot: { session: 's1', stores: {}, peers: [], locks: [] }, rev: 1, more: false })
  }
  close() {}
}

const pass = (seconds: number) => vi.advanceTimersByTimeAsync(seconds * 1000)
const open = (options?: BaseOptions) =>
  (room = openRoom('r', { servers: 'http://n1', WebSocket: Socket, token: 'good', ...options }))

async function holdLock(): Promise<AbortSignal> {
  await open().ready
  return new Promise(granted => void room.lock('stage', ({ signal }) => new Promise(() => granted(signal))))
}

beforeEach(() => {
  vi.useFakeTimers()
  hellos = []
  tried = []
  hangs = () => false
  refusals = []
})
afterEach(async () => {
  const left = room.leave()
  await pass(120)
  await left
  vi.unstubAllGlobals()
  vi.restoreAllMocks()
  vi.useRealTimers()
})

test('a healthy connection keeps a lock, and a silent one loses it within the grace', async () => {
  const signal = await holdLock()
  await pass(300)
  expect(signal.aborted).toBe(false)
  socket.silent = true
  refusals = Array(50).fill({ code: 'unavailable', retry: 'safe' })
  await pass(14)
  expect(signal.aborted).toBe(true)
})

test.each([
  { seconds: 1, reads: true, states: ['acquired'], confirms: false },
  { seconds: 1, reads: true, states: [], confirms: true },
  { seconds: 12, reads: true, states: ['acquired'], confirms: false },
  { seconds: 5, reads: false, states: ['acquired'], confirms: true },
])('a grant is confirmed only if it may be old or over: %j', async ({ seconds, reads, states, confirms }) => {
  await open().ready
  let acquire = 0
  let hasConfirmed = false
  const respond = socket.send.bind(socket)
  socket.send = text => {
    const { id, do: verb, fence } = JSON.parse(text)
    hasConfirmed ||= verb === 'validate' && fence === 7
    if (verb === 'acquire') socket.say({ id: (acquire = id), waiting: { position: 1 } })
    else if (fence === 1 && !reads) socket.say({ id, error: { code: 'unavailable', retry: 'safe' } })
    else respond(text)
  }
  const held = room.lock('stage', () => hasConfirmed)
  await pass(seconds)
  const event = { type: 'lock', rev: 7, store: 'default', key: 'stage', owner: 'p1', fence: 7 }
  socket.say({ rev: 7, events: states.map(state => ({ ...event, state })) })
  socket.say({ id: acquire, ok: { fence: 7 } })
  expect(await held).toBe(confirms)
})

test('a grant whose end arrives together with its confirmation is asked for again', async () => {
  await open().ready
  const fences = [7, 9]
  const respond = socket.send.bind(socket)
  socket.send = text => {
    const { id, do: verb, fence } = JSON.parse(text)
    if (verb === 'acquire') socket.say({ id, ok: { fence: fences.shift() } })
    else respond(text)
    const broken = { type: 'lock', rev: 8, store: 'default', key: 'stage', owner: 'p1', fence, state: 'broken' }
    if (verb === 'validate' && fence === 7) socket.say({ rev: 8, events: [broken] })
  }
  expect(await room.lock('stage', lock => lock.fence)).toBe(9)
})

const servers = 'http://n1,http://n2,http://n3'

test('a join that begins with a silent node takes a second longer', async () => {
  hangs = url => url === tried[0]
  open({ servers })
  await pass(1.01)
  expect([room.status, tried.length, hellos.length]).toEqual(['connected', 2, 1])
})

test('a write on a silent node is sent to the next after 0.8 s, and after twice that if it happens again', async () => {
  await open({ servers }).ready
  for (const seconds of [0.8, 1.6]) {
    socket.silent = true
    const written = vi.fn()
    void room.set('k', 1).then(written)
    await pass(seconds - 0.01)
    expect(written).not.toHaveBeenCalled()
    await pass(0.04) // the bytes of the write count too
    expect(written).toHaveBeenCalled()
  }
  expect(tried.map((url, i) => url === tried[i - 1])).toEqual([false, false, false]) // each is a random other one
})

test('a client that only listens leaves a silent node after 22 s', async () => {
  await open({ servers }).ready
  socket.silent = true
  await pass(21)
  expect(hellos.length).toBe(1)
  await pass(1)
  expect(hellos.length).toBe(2)
})

test('a write that finds the servers unavailable does not fail with conflict', async () => {
  const { send } = Socket.prototype
  vi.spyOn(Socket.prototype, 'send').mockImplementation(function (this: Socket, text) {
    const frame = JSON.parse(text)
    if (frame.do === 'txn') this.say({ id: frame.id, error: { code: 'unavailable', retry: 'safe' } })
    else send.call(this, text)
  })
  await open({ servers }).ready
  const failed = room.set('k', 1).catch(e => [e.code, e.retry])
  await pass(11)
  expect(await failed).toEqual(['unavailable', 'safe'])
  expect(new Set(tried).size).toBeGreaterThan(1)
})

test('a hidden tab whose timers run once a minute keeps its lock', async () => {
  const { setTimeout, setInterval } = globalThis
  const start = Date.now()
  const throttled = (ms = 0) => ms + 60_000 - ((Date.now() - start + ms) % 60_000)
  vi.stubGlobal('setTimeout', (f: () => void, ms: number) => setTimeout(f, throttled(ms)))
  vi.stubGlobal('setInterval', (f: () => void) => setInterval(f, 60_000))
  const signal = await holdLock()
  for (let i = 0; i < 30; i++) {
    await pass(19)
    socket.say({ rev: 1 }) // the bookmark of an idle room
  }
  expect([signal.aborted, hellos.length]).toEqual([false, 1])
})

test('a page that was frozen for longer than the grace is told when it wakes', async () => {
  const signal = await holdLock()
  vi.setSystemTime(Date.now() + 60_000)
  socket.say({ rev: 1 }) // an old frame that has waited is no sign of life
  await pass(0)
  expect(signal.aborted).toBe(true)
})

test('the status follows the browser when it goes offline', async () => {
  const page = new EventTarget()
  vi.stubGlobal('document', new EventTarget())
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page))
  await open().ready
  page.dispatchEvent(new Event('offline'))
  expect(room.status).toBe('reconnecting')
})

test('a hello that is refused for the moment keeps its id, so that it joins once', async () => {
  refusals = [{ code: 'unknown_outcome', retry: 'unknown' }, { code: 'unavailable', retry: 'safe' }]
  open()
  await pass(10)
  expect(hellos.map(h => h.id)).toEqual([1, 1, 1])
})

test.each<[string, () => unknown]>([
  ['an error page', () => '<html>502 Bad Gateway</html>'],
  ['an error page that no hello can hold', () => 'x'.repeat(50_000)],
  ['an empty body', () => ''],
  ['an error in JSON', () => ({ error: 'Bad Gateway' })],
  ['a request that hangs', () => new Promise(() => {})],
])('after %s, the token function is called again', async (_, bad) => {
  let calls = 0
  open({ token: async () => (++calls > 3 ? 'good' : (bad() as string)) })
  const reasons: unknown[] = []
  room.onStatus((_, { error }) => reasons.push(error?.message))
  await pass(60)
  expect(room.status).toBe('connected')
  expect(reasons[0]).toContain('token function')
  expect(Math.max(...hellos.map(h => JSON.stringify(h).length))).toBeLessThan(32 << 10)
})

test('a token function that always takes longer than an attempt still works', async () => {
  open({ token: () => new Promise(done => setTimeout(done, 14_000, 'good')) })
  await pass(20)
  expect(room.status).toBe('connected')
})

test('wake ends the pause between the first attempts, and interrupts none', async () => {
  vi.spyOn(Math, 'random').mockReturnValue(0.5) // the first pause is random, and may be shorter than a millisecond
  const token = vi.fn(async () => '')
  open({ token }).wake()
  await pass(0)
  expect(token).toHaveBeenCalledTimes(1)
  token.mockResolvedValue('good')
  room.wake()
  await pass(0)
  expect(room.status).toBe('connected')
})
