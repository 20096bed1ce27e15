import type { Claim } from './claim.js'
import { now } from './clock.js'
import { Connection, type ConnectionOptions, type Handler, type Status } from './connection.js'
import { Emitter } from './emitter.js'
import { ConclaveError, roomLeft, sessionEnded } from './errors.js'
import type { Item } from './items.js'
import { freeze, type Obj, reuse } from './json.js'
import { Lease } from './lease.js'
import type { RequestOf, Schemas } from './protocol.js'
import { advise } from './reach.js'
import { type By, type Entry, isSamePerson, type Peer, Replica } from './replica.js'
import { type Base, maxConditions, type Place, placeId } from './transaction.js'
import type { Watch } from './watch.js'
import { WeakCache } from './weak-cache.js'
import type { Frame, Welcome } from './wire.js'
import { Writer } from './writer.js'

/** Who has sent a message. */
export interface Sender<D = unknown> extends By {
  name?: string
  data?: D
}

/** What has happened to the connection. */
export interface StatusDetail {
  /** Why the connection was lost or closed, or cannot be made. */
  error?: ConclaveError
  /**
   * This client is another peer than before, because it was away for too long. Its locks and bound entries are gone.
   */
  newPeer?: boolean
  /** The session has ended while this client was away. The room begins anew. */
  newSession?: boolean
}

const maxEarlyMessages = 1000

/** The parts of a room together: the copy of the servers' state, the queue of writes, and the connection. */
export class Core extends Emitter implements Base, Handler {
  readonly connection: Connection
  readonly writer: Writer
  readonly lease: Lease
  replica = new Replica()
  self?: string
  /** This client's peer id before an outage. Missed events about it are ignored, or it would appear as another peer. */
  private former?: string
  /** The fences of the locks that are held, by place. */
  readonly heldFences = new Map<string, number>()
  /** The claims that the app uses or this peer holds, by place. */
  readonly claims = new WeakCache<Claim<any>>()
  /** Counts the changes of each store, so that its state can be kept until the next one. */
  readonly versions = new Map<string, number>()
  /** The results of `entries`, by the place of their prefix, and those of them under which nothing has changed. */
  readonly lists = new WeakCache<readonly Item[]>()
  readonly freshLists = new WeakSet<readonly Item[]>()
  /** The lengths of the names in `lists`, by which a place finds the lists that contain it. */
  readonly prefixLengths = new Set<number>()
  /** The last messages that no listener has got, oldest first. It ends once the app has had its chance to listen. */
  earlyMessages? = new Set<[topic: string, data: unknown, from: Sender]>()
  /** See `Room.holdWrites`. */
  holdsWrites?: boolean
  /** What the listeners of `onSaving` know. */
  private wasSaving = false
  /** The node that serves this client. */
  node = ''
  /** The rules of this client's role. A server without tokens sends none. */
  rights?: Schemas['Rights']
  /** The places of the hidden keys that the app has been warned about. */
  readonly warned = new Set<string>()
  /** The number of peers, if the node sends it in place of the list. */
  peerCount?: number | null
  /** Counts the changes of the peers, like `versions`. */
  peersVersion = 0

  /** What the unanswered writes show. */
  readonly shown = new Map<string, unknown>()
  /** Places that have changed in this update, with the value and the entry that were published before. */
  private readonly dirty = new Map<string, [unknown, Entry | undefined]>()
  private updating = 0

  /** Frames that wait for the answer of the transaction under way. */
  private inbox: Frame[] = []
  private holdAll = false
  private snapshot?: Replica
  receivedRev?: number
  /** Reports whether the last page of the snapshot has arrived. */
  private complete = false
  private statusDetail: StatusDetail = {}

