import { now } from './clock.js'
import type { Status, WebSocketClass } from './connection.js'
import { Core, type Sender, type StatusDetail } from './core.js'
import { badRequest, ConclaveError, roomLeft } from './errors.js'
import { byteLength, checkOptions, copy, equal, freeze, getOrMake, type Obj } from './json.js'
import { Locks } from './lock.js'
import { watchPage } from './page.js'
import { Presence } from './presence.js'
import type { RequestOf, Verb } from './protocol.js'
import { serverList, unreachable } from './reach.js'
import type { Entry, Peer, RoomEvent } from './replica.js'
import { recall } from './saved.js'
import { Store } from './store.js'
import type { Token } from './token.js'
import type { CallOptions } from './writer.js'

/** The keys of a state whose types do not allow `undefined`. */
type Required<S> = { [K in keyof S]-?: object extends Pick<S, K> ? never : undefined extends S[K] ? never : K }[keyof S]

/** What an absent key reads as. Keys that are never `undefined` need a default. */
export type Defaults<S> = Partial<S> & Pick<S, Required<S>>

/** `defaults` may be left out if every key may be absent. */
export type RoomOptions<S extends object> = BaseOptions &
  ([Required<S>] extends [never] ? { defaults?: Defaults<S> } : { defaults: Defaults<S> })

export interface BaseOptions {
  /** Addresses of the nodes, like `https://n1.example`: a list, or a text with commas. Default: the page's origin. */
  servers?: string | string[]
  /**
   * Tells the servers who this is: a token, or a function that gets one. The function is called to join, and again when
   * the servers refuse its token. A peer that comes back after a lost connection needs none.
   */
  token?: Token
  /** The name that others see. */
  name?: string
  /** Your own id of this person or device. */
  ref?: string
  /** Anything about this peer that others may see. */
  data?: unknown
  /** Watch the room without being in it, for dashboards and bots. */
  observe?: boolean
  /** The limits of the room, if this client is the first one in it. */
  profile?: string
  /**
   * The room keeps its data when everybody has left, until somebody ends it or nobody has used it for 90 days. With
   * tokens this needs the right `open`, which hosts have, unless the room lasts already.
   */
  lasting?: boolean
  /**
   * How long somebody without a connection stays in the room, in milliseconds. Default: 15 seconds, at most 10 minutes.
   * It counts if this client is the first one in the room, and then needs the right `open`.
   */
  grace?: number
  /** Like `grace`: how long the data stays after the last person has left. Default: 5 minutes, at most 24 hours. */
  linger?: number
  /** How long `joinRoom` tries, in milliseconds. Default: 10,000. */
  timeout?: number
  /** Where there is no global WebSocket, as in Node 20: the class of the package `ws`. */
  WebSocket?: WebSocketClass
}

export interface SendOptions extends CallOptions {
  /** Only for these peers. */
  to?: { peers?: string[]; refs?: string[]; roles?: string[]; users?: string[] }
  /** The sender gets the message too. */
  echo?: boolean
  /** Fast and not stored: it may be lost, and has no order with other writes. */
  ephemeral?: boolean
}

/** A room, with its default store. */
export class Room<S extends object = Record<string, any>> extends Store<S> {
  private readonly stores = new Map<string, Store<any>>()
  private people?: { version: number; peers: Peer[]; others: Peer[] }
  private readonly presences: Presence
  private readonly stopPage: () => void
  /** What `hello` says of this peer. */
  private readonly own: Obj
  /** What the app wants others to see, with the changes that have no answer yet. */
  private readonly wanted: Obj

  /** Resolves when the first copy of the room is there, and rejects if the servers refuse this client. */
  readonly ready: Promise<this>

