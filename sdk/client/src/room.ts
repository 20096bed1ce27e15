import { ask, askAsWrite } from './ask.js'
import { type CallOptions, checkDeadline } from './call.js'
import { now } from './clock.js'
import type { Status, WebSocketClass } from './connection.js'
import { Core, type Sender, type StatusDetail } from './core.js'
import { callListener } from './emitter.js'
import { badRequest, type ConclaveError, roomLeft, sessionEnded } from './errors.js'
import { checkJSON, copy, equal, freeze, getOrMake, type Obj } from './json.js'
import { checkOptions, ofWrite } from './known-options.js'
import { Locks } from './lock.js'
import { loadOlder } from './older.js'
import { type BaseOptions, checkName, ofRoom, type RoomOptions, type SendOptions } from './options.js'
import { watchPage } from './page.js'
import { Presence } from './presence.js'
import { serverList, unavailable, unreachable } from './reach.js'
import type { Entry, KeptMessage, Peer, RoomEvent } from './replica.js'
import type { MessageOf, PeerDataOf, PeerOf, PresenceOf, RoleOf, TopicOf, UntypedTopicOf } from './room-type.js'
import { recall } from './saved.js'
import { Store } from './store.js'
import { tokenUser } from './token.js'
import { Watch } from './watch.js'
import type { WhileOption } from './while.js'

/** A room, with its default store. */
export class Room<S extends object = Record<string, any>> extends Store<S> {
  private readonly stores = new Map<string, Store<any>>()
  private people?: { version: number; peers: Peer<any, any>[]; others: Peer<any, any>[] }
  private expectedUser?: string
  private readonly presences: Presence
  private readonly stopPage: () => void
  /** What `hello` says of this peer. */
  private readonly own: Obj
  /** What the app wants others to see, with the changes that have no answer yet. */
  private readonly wanted: Obj

  /** Resolves when the first copy of the room is there, and rejects if the servers refuse this client. */
  readonly ready: Promise<this>

  /** @internal Set by `@conclave/react`, whose listeners come later than `ready`. Messages are held until then. */
  rendered?: Promise<void>

  /** @internal Use `joinRoom` or `openRoom`. */
  constructor(
    readonly name: string,
    options: BaseOptions & { defaults?: Partial<S> },
  ) {
    checkOptions('a room', options, ofRoom)
    const servers = serverList(options.servers ?? globalThis.location?.origin)
    const WebSocket = options.WebSocket ?? (globalThis.WebSocket as unknown as WebSocketClass | undefined)
    if (!WebSocket) throw badRequest('WebSocket: there is none here; pass the class of the package ws')
    checkName(name)
    checkDeadline(options.deadline)
    const { ref, data, observe, profile, lasting, grace, linger, keep } = options
    const lifetime = copy(
      {
        lasting: lasting || undefined,
        grace_ms: grace,
        linger_ms: linger,
        keep,
        heartbeat_timeout_ms: options.heartbeatTimeout,
      },
      'options',
    )
    const watch = new Watch(options.watch ?? {})
    const self: Obj = copy({ name: options.name, ref, data, observe, profile }, 'options')
    const defaults = freeze({ __proto__: null, ...copy(options.defaults ?? {}, 'defaults') } as Obj) as Partial<S>
    const recalled = recall(name, self)
    const core: Core = new Core(
      {
        room: name,
        servers,
        WebSocket,
        token: options.token,
        hello: () => ({ ...self, ...lifetime, ...watch.hello }),
        recall: token => {
          const saved = recalled.peerFor(token)
          if (saved?.user && saved.user !== (this.expectedUser ?? saved.user)) return undefined
          if (saved && !equal(saved.self, self)) core.emit('self differs')
          return saved?.resume
        },
      },
      watch,
      at => (at.store === 'default' ? (defaults as Obj)[at.key] : undefined),
      options.deadline ?? undefined,
    )
    super(core, new Locks(core), 'default', defaults)
    this.own = self
    this.wanted = copy({ name: options.name, ref, data })
    this.presences = new Presence(core)
    this.ready = new Promise<this>((resolve, reject) => {
      core.on('complete', () => resolve(this))
      core.on('status', (s, { error }: StatusDetail) => s === 'closed' && reject(error ?? roomLeft))
    })
    void this.ready
      .catch(() => undefined)
      .then(() => this.rendered)
      .then(() => setTimeout(() => (core.earlyMessages = undefined)))
    this.stopPage = watchPage(name, core, self, recalled.putBack)
    core.on('self differs', () => this.changeSelf({ name: '', data: null, ...this.wanted }).catch(() => undefined))
  }