  constructor(
    options: ConnectionOptions,
    readonly watch: Watch,
    readonly defaultAt: (at: Place) => unknown,
    /** The deadline of the app's writes that have none of their own. */
    readonly defaultDeadline?: number,
  ) {
    super()
    this.writer = new Writer(this, {
      frameLength: () => this.connection.requests.frameLength(),
      send: async body => {
        try {
          const sentAt = now()
          // The servers bind a peer's writes to its session. An observer has to name the session itself.
          const { session } = this.replica
          const conditions = (body.if ?? []) as Obj[]
          if (session && !this.self) {
            if (conditions.length < maxConditions) body.if = [...conditions, { session }]
            else body.session = session
          }
          const ok = await this.connection.request(body as RequestOf<'txn'>)
          this.lease.confirm(sentAt)
          return ok
        } finally {
          // After a reset, the snapshot has the write.
          if (!this.complete) {
            await new Promise<void>(done => {
              const stop = this.on('complete', () => done(stop()))
            })
          }
        }
      },
      isReady: () => this.isReady,
      queued: () => this.connection.endDelay(),
      advise: e => advise(e, this.connection.options),
      report: e => this.report(e),
      savingChanged: () =>
        queueMicrotask(() => {
          if (this.wasSaving === this.writer.unsaved > 0) return
          this.wasSaving = !this.wasSaving
          this.emit('saving', this.wasSaving)
        }),
      changed: places =>
        this.update(() => {
          for (const p of places) this.show(p)
        }),
      answered: keepsShown =>
        this.update(() => {
          this.holdAll = false
          // An observer has no peer id, so it cannot tell its own events from those of a backend. With
          // `watch.interval`, the event of an own write may also contain changes that others have made before it.
          const ignoresOwn = keepsShown && !!this.self && !this.watch.isThrottled
          this.applyFrames(!ignoresOwn, ignoresOwn)
        }),
    })
    this.connection = new Connection(options, this)
    this.lease = new Lease(
      this.connection,
      () => this.emit('lease'),
      () => this.replica.peers.get(this.self!)?.state === 'detached',
    )
  }

  /** Writes can be sent now. */
  get isReady() {
    return this.connection?.status === 'connected' && this.complete && !this.holdsWrites
  }

  // The state

  entryAt(at: Place): Entry | undefined {
    return this.replica.entries.get(placeId(at))
  }

  entriesUnder(at: Place): Entry[] {
    return this.replica.placesUnder(placeId(at)).map(place => this.replica.entries.get(place)!)
  }

  /** The value that the app sees: the servers' state with the unanswered writes. */
  value(place: string): unknown {
    return this.shown.has(place) ? this.shown.get(place) : this.replica.entries.get(place)?.value
  }

  /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
  isOther(peer: Peer | undefined) {
    const self = this.replica.peers.get(this.self!)
    return peer?.peer !== this.self && !(peer?.state === 'detached' && isSamePerson(self, peer))
  }

  private show(place: string) {
    this.touch(place)
    const written = this.writer.overlay(place)
    if (written) this.shown.set(place, written.result())
    else this.shown.delete(place)
  }

  /** Notes the published value of a place, before it changes. */
  private touch(place: string) {
    if (!this.dirty.has(place)) this.dirty.set(place, [this.value(place), this.replica.entries.get(place)])
    this.outdate(place)
  }

  private outdate(place: string) {
    const store = storeOf(place)
    this.versions.set(store, (this.versions.get(store) ?? 0) + 1)
    for (const length of this.prefixLengths) this.freshLists.delete(this.lists.get(place.slice(0, length))!)
  }

  /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
  private update(change: () => void) {
    this.updating++
    try {
      change()
    } finally {
      if (!--this.updating) this.publish()
    }
  }

  private publish() {
    const changed: string[] = []
    const rewritten = new Set<string>()
    for (const [place, [old, entry]] of this.dirty) {
      const fresh = this.value(place)
      const value = reuse(old, fresh)
      if (value !== fresh) {
        if (this.shown.has(place)) this.shown.set(place, value)
        else this.replica.entries.get(place)!.value = value
      }
      freeze(value)
      if (value !== old) changed.push(place)
      else if (entry?.rev !== this.replica.entries.get(place)?.rev) rewritten.add(storeOf(place))
      this.outdate(place)
    }
    const touched = [...this.dirty.keys()]
    this.dirty.clear()
    const stores = new Set(changed.map(storeOf))
    for (const p of touched) this.claims.get(p)?.follow()
    for (const p of changed) this.emit(`key ${p}`)
    for (const p of touched) this.emit(`entry ${p}`) // its holder may have changed, with the same value
    for (const s of stores) this.emit(`store ${s}`)
    for (const s of rewritten) if (!stores.has(s)) this.emit(`metadata ${s}`)
  }

