// The samples of the wire are the contract with the servers. Go's tests make and read the same files.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { type ErrorCode, openRoom, type Retry, type Room, type WebSocketLike } from '../src/index.js'
import { parse } from '../src/json.js'

type Frame = Record<string, any>
interface Message {
  from: 'client' | 'server'
  frame?: Frame
  close?: number
}

const folder = join(import.meta.dirname, '../../../api/testdata/wire')
const read = (file: string) => parse(readFileSync(join(folder, file), 'utf8')) as any

let server: ((frame: Frame) => void) & { close(code: number): void }
let greeting: Frame
let hellos = 0

/** The server's side of a recorded conversation. */
class Recorded implements WebSocketLike {
  onopen: ((e: any) => void) | null = null
  onmessage: ((e: any) => void) | null = null
  onclose: ((e: any) => void) | null = null
  onerror: ((e: any) => void) | null = null
  constructor() {
    queueMicrotask(() => this.onopen?.({}))
  }
  send(text: string) {
    const { id, do: verb } = JSON.parse(text)
    if (verb === 'leave') queueMicrotask(() => server({ id, ok: {} }))
    // The room gives back the locks that its peer gets in the recording, since nobody here has asked for them.
    if (verb === 'txn') queueMicrotask(() => server({ id, error: { code: 'not_holder', retry: 'never' } }))
    if (verb !== 'hello') return
    hellos++
    server = Object.assign((f: Frame) => this.onmessage?.({ data: JSON.stringify(f) }), {
      close: (code: number) => this.onclose?.({ code }),
    })
    server({ ...greeting, id })
  }
  close() {}
}

let room: Room
afterEach(() => room?.leave())

/** Joins a room whose server says what is recorded. */
async function enter(welcome: Frame) {
  greeting = welcome
  room = openRoom('recorded', { servers: 'http://recorded', WebSocket: Recorded })
  room.ready.catch(() => undefined)
  await new Promise<void>(done => setTimeout(done))
}

const conversations = readdirSync(folder)
  .filter(f => f.startsWith('ws_'))
  .map(f => ({ name: f, messages: read(f) as Message[] }))
  .filter(({ messages: [hello, welcome, next] }) => {
    const { watch } = hello!.frame!
    return watch && !Object.keys(watch[0]).length && welcome!.frame!.ok && !next!.frame!.events // everything, from the start
  })

test('there are conversations to play', () => expect(conversations.length).toBeGreaterThanOrEqual(5))

test.each(conversations)('the copy is what the servers answer: $name', async ({ name, messages }) => {
  await enter(messages[1]!.frame!)
  const asked = new Map<number, Frame>()
  let compared = 0
  const same = (got: unknown, want: unknown) => {
    compared++
    expect(got).toEqual(want)
  }
  for (const { from, frame } of messages.slice(2)) {
    if (!frame) break // the end of the connection
    if (from === 'client') asked.set(frame.id, frame)
    else if (frame.id === undefined) server(frame)
    else if (frame.ok) {
      const { store = 'default', key, prefix = '', limit, after } = asked.get(frame.id)!
      const { value, version, entry, entries, peers, locks } = frame.ok
      await Promise.resolve() // see Recorded.send
      if (version && value !== undefined) same(room.store(store).get(key), value)
      if (entry !== undefined) same(room.store(store).get(key), entry?.value)
      if (limit || after) continue // a part of a list
      if (entries)
        same(
          Object.fromEntries(
            room
              .store(store)
              .entries(prefix)
              .map(e => [e.key, e.value]),
          ),
          valuesOf(entries),
        )
      if (peers) same(room.peers, peers)
      for (const l of locks ?? [])
        same(
          room
            .store(l.store)
            .lockOf(l.key)
            ?.holders.map(h => h.fence),
          l.holders.map((h: any) => h.fence),
        )
    }
  }
  if (name === 'ws_conversation.json') expect(compared).toBeGreaterThanOrEqual(5)
})

const valuesOf = (entries: { key: string; value: unknown }[]) => Object.fromEntries(entries.map(e => [e.key, e.value]))

test('a snapshot of several pages is all there', async () => {
  const messages = read('ws_snapshot.json') as Message[]
  await enter(messages[1]!.frame!)
  const pages = messages.filter(m => m.frame?.snapshot && m.frame.for === 1).map(m => m.frame!)
  expect(pages.length).toBeGreaterThan(1)
  pages.forEach(server)
  await room.ready
  const keys = pages.flatMap(p => p.snapshot.stores.default ?? []).map(e => e.key)
  expect(
    room
      .entries('')
      .map(e => e.key)
      .sort(),
  ).toEqual(keys.sort())
})

test('every error code is known, with its retry class', async () => {
  const known: Record<ErrorCode, Retry> = {
    bad_request: 'never',
    unauthenticated: 'never',
    forbidden: 'never',
    not_found: 'never',
    no_session: 'never',
    conflict: 'never',
    locked: 'never',
    stale_fence: 'never',
    not_holder: 'never',
    lock_timeout: 'never',
    wrong_type: 'never',
    limit_exceeded: 'never',
    rate_limited: 'safe',
    session_ended: 'never',
    unavailable: 'safe',
    unknown_outcome: 'unknown',
    internal: 'unknown',
  }
  expect(known).toEqual(Object.fromEntries(read('codes.json').map((c: any) => [c.code, c.retry])))
})

describe('a connection that the server closes', () => {
  const { messages } = conversations[0]!
  test.each(read('closes.json') as { code: number; name: string; resume: boolean }[])(
    'with $name',
    async ({ code, resume }) => {
      await enter(messages[1]!.frame!)
      server(messages[2]!.frame!)
      await room.ready
      const before = hellos
      server.close(code)
      // A peer that another page has taken over does not come back, but its user does, as a new one.
      const comesBack = resume || code === 4105
      expect(room.status).toBe(comesBack ? 'reconnecting' : 'closed')
      if (!comesBack) return
      while (hellos === before) await new Promise(done => setTimeout(done, 5))
    },
  )
})