  /** @internal Use `joinRoom` or `openRoom`. */
  constructor(
    readonly name: string,
    options: BaseOptions & { defaults?: Partial<S> },
  ) {
    const servers = serverList(options.servers ?? globalThis.location?.origin)
    const WebSocket = options.WebSocket ?? (globalThis.WebSocket as unknown as WebSocketClass | undefined)
    if (!WebSocket) throw badRequest('WebSocket: there is none here; pass the class of the package ws')
    checkName(name)
    warnOfUnknown(options)
    const { ref, data, observe, profile, lasting, grace, linger } = options
    const lifetime = copy({ lasting: lasting || undefined, grace_ms: grace, linger_ms: linger }, 'options')
    const self: Obj = copy({ name: options.name, ref, data, observe, profile }, 'options')
    const defaults = freeze({ __proto__: null, ...copy(options.defaults ?? {}, 'defaults') } as Obj) as Partial<S>
    const savedFor = recall(name, self)
    const core: Core = new Core(
      {
        room: name,
        servers,
        WebSocket,
        token: options.token,
        hello: () => ({ ...self, ...lifetime, watch: [{}] }),
        recall: token => {
          const saved = savedFor(token)
          if (saved && !equal(saved.self, self)) core.emit('self differs')
          return saved?.resume
        },
      },
      at => (at.store === 'default' ? (defaults as Obj)[at.key] : undefined),
    )
    super(core, new Locks(core), 'default', defaults)
    this.own = self
    this.wanted = copy({ name: options.name, ref, data })
    this.presences = new Presence(core)
    this.ready = new Promise<this>((resolve, reject) => {
      core.on('complete', () => resolve(this))
      core.on('status', (s, { error }: StatusDetail) => s === 'closed' && reject(error ?? roomLeft))
    })
    this.ready.catch(() => undefined)
    this.stopPage = watchPage(name, core, self)
    core.on('self differs', () => this.setSelf({ name: '', data: null, ...this.wanted }).catch(() => undefined))
  }

  /** How the connection is. */
  get status(): Status {
    return this.core.connection.status
  }

  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error(): ConclaveError | undefined {
    return this.core.connection.lastError
  }

  /** The node that this client is connected to, or was last. */
  get node(): string {
    return this.core.node
  }

  /** The newest revision of the cluster that this client knows. */
  get rev(): number {
    return this.core.receivedRev ?? 0
  }

  /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
  get time(): number {
    return Math.round(now() + this.core.connection.ahead)
  }

  /** Calls the listener when the status changes, and with each new reason why it is still `connecting`. */
  onStatus(listener: (status: Status, detail: StatusDetail) => void): () => void {
    return this.core.on('status', listener)
  }

  /** Gets the errors of writes that nobody waits for. Without a listener they go to `console.error`. */
  onError(listener: (e: ConclaveError) => void): () => void {
    return this.core.on('error', listener)
  }

  /** Looks at once whether the connection works. Call it when an app on a phone comes to the front. */
  wake() {
    this.core.connection.wake()
  }

  /** Another store of the room. */
  store<T extends object = Record<string, any>>(name: string): Store<T> {
    return getOrMake(this.stores, name, () => new Store<T>(this.core, this.locks, name))
  }

  /** Everybody in the room, in the order in which they came. It is the same list until something changes. */
  get peers(): readonly Peer[] {
    return this.listPeers().peers
  }

  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others(): readonly Peer[] {
    return this.listPeers().others
  }

  private listPeers() {
    const { peersVersion: version, replica } = this.core
    if (this.people?.version !== version) {
      const peers = [...replica.peers.values()].sort((a, b) => a.joined_rev - b.joined_rev)
      this.people = { version, peers, others: peers.filter(p => this.core.isOther(p)) }
    }
    return this.people
  }

  /** This peer; `undefined` for an observer. */
  get self(): Peer | undefined {
    return this.core.self === undefined ? undefined : this.core.replica.peers.get(this.core.self)
  }

  /** Calls the listener when somebody joins, leaves or changes. */
  onPeers(listener: () => void): () => void {
    return this.core.on('peers', listener)
  }

  /** Calls the listener when a lock is taken, released or waited for. */
  onLocks(listener: () => void): () => void {
    return this.core.on('locks', listener)
  }

  /** The id of the room's session. An observer has `null` while the room has none. */
  get session(): string | null {
    return this.core.replica.session
  }

  /** The entries of all stores as the servers have them, with version and author, and without unanswered writes. */
  allEntries(): Entry[] {
    const { entries, byAge } = this.core.replica
    return [...entries.keys()].sort(byAge).map(place => entries.get(place)!)
  }

  /** Calls the listener for each event, in the servers' order. A put or delete also has the entry `before` it. */
  onEvent(listener: (event: RoomEvent, before?: Entry) => void): () => void {
    return this.core.on('event', listener)
  }

  /** Calls the listener when the room gets a whole new copy. The events that lead to it do not come. */
  onSnapshot(listener: () => void): () => void {
    return this.core.on('snapshot', listener)
  }