  holds() {
    return this.lease.holds
  }

  hasWrites() {
    return this.writer.pending
  }

  /** Waits for something that only comes with a connection. */
  whileConnected(what: Promise<unknown>): Promise<unknown> {
    if (this.connection.status !== 'connected') return Promise.resolve()
    let stop!: () => void
    const disconnected = new Promise<void>(done => (stop = this.on('status', done)))
    return Promise.race([what, disconnected]).then(stop)
  }

  report(e: ConclaveError) {
    if (this.listeners.has('error')) this.emit('error', e)
    else console.error(e)
  }

  // What the connection tells

  rev() {
    // If another page has taken over this client's peer, that peer stays, and only a snapshot shows it again.
    return this.complete && (!this.self || this.connection.resume?.peer) ? this.receivedRev : undefined
  }

  welcome(ok: Welcome, anew: boolean) {
    const before = this.self
    this.self = ok.peer
    this.node = ok.node
    this.peersVersion++
    if (anew && before) {
      this.statusDetail.newPeer = true
      this.renameSelf(before)
      this.emit('locks lost')
    }
    // The waiting writes were made while the page showed the old session, so they must not reach the new one.
    // `contentionLimit` selects those with a default deadline, which may have waited for hours.
    if ((before || !ok.peer) && this.statusDetail.newSession) this.writer.drop(sessionEnded, c => c.contentionLimit)
    if (!ok.stream_resumed) {
      this.complete = false
      this.inbox.push({ reset: 'reconnected' })
    }
    this.holdAll = this.writer.underWay
    this.lease.connected(this.connection.helloSentAt, ok.grace_ms)
    this.setRights(ok.rights)
  }

  /** Until the servers' list of peers arrives, this client's old peer stands for its new one. */
  private renameSelf(before: string) {
    const { peers } = this.replica
    const old = peers.get(before)
    if (!old || !this.self) return
    this.former = before
    peers.delete(before)
    peers.set(this.self, { ...old, peer: this.self, state: 'attached' })
    this.emit('peers')
  }

  private setRights(rights?: Schemas['Rights']) {
    this.rights = rights
    this.emit('rights')
  }

  tick() {
    this.lease.tick()
  }

  sessionLost(e: ConclaveError) {
    this.statusDetail.newSession = true
    this.lease.end()
    this.writer.drop(e)
    this.complete = false
    this.inbox = []
    this.holdAll = false
  }

  userChanged(e: ConclaveError) {
    this.writer.drop(e)
  }

  /**
   * Records which session an observer sees, so that a reconnect asks for it. An observer stays connected when a session
   * ends, so its waiting writes must be failed here.
   */
  private followSession() {
    if (this.self) return
    const { session } = this.replica
    const before = this.connection.resume?.session
    this.connection.resume = session ? { session } : undefined
    if (before && before !== session) this.writer.drop(sessionEnded)
  }

  status(status: Status, error?: ConclaveError) {
    if (status === 'closed' || !this.connection.resume?.peer) this.lease.end(status === 'closed')
    else if (status === 'reconnecting') this.lease.disconnected()
    if (status === 'closed') this.writer.end(error ?? roomLeft)
    const detail = this.statusDetail
    if (status !== 'connecting') this.statusDetail = {}
    this.emit('status', status, { ...detail, ...(error && { error }) } satisfies StatusDetail)
    this.writer.flush()
  }

  frame(frame: Frame) {
    if (frame.rights) return this.setRights(frame.rights)
    if (frame.tally) return this.emit('tally', frame)
    if (frame.peer_count !== undefined) {
      if (frame.peer_count === null && this.peerCount !== null)
        this.report(new ConclaveError('forbidden', 'peerCount needs the right peers'))
      this.peerCount = frame.peer_count
      return this.emit('peers')
    }
    // A holder learns of its loss at once, even if the frame has to wait.
    for (const e of frame.events ?? []) if (e.type === 'lock') this.emit('lock received', e)
    this.inbox.push(frame)
    if (frame.reset) this.complete = false
    if (typeof frame.rev === 'number' && !frame.more) {
      this.receivedRev = frame.rev
      if (frame.snapshot) this.complete = true
    }
    this.update(() => this.applyFrames())
    if (frame.snapshot && this.complete) {
      this.emit('complete')
      this.writer.flush()
    }
  }

