// What the client does with tokens and with refusals. The server's side is a function that answers each hello.
import { afterEach, expect, test, vi } from 'vitest'
import { joinRoom, type Room, type Token, type WebSocketLike } from '../src/index.js'

type Frame = Record<string, any>

const refuse = (code: string, reason?: string): Frame => ({
  error: { code, message: `refused: ${reason}`, retry: 'never', details: reason && { reason } },
})
const welcome = (peer: string, resumed = false): Frame => ({
  ok: { session: 's1', peer, resume_key: 'k', rev: 1, ping_ms: 20_000, peer_resumed: resumed },
})

let room: Room | undefined
afterEach(async () => {
  await room?.leave()
  room = undefined
})

/** Joins a room whose servers answer each hello with the next of the answers. */
async function join(token: Token | undefined, answers: Frame[]) {
  const hellos: Frame[] = []
  const sockets: Scripted[] = []
  class Scripted implements WebSocketLike {
    onopen: ((e: any) => void) | null = null
    onmessage: ((e: any) => void) | null = null
    onclose: ((e: any) => void) | null = null
    onerror: ((e: any) => void) | null = null
    constructor() {
      sockets.push(this)
      queueMicrotask(() => this.onopen?.({}))
    }
    say(frame: Frame) {
      queueMicrotask(() => this.onmessage?.({ data: JSON.stringify(frame) }))
    }
    send(text: string) {
      const frame = JSON.parse(text)
      const { id, do: verb } = frame
      if (verb === 'leave') this.say({ id, ok: {} })
      if (verb === 'auth') {
        this.say({ id, ...(frame.token === 'fresh' ? { ok: { role: 'host' } } : refuse('unauthenticated', 'expired')) })
      }
      if (verb !== 'hello') return
      hellos.push(frame)
      const answer = answers[hellos.length - 1] ?? refuse('internal', 'one hello too many')
      this.say({ id, ...answer })
      if (answer.ok) this.say({ snapshot: { session: 's1', stores: {}, peers: [], locks: [] }, for: id, rev: 1, more: false })
    }
    close() {}
  }
  const joining = joinRoom('party', { servers: 'http://scripted', WebSocket: Scripted, token })
  const error = await joining.then(
    r => void (room = r),
    e => e,
  )
  return { hellos, error, lose: (code = 1006) => sockets.at(-1)!.onclose?.({ code }) }
}

/** A function that returns one token after another, and the last one again and again. */
const tokens = (...all: string[]) => {
  let asked = 0
  return vi.fn(async () => all[Math.min(asked++, all.length - 1)]!)
}

test('a function is called again for a fresh token', async () => {
  const token = tokens('old', 'new')
  const { hellos, error } = await join(token, [refuse('unauthenticated', 'expired'), welcome('p1')])
  expect(error).toBeUndefined()
  expect(hellos.map(h => h.token)).toEqual(['old', 'new'])
})

test.each([
  ['a string', 'old', 1, 0],
  ['the second token of a function', tokens('old', 'new'), 2, 2],
])('%s ends the attempt if the servers refuse it', async (_, token, count, asked) => {
  const { hellos, error } = await join(token, Array(2).fill(refuse('unauthenticated', 'expired')))
  expect(error).toMatchObject({ code: 'unauthenticated', details: { reason: 'expired' } })
  expect(`${error.message} ${error.stack}`).not.toMatch(/old|new/)
  expect(hellos.length).toBe(count)
  if (typeof token !== 'string') expect(token).toHaveBeenCalledTimes(asked)
})

test.each([['barred'], [undefined]])('nobody knocks again who is forbidden to join (%s)', async reason => {
  const token = tokens('a', 'b')
  const { hellos, error } = await join(token, [refuse('forbidden', reason)])
  expect(error).toMatchObject({ code: 'forbidden', details: reason ? { reason } : {} })
  await new Promise(done => setTimeout(done, 300)) // the first pause before another attempt has at most 50 ms
  expect(hellos.length).toBe(1)
})

test('a peer comes back without asking the app for a token, and asks after its grace', async () => {
  const token = tokens('first', 'second')
  const { hellos, lose } = await join(token, [
    welcome('p1'),
    welcome('p1', true),
    refuse('unauthenticated', 'missing'),
    welcome('p2'),
  ])
  lose()
  await vi.waitFor(() => expect(hellos.length).toBe(2))
  expect(hellos[1]).toMatchObject({ resume: { peer: 'p1', key: 'k' } })
  expect(hellos[1]!.token).toBeUndefined()
  expect(token).toHaveBeenCalledTimes(1)
  await vi.waitFor(() => expect(room!.status).toBe('connected'))
  lose()
  await vi.waitFor(() => expect(hellos.length).toBe(4))
  expect(hellos[3]!.token).toBe('second')
})

test('a peer that was removed does not come back', async () => {
  const { hellos, lose } = await join('a', [welcome('p1'), refuse('forbidden', 'barred')])
  lose()
  await vi.waitFor(() => expect(room!.status).toBe('closed'))
  expect(hellos.length).toBe(2)
})

test('auth gives a new token, and says which role it gives', async () => {
  await join('a', [welcome('p1')])
  expect(await room!.auth('fresh')).toBe('host')
  await expect(room!.auth('stale')).rejects.toMatchObject({ code: 'unauthenticated' })
  expect(room!.status).toBe('connected')
})

test('a new token counts from then on, also to join again', async () => {
  const { hellos, lose } = await join('old', [welcome('p1'), welcome('p2')])
  await room!.auth('fresh')
  lose()
  await vi.waitFor(() => expect(hellos.length).toBe(2))
  expect(hellos[1]!.token).toBe('fresh')
})

test('a function that forgets to return its token is not called for ever', async () => {
  const token = vi.fn(() => undefined as unknown as string)
  const { hellos, error } = await join(token, Array(9).fill(refuse('unauthenticated', 'missing')))
  expect(error).toMatchObject({ code: 'unauthenticated' })
  expect([hellos.length, token.mock.calls.length]).toEqual([2, 2])
})
