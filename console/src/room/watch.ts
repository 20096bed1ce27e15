// What the page of a room knows. It outlasts the connection, which a hidden tab closes.
import type { By, ConclaveError, Entry, Peer, Room, Status } from '@conclave/client'
import { ask, path, stale } from '../api.js'
import type { History, PastEvent } from '../shapes.js'
import { Signal } from '../signal.js'
import { throttle } from '../ui/time.js'
import type { Copy } from './copy.js'
import { followKept, type Kept } from './kept.js'
import { forgetGone } from './known.js'
import { type Earlier, isDeparture, type Revision, Timeline } from './timeline.js'

export interface Seen {
  status: Status
  error?: ConclaveError
  /** `undefined` until the first copy is there, and `null` while the room has no session. */
  session?: string | null
  /** When the node's own copy was read, if the page shows that and not the live room. */
  copiedAt?: number
  /** Sorted by store and key. */
  entries: readonly Entry[]
  peers: readonly Peer[]
  presence: ReadonlyMap<string, unknown>
  /** Newest first, like the revisions. */
  kept: readonly Kept[]
  /** Newest first. */
  revisions: readonly Revision[]
  earlier?: Earlier
  /** These count the events, so that what is read over HTTP is read again. */
  changes: number
  lockChanges: number
}

/** The live room, or a copy of it. */
type Source = Pick<Room, 'status' | 'error' | 'session' | 'rev' | 'time' | 'peers' | 'presence' | 'allEntries'>

const historyPage = 200

export class RoomWatch {
  readonly seen = new Signal<Seen>({
    status: 'connecting',
    entries: [],
    peers: [],
    presence: new Map(),
    kept: [],
    revisions: [],
    changes: 0,
    lockChanges: 0,
  })
  /** The names of peers and of the owners of locks, also of those that have left. */
  readonly names = new Map<string, string>()
  /** The revision at which each peer last got a connection, maybe at another node. */
  readonly attached = new Map<string, number>()

  private room?: Source
  private kept?: ReturnType<typeof followKept>
  private timeline = new Timeline()
  /** The session that the timeline is of. */
  session?: string
  /** The events of the newest revision. They come one by one. */
  private coming: [PastEvent, Entry?][] = []
  /** Events keep them sorted, because sorting a backend's room takes a second. `undefined` after a snapshot. */
  private entries?: Entry[]
  private changes = 0
  private lockChanges = 0
  private snapshots = 0
  private loadsEarlier = false

  constructor(readonly name: string) {}

  /** Follows a room that has its first copy. Returns a function that ends this. */
  follow(room: Room): () => void {
    this.room = room
    this.kept = followKept(room, this.publish)
    const stops = [
      this.kept.stop,
      room.onSnapshot(() => this.snapshot(room)),
      room.onEvent((event, before) => this.event(room, event, before)),
      room.onPresence(this.publish),
      room.onStatus(this.publish),
    ]
    this.snapshot(room)
    return () => {
      for (const stop of stops) stop()
      this.room = this.kept = undefined
    }
  }

  /** Shows a copy while there is no room to follow. Returns a function that ends this. */
  showCopy({ entries, ...copy }: Copy, error?: ConclaveError): () => void {
    const room: Source = {
      ...copy,
      status: 'connecting',
      error,
      rev: 0,
      presence: new Map(),
      allEntries: () => entries,
    }
    this.room = room
    this.snapshot(room)
    return () => {
      if (this.room === room) this.room = undefined
    }
  }

  /** Says how the connection is while there is no room to follow. */
  waits(status: Status, error?: ConclaveError): void {
    this.seen.set({ ...this.seen.get(), status, error })
  }

  /** Says who somebody is, in a word. */
  who(by: By): string {
    if (by.kind === 'system') return 'Conclave'
    return this.names.get(by.peer ?? '') ?? by.user ?? by.ref ?? by.peer ?? 'A server'
  }

  /** Loads the page of the history before the oldest revision. */
  loadEarlier = async (): Promise<void> => {
    const { timeline } = this
    const before = timeline.oldest
    if (this.loadsEarlier || timeline.earlier !== 'more' || !before) return
    this.loadsEarlier = true
    const page = await this.history(before)
    if (page) timeline.addEarlier(page, before)
    else await new Promise(done => setTimeout(done, 3000))
    this.loadsEarlier = false
    this.publish()
  }

  private snapshot(room: Source): void {
    this.endRevision(room)
    this.begin(room.session)
    this.timeline.interrupt()
    this.attached.clear()
    for (const peer of room.peers) this.meet(peer, room.rev)
    if (room.session) this.entries = undefined // otherwise the last state stays on the page
    this.snapshots++
    this.changes++
    this.lockChanges++
    this.loadLatest()
    this.publish()
  }