  /** How the connection is. */
  get status(): Status {
    return this.core.connection.status
  }

  /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
  get error(): ConclaveError | undefined {
    return this.core.connection.lastError
  }

  /**
   * True while one of the app's writes has no outcome: it has neither been applied nor failed.
   *
   * When the user follows a link, reloads or closes the page, a connected client sends all waiting writes at once. If
   * the navigation is cancelled or the user comes back, a conflicting write is retried, possibly after later writes. It
   * fails with `conflict` instead if their order matters: they share a key, one uses a prefix, or the later one releases
   * a lock. Messages and atomic operations that went with it are never applied after later writes either.
   */
  get saving(): boolean {
    return this.core.writer.unsaved > 0
  }

  /** @internal Checks the options of a hook of `@conclave/react`. */
  checkOptions(call: string, options: unknown, known: string): void {
    checkOptions(call, options, known)
  }

  /** @internal Lets `saving` count a draft of `@conclave/react`. Pass 1 when it begins, and -1 when it ends. */
  countDraft(change: number): void {
    this.core.writer.countUnsaved(change)
  }

  /** @internal Lets `@conclave/react` keep the room from connecting for as long as `check` returns a reason. */
  setGate(check: () => ConclaveError | undefined): void {
    this.core.connection.reasonToWait = check
  }

  /** @internal Lets `@conclave/react` say why there is no token, when it has not called a function of the app. */
  explainMissingToken(reason: () => ConclaveError | undefined): void {
    this.core.connection.whyNoToken = reason
  }

  /** @internal Lets `@conclave/react` end the room with the error of a token function that it has called itself. */
  closeWith(error: ConclaveError): void {
    this.core.connection.close(error)
  }

  /** @internal While this is on, writes wait as they do offline. `pagehide` turns it off. */
  holdWrites(on: boolean): void {
    this.core.holdsWrites = on
    this.core.writer.flush()
  }

  /** @internal Names a room whose writes wait for this one's, so that their deadlines count here too. */
  addSuccessor(next: Room): void {
    this.core.writer.successors.add(next.core.writer)
  }

  /** @internal Keeps a reloaded page from resuming another user's peer, which needs no valid token. */
  expectUser(user: string): void {
    this.expectedUser = user
  }

  /** @internal Labels the writes that follow, for `failWrites`. */
  setAuthor(author: unknown): void {
    this.core.writer.madeBy = author
  }

  /** @internal Fails the unsent writes whose author matches. */
  failWrites(error: ConclaveError, matches: (author: unknown) => boolean): void {
    this.core.writer.failUnsent(error, call => !call.isInternal && matches(call.madeBy))
  }

  /** @internal Refuses new writes. Those that are waiting are still sent. */
  endWrites(error: ConclaveError = roomLeft): void {
    this.core.writer.ended = error
  }