  /** Changes what others see of this peer. */
  setSelf(self: { name?: string; ref?: string; data?: unknown }): Promise<void> {
    return this.attempt(() => this.changeSelf(self))
  }

  private async changeSelf(self: { name?: string; ref?: string; data?: unknown }) {
    const own = copy(self, 'self')
    Object.assign(this.wanted, own)
    await this.ask({ ...own, do: 'set_self' })
    Object.assign(this.own, own)
  }

  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay.
   */
  auth(token: string): Promise<string> {
    return this.attempt(async () => {
      if (typeof token !== 'string') throw badRequest('token: must be a string')
      const { role } = await this.ask({ do: 'auth', token: token.trim() })
      const { tokens } = this.core.connection
      if (typeof tokens.source === 'string') tokens.source = token
      return role
    })
  }

  /** Sends a request that belongs to this peer, and waits for up to 10 s. */
  private async ask<V extends Verb>(body: { do: V } & RequestOf) {
    const stop = new AbortController()
    const timer = setTimeout(() => stop.abort(), 10_000)
    const error = new ConclaveError('unavailable', 'no server has answered in time', 'unknown')
    try {
      return await this.core.connection.request<V>(body, { stop: { signal: stop.signal, error } })
    } finally {
      clearTimeout(timer)
    }
  }

  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send(topic: string, data: unknown, { to, echo, ephemeral, ...options }: SendOptions = {}): Promise<void> {
    return this.attempt(async () => {
      checkOptions({ topic, to, echo })
      const op = { do: 'send' as const, topic, data: copy(data, 'data'), to, echo }
      if (ephemeral) this.core.connection.cast({ ...op, ephemeral })
      else await this.core.writer.call(tx => tx.add(op), options)
    })
  }

  /** Calls the listener for each message with this topic. */
  onMessage<T = any>(topic: string, listener: (data: T, from: Sender) => void): () => void {
    return this.core.on(`message ${topic}`, listener)
  }

  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value: unknown) {
    this.presences.set(value)
  }

  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence(): ReadonlyMap<string, unknown> {
    return this.presences.others
  }

  /** Calls the listener when somebody's presence changes. */
  onPresence(listener: () => void): () => void {
    return this.core.on('presence', listener)
  }

  /** @internal Stops trying to join. */
  giveUp() {
    const { connection } = this.core
    connection.close(connection.lastError ?? unreachable(connection.options.servers))
    this.stopPage()
  }

  /** Leaves the room, after the writes that have no answer yet. Nothing of this room runs afterwards. */
  async leave(): Promise<void> {
    this.core.writer.ended = roomLeft
    await this.core.whileConnected(this.core.writer.idle())
    this.core.lease.end(true) // before the servers can grant this peer's locks to others
    this.stopPage()
    await this.core.connection.leave()
  }
}

/** A misspelt `lasting` would lose the data. It is no error, because apps may pass an object that has more in it. */
function warnOfUnknown(options: object) {
  const known = 'servers, token, name, ref, data, observe, profile, lasting, grace, linger, timeout, defaults, WebSocket'
  for (const option of Object.keys(options)) {
    if (!known.split(', ').includes(option))
      console.warn(`Conclave ignores the option ${JSON.stringify(option)}. A room has: ${known}`)
  }
}

function checkName(name: string) {
  const refuse = (why: string) => badRequest(`${JSON.stringify(name)} is not the name of a room: ${why}`)
  if (typeof name !== 'string' || /^\.{0,2}$|\*|[^ -~\u00a0-\uffff]/.test(name) || byteLength(name) > 256) {
    throw refuse('1 to 256 bytes without control characters and *, and not . or ..')
  }
  try {
    encodeURIComponent(name)
  } catch {
    throw refuse('it has half of a character, as when a text is cut inside an emoji')
  }
}

/** Joins a room, and resolves when its first copy is there. */
export async function joinRoom<S extends object = Record<string, any>>(
  name: string,
  options: RoomOptions<S>,
): Promise<Room<S>> {
  const room = new Room<S>(name, options)
  const { timeout = 10_000 } = options
  const timer = timeout < 2 ** 31 && setTimeout(() => room.giveUp(), timeout)
  try {
    return await room.ready
  } finally {
    if (timer) clearTimeout(timer)
  }
}

/** Returns a room at once, while it connects. Until `ready` it is empty. */
export const openRoom = <S extends object = Record<string, any>>(name: string, options: RoomOptions<S>) =>
  new Room<S>(name, options)