  private event(room: Room, event: PastEvent, before?: Entry): void {
    if (this.coming[0]?.[0].rev !== event.rev) this.endRevision(room)
    if (event.type === 'session' && event.state === 'started') {
      this.begin(event.session)
      this.entries = undefined
      this.loadLatest()
    }
    this.coming.push([event, before])
    this.changes++
    if (this.entries && (event.type === 'put' || event.type === 'delete')) {
      this.entries.splice(placeOf(event, this.entries), before ? 1 : 0, ...(event.type === 'put' ? [event] : []))
    }
    if (event.type === 'lock') this.lockChanges++
    if (event.type === 'peer') this.meet(event.peer, /joined|attached/.test(event.state) ? event.rev : undefined)
    if (lacksName(event, this.names)) this.loadLatest()
    this.publish()
  }

  private endRevision(room: Source): void {
    if (this.coming.length) this.timeline.addLive(this.coming, room.time)
    this.coming = []
  }

  /** The timeline of a session that has ended stays until the next one begins. */
  private begin(session: string | null): void {
    if (!session || session === this.session) return
    this.session = session
    this.timeline = new Timeline()
    this.names.clear()
  }

  private meet(peer: Peer, attached?: number): void {
    this.names.set(peer.peer, nameOf(peer))
    if (attached) this.attached.set(peer.peer, attached)
  }

  private readonly loadLatest = throttle(async () => {
    const { timeline, snapshots } = this
    if (!this.room?.session) return
    const page = await this.history()
    if (!page) setTimeout(this.loadLatest, 3000)
    else if (snapshots === this.snapshots) timeline.addLatest(page) // otherwise it is too old to fill the gap
    this.publish()
  }, 1000)

  private async history(before?: number): Promise<History | undefined> {
    if (!this.room || document.hidden) return undefined
    // Behind a load balancer another node may answer. It must have all that the connection has shown.
    const query = { all: true, limit: historyPage, before, min_rev: this.room.rev }
    const target = stale(path`/v1/rooms/${this.name}/history`, query)
    try {
      const page = await ask<History>(target, { headers: { 'Conclave-Session': this.session ?? '' } })
      for (const event of page.events) {
        if (event.type === 'lock' && event.owner && event.user && !this.names.has(event.owner)) {
          this.names.set(event.owner, event.user)
        }
        if (event.type === 'peer' && !this.attached.has(event.peer.peer)) this.meet(event.peer)
      }
      return page
    } catch (error) {
      // The node forgets all events of a session at its end.
      return (error as ConclaveError).code === 'session_ended' ? { events: [], whole: false } : undefined
    }
  }

  /** Showing a change takes longer with many keys. */
  private readonly interval = (): number => Math.max(200, this.seen.get().entries.length / 100)

  /** A busy room has far more events than anybody can read, so the page changes at most five times a second. */
  private readonly publish = throttle(() => {
    const { room, timeline } = this
    if (!room) return
    const grown = this.coming.length > 0
    this.endRevision(room)
    if (grown) timeline.trim()
    this.entries ??= room.allEntries().sort(byStoreAndKey)
    const { status, error, session, peers, presence } = room
    for (const known of [this.names, this.attached]) forgetGone(known, peers)
    const { changes, lockChanges } = this
    const entries = changes === this.seen.get().changes ? this.seen.get().entries : [...this.entries]
    const kept = this.kept?.read() ?? []
    const past = { kept, revisions: timeline.newestFirst(), earlier: timeline.earlier }
    const copiedAt = status === 'connecting' ? room.time : undefined
    this.seen.set({ status, error, session, copiedAt, entries, peers, presence, changes, lockChanges, ...past })
  }, this.interval)
}

export const nameOf = (peer: Peer): string => peer.name || peer.user || peer.ref || peer.peer

/** Reports whether only the history can say who or what has caused a live event. */
function lacksName(event: PastEvent, names: Map<string, string>): boolean {
  if (event.type === 'lock') return event.state === 'broken' || (event.state === 'acquired' && !names.has(event.owner!))
  return isDeparture(event)
}

/** It puts seat/2 before seat/10. It is made late, since that takes a while. */
let collator: Intl.Collator | undefined

type Place = Pick<Entry, 'store' | 'key'>

/** Returns the index at which a sorted list has a key, or would have it. */
function placeOf(place: Place, entries: readonly Entry[]): number {
  let [low, high] = [0, entries.length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (byStoreAndKey(entries[middle]!, place) < 0) low = middle + 1
    else high = middle
  }
  return low
}

function byStoreAndKey(a: Place, b: Place): number {
  collator ??= new Intl.Collator('en', { numeric: true })
  // The collator takes seat/1 and seat/01 for equal.
  if (a.store === b.store) return collator.compare(a.key, b.key) || Number(a.key > b.key) - Number(a.key < b.key)
  return Number(b.store === 'default') - Number(a.store === 'default') || (a.store < b.store ? -1 : 1)
}
