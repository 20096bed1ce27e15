import { patched } from './delta.js'
import { freeze, getOrMake } from './json.js'
import type { Schemas } from './protocol.js'
import { SortedNames } from './sorted-names.js'
import type { LockEvent, MessageEvent, WireEvent } from './wire.js'

/** Who has written something. */
export interface By {
  kind: 'peer' | 'server' | 'system'
  peer?: string
  ref?: string
  user?: string
  /** The author's role at that time. */
  role?: string
}

/** A key with its value. */
export interface Entry<V = unknown> {
  store: string
  key: string
  value: V
  version: number
  rev: number
  created_rev: number
  by: By
  at: string
  expires_at?: string
  bound_to?: string
}

/** Somebody in the room. */
export interface Peer<D = unknown, R extends string = string> {
  peer: string
  user?: string
  ref?: string
  role: R
  name?: string
  data?: D
  /** `detached`: the connection is lost, and the peer may come back within its grace. */
  state: 'attached' | 'detached'
  joined_at: string
  joined_rev: number
}

/** A lock that is held or waited for. */
export interface Lock {
  holders: { owner: string; fence: number }[]
  /** How many wait for it. */
  waiting: number
  /** The first of those, if the server tells them. */
  next: string[]
}

/** A message that the servers keep, so that people who join later see it too. */
export interface KeptMessage<D = unknown> {
  /** Identifies the message within its room. Use it for `deleteMessage`, and as a key in lists. */
  id: string
  data: D
  /** Who sent it. `name` is the name that the peer had at that time. */
  from: By & { name?: string }
  /** When it was sent, on the servers' clock, in ISO 8601 format. */
  at: string
}

/** Something that has happened in a room. The servers' documentation has all members. */
export type RoomEvent = { rev: number } & (
  | ({ type: 'put' } & Entry)
  | { type: 'delete'; store: string; key: string; by: By; at: string; reason: string }
  | { type: 'lock'; store: string; key: string; state: string; waiting: number; owner?: string; next?: string[] }
  | { type: 'peer'; state: string; peer: Peer; reason?: string }
  | { type: 'message'; topic: string; data: unknown; from: By; at: string; id?: string }
  | { type: 'session'; state: 'started' | 'ended'; session: string; reason?: string }
)

/** Reports whether two peers are one person. A token's user says who somebody is. Without tokens, `ref` does. */
export const isSamePerson = (a: Partial<Peer> | undefined, b: Partial<Peer> | undefined) =>
  a?.user ? a.user === b?.user : !!a?.ref && a.ref === b?.ref

const none: readonly KeptMessage[] = []

export const keptMessage = ({ id, data, from, name, at }: MessageEvent): KeptMessage =>
  freeze({ id: id!, data, from: { ...from, name }, at })

/** Where the next page of a topic's older messages ends. @inMemory */
export interface Older {
  before: string
  /** While that page is requested: its promise, and the ids of the messages that have been deleted since. */
  loading?: Promise<void>
  deleted?: Set<string>
}

/** The room as the servers have it at one revision. */
export class Replica {
  session: string | null = null
  readonly entries = new Map<string, Entry>()
  /** The places of `entries`, from the first read of a prefix on. A snapshot's pages all come before that. */
  private sortedPlaces?: SortedNames
  readonly peers = new Map<string, Peer>()
  readonly locks = new Map<string, Lock>()
  /** The kept messages by topic, oldest first. An event replaces the list that it changes. */
  readonly keptByTopic = new Map<string, KeptMessage[]>()
  /** The topics whose lists may lack older messages. */
  readonly older = new Map<string, Older>()

  /**
   * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
   * the name decides, for everybody. Places without an entry come last, and keep their order.
   */
  readonly byAge = (a: string, b: string) => {
    const [x, y] = [this.entries.get(a), this.entries.get(b)]
    return x && y ? x.created_rev - y.created_rev || (a < b ? -1 : 1) : Number(!x) - Number(!y)
  }

  /** Returns the places of the entries that begin with `start`, in any order. A whole store needs no index. */
  placesUnder(start: string): string[] {
    if (start.endsWith('\0')) return [...this.entries.keys()].filter(place => place.startsWith(start))
    this.sortedPlaces ??= new SortedNames(this.entries.keys())
    return this.sortedPlaces.startingWith(start)
  }

  /** Adds a page of a snapshot. */
  add(page: Schemas['Snapshot']) {
    this.session = page.session
    for (const [store, entries] of Object.entries(page.stores)) {
      // The event of a put is its entry, so those of a snapshot get the same fields.
      for (const e of entries) this.entries.set(`${store}\0${e.key}`, Object.assign(e, { type: 'put', store }))
    }
    for (const p of page.peers) this.peers.set(p.peer, p)
    for (const m of page.messages ?? []) getOrMake(this.keptByTopic, m.topic, () => []).push(keptMessage(m))
    for (const l of page.locks) {
      this.locks.set(`${l.store}\0${l.key}`, {
        holders: l.holders,
        waiting: l.queue.length,
        next: l.queue.slice(0, 10).map(w => w.owner),
      })
    }
  }

  /** Notes which topics of a complete snapshot the servers may have cut to their last messages. */
  noteCuts(last: number | undefined) {
    for (const [topic, list] of this.keptByTopic) if (list.length === last) this.older.set(topic, { before: list[0]!.id })
  }

  apply(e: WireEvent) {
    const at = 'key' in e ? `${e.store}\0${e.key}` : ''
    switch (e.type) {
      case 'put':
        return this.applyPut(at, e as Entry)
      case 'message':
        return void (e.id && this.keptByTopic.set(e.topic, [...this.keptOf(e.topic), keptMessage(e)]))
      case 'message_deleted':
        this.older.get(e.topic)?.deleted?.add(e.id)
        return void this.keptByTopic.set(e.topic, this.keptOf(e.topic).filter(m => m.id !== e.id))
      case 'delete':
        return void (this.entries.delete(at) && this.sortedPlaces?.drop(at))
      case 'lock':
        return this.applyLock(at, e)
      case 'session':
        this.keptByTopic.clear()
        this.older.clear()
        return void (this.session = e.state === 'started' ? e.session : null)
      case 'peer':
        if (e.state === 'left') this.peers.delete(e.peer.peer)
        else this.peers.set(e.peer.peer, e.peer)
    }
  }

  /** Listeners get the same event afterwards, so they always see the whole value. */
  private applyPut(at: string, e: Entry & { delta?: unknown }) {
    if (e.delta) {
      e.value = patched(this.entries.get(at)!.value, e.delta)
      delete e.delta
    }
    if (!this.entries.has(at)) this.sortedPlaces?.insert(at)
    this.entries.set(at, e)
  }

  keptOf(topic: string): readonly KeptMessage[] {
    return this.keptByTopic.get(topic) ?? none
  }

  private applyLock(at: string, e: LockEvent) {
    const old = this.locks.get(at)
    const lock: Lock = { holders: old?.holders ?? [], waiting: e.waiting ?? 0, next: ('next' in e && e.next) || [] }
    if (e.state !== 'queue') lock.holders = lock.holders.filter(h => h.fence !== e.fence)
    if (e.state === 'acquired') lock.holders = [...lock.holders, { owner: e.owner, fence: e.fence }]
    if (lock.holders.length || lock.waiting) this.locks.set(at, lock)
    else this.locks.delete(at)
  }
}
