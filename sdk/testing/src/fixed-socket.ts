import type { WebSocketClass, WebSocketLike } from '@conclave/client'
import type { Fixture } from './fixed.js'
import { countTally } from './fixed-tally.js'

type Request = { id: number; do: string; [field: string]: any }

const session = 'fixed'
/** The time of every entry and message, so that snapshots of a page do not change from run to run. */
const at = '2026-01-01T12:00:00.000Z'
const pingInterval = 3_600_000

/** Returns a WebSocket class that responds like a node whose room never changes. */
export function socketClass(fixture: Fixture): WebSocketClass {
  const room = describe(fixture)
  return class implements WebSocketLike {
    onopen: WebSocketLike['onopen'] = null
    onmessage: WebSocketLike['onmessage'] = null
    onclose: WebSocketLike['onclose'] = null
    onerror: WebSocketLike['onerror'] = null

    constructor() {
      void Promise.resolve().then(() => this.onopen?.({}))
    }

    send(text: string) {
      const request: Request = JSON.parse(text)
      // Promises also run while a test has replaced the timers.
      void Promise.resolve().then(() => {
        for (const frame of respond(request, room, fixture.onWrite)) this.onmessage?.({ data: JSON.stringify(frame) })
      })
    }

    close() {
      this.onmessage = null
    }
  }
}

/** Converts a fixture to the shapes of the protocol. */
function describe(fixture: Fixture) {
  const { state = {}, self = { user: 'me' }, others = [], claims = {}, messages = {} } = fixture
  const people = [self, ...others]
  const peers = people.map(({ user, name = user, role = 'guest', data }, i) => {
    return { peer: user, user, name, role, data, state: 'attached', joined_at: at, joined_rev: i + 1 }
  })
  const author = (user: string) => {
    const peer = peers.find(p => p.user === user)
    return { kind: 'peer', peer: user, user, role: peer?.role, name: peer?.name ?? user }
  }
  for (const [key, user] of Object.entries(claims)) {
    if (!peers.some(p => p.user === user)) throw new Error(`claims: ${user} holds ${key}, but is not self or in others`)
  }
  const values = { ...Object.fromEntries(Object.keys(claims).map(key => [key, true])), ...state }
  const entries = Object.entries({ ...fixture.stores, default: values })
    .flatMap(([store, content]) => Object.entries(content).map(([key, value]) => ({ store, key, value })))
    .filter(({ value }) => value !== undefined)
    .map(({ store, key, value }, i) => {
      const holder = store === 'default' && Object.hasOwn(claims, key) ? claims[key] : undefined
      const by = holder ? author(holder) : { kind: 'server', role: 'server', user: undefined }
      return { store, key, value, version: 1, rev: i + 1, created_rev: i + 1, by, at, bound_to: holder }
    })
  const kept = Object.entries(messages)
    .flatMap(([topic, list = []]) => list.map(({ from, data }) => ({ topic, data, from: author(from) })))
    .map((message, i) => ({ type: 'message', ...message, name: message.from.name, id: `m${i + 1}`, rev: i + 1, at }))
  const presence = others
    .filter(p => p.presence !== undefined)
    .map(p => ({ topic: '~presence', data: p.presence, from: author(p.user) }))
  return { peers, entries, kept, presence, rev: peers.length + entries.length + kept.length }
}

function respond(request: Request, room: ReturnType<typeof describe>, onWrite: Fixture['onWrite']): object[] {
  const { id, floor, wait_floor, ...operation } = request
  const { rev, peers, entries, kept, presence } = room
  const now = new Date().toISOString()
  const inStore = (store = 'default') => entries.filter(e => e.store === store)
  const inTopic = (topic: string) => kept.filter(m => m.topic === topic)
  switch (request.do) {
    case 'hello': {
      const self = request.observe ? {} : { peer: peers[0]!.peer, resume_key: session, grace_ms: pingInterval }
      const stores = Object.fromEntries([...new Set(entries.map(e => e.store))].map(store => [store, inStore(store)]))
      const messages = [...new Set(kept.map(m => m.topic))].flatMap(t => inTopic(t).slice(-(request.kept_last ?? 0)))
      const snapshot = { session, stores, peers, locks: [], messages }
      return [
        { id, ok: { v: 1, session, ...self, rev, now, node: session, ping_ms: pingInterval } },
        { snapshot, for: id, rev, more: false },
        { ephemeral: presence },
      ]
    }
    case 'get':
      return [{ id, ok: { entry: inStore(request.store).find(e => e.key === request.key) ?? null, rev } }]
    case 'tally': {
      const tally = countTally(inStore(request.store), request.prefix, request.by === 'item', rev)
      return [
        { tally, for: id },
        { id, ok: {} },
      ]
    }
    case 'messages': {
      const all = inTopic(request.topic)
      const end = all.findIndex(m => m.id === request.before)
      const start = Math.max(0, end - request.limit)
      return [{ id, ok: { messages: all.slice(start, end), next: start ? all[start]!.id : undefined, rev } }]
    }
    case 'ping':
    case 'renew':
    case 'validate':
    case 'unwatch':
    case 'leave':
      return [{ id, ok: { rev, now, valid: true } }]
    case 'txn':
      for (const write of request.then) onWrite?.(write)
      return [{ id, ok: { applied: true, rev, results: request.then.map(() => ({})) } }]
    default:
      onWrite?.(operation)
      return [{ id, ok: { rev, fence: rev } }]
  }
}