  /** The event of a write arrives just before its answer, and both are applied together. */
  private mustWait(frame: Frame) {
    if (!this.writer.underWay) return false
    return (
      this.holdAll ||
      this.watch.isThrottled || // somebody else's later write may stand for this client's
      !!frame.events?.some(e => (e.type === 'put' || e.type === 'delete') && e.by?.peer === this.self)
    )
  }

  /** `below` says that something has changed below the unanswered writes. They run again once, after all frames. */
  private applyFrames(below?: boolean, ignoresOwn?: boolean) {
    let frame: Frame | undefined
    while ((frame = this.inbox[0]) && !this.mustWait(frame)) {
      this.inbox.shift()
      below = this.apply(frame, ignoresOwn) || below
    }
    if (below) this.writer.refresh()
  }

  /** Applies a frame, and reports whether it has changed something below an unanswered write. */
  private apply(frame: Frame, ignoresOwn?: boolean): boolean {
    if (frame.reset) {
      this.snapshot = undefined // half a snapshot is worth nothing
    } else if (frame.snapshot) {
      const next = (this.snapshot ??= new Replica())
      next.add(frame.snapshot)
      if (frame.more) return false
      this.snapshot = undefined
      for (const at of [...this.replica.entries.keys(), ...next.entries.keys()]) this.touch(at)
      const own = this.replica.peers.get(this.self!)
      if (own && !next.peers.has(own.peer)) next.peers.set(own.peer, own)
      this.replica = next
      this.former = undefined
      next.noteCuts(this.watch.chosen.messages)
      this.peersVersion++
      this.followSession()
      this.emit('replaced', frame.rev)
      this.emit('peers')
      this.emit('locks')
      this.emit('snapshot')
      return true
    } else if (frame.ephemeral) {
      for (const m of frame.ephemeral) this.message(m)
    }
    let below = false
    const events = frame.events ?? []
    // Listeners may read the room, so they are called when the whole revision is applied.
    const entriesBefore = events.map(e => {
      let before: Entry | undefined
      if (e.type === 'put' || e.type === 'delete') {
        const at = placeId(e)
        before = this.replica.entries.get(at)
        this.touch(at)
        below ||= !!this.writer.overlay(at) && !(ignoresOwn && e.by?.peer === this.self)
      }
      if (e.type === 'peer') this.peersVersion++
      // A client whose own peer has left is about to come back as a new one, or to be closed.
      const isOwn =
        e.type === 'peer' && (e.peer.peer === this.former || (e.state === 'left' && e.peer.peer === this.self))
      if (!isOwn) this.replica.apply(e)
      return before
    })
    for (const [i, e] of events.entries()) {
      // The sender of a kept message gets it for its list, even without an echo.
      if (e.type === 'message' && (!e.id || e.echo || !this.self || e.from.peer !== this.self)) this.message(e)
      if ('topic' in e && e.id) this.emit(`kept ${e.topic}`)
      if (e.type === 'session') {
        this.followSession()
        this.emit('session')
      }
      if (e.type === 'peer') this.emit('peers', e.state)
      if (e.type === 'lock') this.emit('locks', e)
      // Apps handle every type of RoomEvent, so it gets no new one. onMessages reports these.
      if (e.type !== 'message_deleted') this.emit('event', e, entriesBefore[i])
    }
    return below
  }

  private message(m: Schemas['Ephemeral'] & { id?: string }) {
    const peer = m.from.peer && this.replica.peers.get(m.from.peer)
    const from: Sender = { ...m.from, ...(peer && { name: peer.name, data: peer.data }) }
    const early = this.earlyMessages
    if (early && !m.id && !this.listeners.has(`message ${m.topic}`)) {
      const [oldest] = early.add([m.topic, m.data, from])
      if (early.size > maxEarlyMessages) early.delete(oldest!)
    }
    this.emit(`message ${m.topic}`, m.data, from)
  }
}

const storeOf = (place: string) => place.slice(0, place.indexOf('\0'))