  /** Calls the listener when `saving` changes. Returns a function that ends this. */
  onSaving(listener: (saving: boolean) => void): () => void {
    return this.core.on('saving', listener)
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
  get peers(): readonly PeerOf<S>[] {
    return this.listPeers().peers
  }

  /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
  get others(): readonly PeerOf<S>[] {
    this.core.watch.checkPeers()
    return this.listPeers().others
  }

  /** The number of peers in the room, including this one. It is also available with `watch: { peers: 'count' }`. */
  get peerCount(): number {
    return this.core.peerCount ?? this.core.replica.peers.size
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
  get self(): PeerOf<S> | undefined {
    return this.core.replica.peers.get(this.core.self!) as PeerOf<S> | undefined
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
  setSelf(self: { name?: string; ref?: string; data?: PeerDataOf<S> }): Promise<void> {
    return this.attempt(() => this.changeSelf(self))
  }

  private async changeSelf(self: { name?: string; ref?: string; data?: unknown }) {
    const own = copy(self, 'self')
    Object.assign(this.wanted, own)
    await ask(this.core, { ...own, do: 'set_self' })
    Object.assign(this.own, own)
  }

  /**
   * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
   * entries. Returns the role that it has now. Nobody needs a new token to stay. Without a connection, the call
   * rejects after 10 s. If the option `token` is a string, the room still uses the new token when it rejoins.
   */
  auth(token: string): Promise<RoleOf<S>> {
    return this.attempt(async () => {
      if (typeof token !== 'string') throw badRequest('token: must be a string')
      const { tokens } = this.core.connection
      const before = tokens.source
      // The request may have to wait for a new connection, and the old token may have expired by then.
      const user = tokenUser(token)
      if (typeof before === 'string' && user && user === tokenUser(before)) tokens.source = token
      const { role } = await ask(this.core, { do: 'auth', token: token.trim() }).catch((e: ConclaveError) => {
        if (e.retry === 'never' && tokens.source === token) tokens.source = before
        throw e
      })
      if (typeof before === 'string') tokens.source = token
      return role as RoleOf<S>
    })
  }

  /**
   * Ends the room's session for everybody, and deletes its data. Earlier writes of this client are applied first.
   * Afterwards the status of every peer is `closed`, with the error `session_ended`. It needs the `end` permission,
   * which hosts have.
   */
  end(): Promise<void>
  end(options?: unknown): Promise<void> {
    return this.attempt(async () => {
      checkOptions('end', options, '')
      // If the response is lost, the client learns from its next connection that the session is over.
      await askAsWrite(this.core, { do: 'end' }).catch((e: ConclaveError) => {
        if (e.code !== 'session_ended') throw e
      })
      if (this.core.self) this.core.connection.close(sessionEnded)
    })
  }

  /**
   * Removes a peer from the room. It needs the `remove_peer` permission, which hosts have. If the servers check tokens,
   * the peer's user is banned until the session ends, or for 24 hours in a persistent room, and all of that user's
   * peers are removed.
   *
   * @param peer - The peer's id, such as `room.others[0].peer`.
   * @param options - Pass `{ bar: false }` to disconnect only this peer, without a ban.
   */
  removePeer(peer: string, options: { bar?: boolean } = {}): Promise<void> {
    return this.attempt(() => {
      checkOptions('removePeer', options, 'bar')
      return askAsWrite(this.core, { do: 'remove_peer', peer, bar: options.bar })
    })
  }

  /**
   * Gives a peer another role, which applies immediately. It needs the `set_role` permission, which hosts have.
   *
   * @param peer - The peer's id, such as `room.others[0].peer`.
   */
  setRole(peer: string, role: RoleOf<S>): Promise<void> {
    return this.attempt(() => askAsWrite(this.core, { do: 'set_role', peer, role }))
  }

  /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
  send<T extends TopicOf<S>>(
    topic: T,
    data: MessageOf<S, T>,
    options: SendOptions<RoleOf<S>> & WhileOption<S> = {},
  ): Promise<void> {
    return this.attempt(async () => {
      checkOptions('send', options, `to echo ephemeral ${ofWrite}`)
      const { to, echo, ephemeral, ...rest } = options
      checkJSON({ topic, to, echo })
      const op = { do: 'send' as const, topic, data: copy(data, 'data'), to, echo }
      if (!ephemeral) return this.enqueue(tx => tx.add(op), rest)
      if (rest.while) throw badRequest('while: an ephemeral message cannot have it')
      this.core.connection.cast({ ...op, ephemeral })
    })
  }

  /**
   * Calls the listener for each message with this topic. One that is added right after the join, before the app awaits
   * anything else, first gets the messages since the join, unless the topic keeps them.
   */
  onMessage<T = any>(topic: UntypedTopicOf<S>, listener: (data: T, from: Sender<PeerDataOf<S>>) => void): () => void
  /** Calls the listener for each message with this topic. The room's type determines the type of `data`. */
  onMessage<T extends TopicOf<S>>(
    topic: T,
    listener: (data: MessageOf<S, T>, from: Sender<PeerDataOf<S>>) => void,
  ): () => void
  onMessage(topic: string, listener: (data: any, from: any) => void): () => void {
    const { core } = this
    core.watch.checkTopic(topic)
    const missed = [...(core.earlyMessages ?? [])].filter(m => m[0] === topic)
    const catchUp = () => {
      while (missed.length) {
        core.earlyMessages?.delete(missed[0]!)
        callListener(listener, missed.shift()!.slice(1))
      }
    }
    queueMicrotask(catchUp)
    // A new message may arrive before the microtask, and must not overtake the others.
    const stops = [catchUp, listener].map(f => core.on(`message ${topic}`, f))
    return () => {
      missed.length = 0
      stops.forEach(stop => stop())
    }
  }

  /**
   * Returns the kept messages of a topic, oldest first, including this client's own and those from before it joined.
   * The list is empty unless the policy or the option `keep` names the topic. It is the same list until it changes.
   */
  messages<T extends TopicOf<S>>(topic: T): readonly KeptMessage<MessageOf<S, T>>[] {
    this.core.watch.checkTopic(topic)
    return this.core.replica.keptOf(topic) as KeptMessage<MessageOf<S, T>>[]
  }

  /** The topics for which `messages` has at least one message. */
  keptTopics(): string[] {
    return [...this.core.replica.keptByTopic].filter(([, list]) => list.length).map(([topic]) => topic)
  }

  /** Reports whether the servers may keep older messages than `messages(topic)` has, because of `watch.messages`. */
  hasOlder(topic: TopicOf<S>): boolean {
    return this.core.replica.older.has(topic)
  }

  /**
   * Adds older messages to the start of `messages(topic)`, if there are any. After a long outage, the list has only the
   * last messages again.
   *
   * @param limit - How many to fetch, at most 1,000. Default: `watch.messages`.
   */
  loadOlder(topic: TopicOf<S>, limit?: number): Promise<void> {
    return this.attempt(() => loadOlder(this.core, topic, limit))
  }

  /** Calls the listener when the result of `messages(topic)` may have changed. Returns a function that ends this. */
  onMessages(topic: TopicOf<S>, listener: () => void): () => void {
    const { core } = this
    core.watch.checkTopic(topic)
    const stops = [`kept ${topic}`, 'snapshot', 'session'].map(event => core.on(event, listener))
    return () => stops.forEach(stop => stop())
  }

  /**
   * Deletes a kept message for everybody. It succeeds if the message is gone already. It needs the right
   * `delete_message` for the topic, which hosts have, and others may have for their own messages.
   */
  deleteMessage(topic: TopicOf<S>, id: string, options?: CallOptions): Promise<void> {
    return this.attempt(async () => {
      checkOptions('deleteMessage', options, ofWrite)
      const op = copy({ do: 'delete_message', topic, message: id })
      await this.enqueue(tx => tx.add(op), options)
    })
  }

  /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
  setPresence(value: PresenceOf<S>) {
    this.presences.set(value)
  }

  /** The presence of the others, by peer. It is the same map until something changes. */
  get presence(): ReadonlyMap<string, PresenceOf<S>> {
    this.core.watch.checkPresence()
    return this.presences.others as ReadonlyMap<string, PresenceOf<S>>
  }

  /** Calls the listener when somebody's presence changes. */
  onPresence(listener: () => void): () => void {
    return this.core.on('presence', listener)
  }

  /** @internal Stops trying to join. @inMemory */
  giveUp() {
    const { connection } = this.core
    connection.close(
      this.status === 'connected'
        ? unavailable('the room has not loaded in time; use watch to load a part of it, or a longer timeout')
        : (connection.lastError ?? unreachable(connection.options)),
    )
    this.stopPage()
  }

  /** Leaves the room, after the writes that are still pending. Nothing of this room runs afterwards. */
  async leave(): Promise<void> {
    this.endWrites()
    await this.core.whileConnected(this.core.writer.idle())
    this.core.lease.end(true) // before the servers can grant this peer's locks to others
    this.stopPage()
    await this.core.connection.leave()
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
