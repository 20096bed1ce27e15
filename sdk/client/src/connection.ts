import { now } from './clock.js'
import { badRequest, ConclaveError, fromWire, roomLeft, sessionEnded } from './errors.js'
import { type Obj, parse } from './json.js'
import { Liveness } from './liveness.js'
import type { RequestOf, ResultOf, Schemas, Verb } from './protocol.js'
import { givenUp, race } from './race.js'
import { probe, unavailable, unreachable, type Finding } from './reach.js'
import { mayBeApplied, type RequestOptions, Requests } from './requests.js'
import { type Token, Tokens } from './token.js'
import type { Frame, Reply, Welcome } from './wire.js'

/** `reconnecting`: the connection is lost, and the room comes back by itself. `closed`: it does not. */
export type Status = 'connecting' | 'connected' | 'reconnecting' | 'closed'

/** What the SDK uses of a WebSocket. */
export interface WebSocketLike {
  onopen: ((e: any) => void) | null
  onmessage: ((e: any) => void) | null
  onclose: ((e: any) => void) | null
  onerror: ((e: any) => void) | null
  send(text: string): void
  close(code?: number, reason?: string): void
}
export type WebSocketClass = new (url: string) => WebSocketLike

/** @inMemory */
export interface ConnectionOptions {
  room: string
  servers: string[]
  token?: Token
  WebSocket: WebSocketClass
  /** The members of `hello` that belong to the app. */
  hello: () => Obj
  /** Returns the peer to go on as. It is called once, with the first token. */
  recall?: (token?: string) => Connection['resume']
}

/** What the connection tells the room. @inMemory */
export interface Handler {
  /** `anew`: this is another peer or another session than before, or the first. */
  welcome(answer: Welcome, anew: boolean): void
  frame(frame: Frame): void
  /** A frame has arrived, and is about to be read. */
  tick(): void
  status(status: Status, error?: ConclaveError): void
  /** The session of the room is over, while this client was away. It joins the next one. */
  sessionLost(e: ConclaveError): void
  /** The client has rejoined as another user. The previous user's waiting writes must not be sent. */
  userChanged(e: ConclaveError): void
  /** The revision up to which the room has received everything; `undefined` asks for a snapshot. */
  rev(): number | undefined
  /** Reports whether the peer has a lock or a claim whose lease has not run out. */
  holds(): boolean
  /** Reports whether a write waits for the connection. */
  hasWrites(): boolean
  /** An error that nobody waits for. */
  report(e: ConclaveError): void
}

/** Names this client in `hello`. */
const agent = 'js/0.19.0'
/** A timer that is later than this has stood still. */
const sleepGap = 3_000
const pingTimeout = 2_000
const helloTimeout = 10_000
/** Shorter, so that a join has time for a second server. */
const firstHelloTimeout = 5_000

/** One client of a room over all its connections: `connecting → connected → reconnecting → connected | closed`. */
export class Connection {
  status: Status = 'connecting'
  resume?: { session: string; peer?: string; key?: string }
  private readonly client = randomId()
  readonly tokens: Tokens
  readonly requests: Requests
  /** When the last `hello` was sent. */
  helloSentAt = 0
  /** How far the servers' clock is ahead of `now`. */
  ahead = Date.now() - now()
  /** The round trip of the sample that `ahead` comes from. It is wrong by up to half of that. */
  roundTrip = Infinity
  private socket?: WebSocketLike
  /** Set while sockets are being opened. */
  private endRace?: () => void
  private readonly liveness: Liveness
  /** The `hello` without an answer. It is sent again under its id, so that it joins only once. */
  private hello?: Obj & { id: number }
  /** The server of the present attempt. It counts on through the list. */
  private server: number
  private failures = 0
  /** How long the first attempt after a crash is delayed, so that the holders of locks and claims go first (C14). */
  private delay = 0
  private isDelayed = false
  /** Counts the frames that could not be read since the stream has last made progress. */
  private unreadable = 0
  /** The attempts since a socket has last opened. */
  private unopened = 0
  /** Aborts when the present attempt to connect is given up. */
  private attempt?: AbortController
  /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
  trustsProbe = true
  /** Called before each `hello`. If it returns an error, the attempt fails with it, and is retried. */
  reasonToWait?: () => ConclaveError | undefined
  /** Returns the error of an attempt that gets no token in time, unless the app's function is the cause. */
  whyNoToken?: () => ConclaveError | undefined
  private checkedAt = now()
  private readonly timers = new Set<ReturnType<typeof setTimeout>>()
  private stepTimer?: ReturnType<typeof setTimeout>
  private leaving = false
  /** Why there is no connection. */
  lastError?: ConclaveError
  private readonly ticker: ReturnType<typeof setInterval>

  constructor(
    readonly options: ConnectionOptions,
    private readonly handler: Handler,
  ) {
    this.tokens = new Tokens(options.token)
    this.requests = new Requests({
      isConnected: () => this.status === 'connected',
      send: text => this.send(text),
      redial: (e, pause) => this.leaving || this.retry(e, pause),
      later: (f, ms) => this.later(f, ms),
      report: e => handler.report(e),
    })
    this.liveness = new Liveness({
      roundTrip: () => this.roundTrip,
      dueSince: () => this.requests.dueSince(),
      backlog: () => this.requests.backlog(),
      sendPing: () => this.askTime(0),
      startSearch: () => this.race(this.server + 1, socket => this.move(socket)),
      dropSocket: () => this.lost(),
    })
    this.server = Math.floor(Math.random() * options.servers.length)
    this.ticker = setInterval(() => this.check(), 1_000)
    queueMicrotask(() => void this.connect()) // the room listens by then
  }

  /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
  request<V extends Verb>(body: { do: V } & RequestOf, options: RequestOptions = {}): Promise<ResultOf<V>> {
    if (this.status === 'closed' || (options.once && this.status !== 'connected'))
      return Promise.reject(this.lastError ?? roomLeft)
    this.endDelay()
    return this.requests.add(body, options) as Promise<ResultOf<V>>
  }

  /** Stops letting the holders go first, because a request waits. */
  endDelay() {
    if (this.isDelayed) this.after(0, () => this.reconnect())
    this.isDelayed = false
  }

  /** Sends something that is lost if there is no connection. */
  cast(body: RequestOf) {
    this.requests.cast(body)
  }

  /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
  get isLively() {
    return this.status === 'connected' && this.liveness.isLively
  }

  private send(text: string) {
    const { socket } = this
    this.liveness.expect()
    try {
      socket?.send(text)
    } catch {
      queueMicrotask(() => this.socket === socket && this.lost()) // some sockets throw while they close
    }
  }

  private urlOf(server: number) {
    const { room, servers } = this.options
    return `${servers[server % servers.length]}/v1/rooms/${encodeURIComponent(room)}/socket`
  }

  /** Makes an attempt with the next server, or with a socket that is already open. */
  private async connect(opened?: WebSocketLike) {
    if (this.status === 'closed') return
    const { options } = this
    if (opened) this.adopt(opened)
    else this.server++
    const url = this.urlOf(this.server)
    this.attempt = new AbortController()
    const { signal } = this.attempt
    let found: Finding = { answers: true, error: unreachable(options) }
    // Firefox delays sockets to an address that has failed, each time longer, up to a minute. It delays no requests.
    if (this.unopened >= 3) {
      const stop = new AbortController()
      signal.addEventListener('abort', () => stop.abort())
      this.after(helloTimeout, () => stop.abort())
      found = await probe(url, options, stop.signal)
      if (signal.aborted) return
      if (found.error.retry === 'never' && this.status === 'connecting') return this.close(found.error)
    }
    // Now and then a socket is tried anyway: something on the way may let only sockets pass.
    const tries = ++this.unopened
    if (!found.answers && this.trustsProbe && tries !== 7 && tries % 16) return this.retry(found.error)
    let token: string | undefined
    const failed = (e: ConclaveError) => {
      this.unopened--
      return e.retry === 'safe' && e.code !== 'forbidden' ? this.retry(e) : this.close(e)
    }
    const noToken = () => this.whyNoToken?.() ?? unavailable("the app's token function has not returned")
    this.after(helloTimeout, () => failed(noToken()))
    try {
      token = await this.tokens.get(!!this.resume?.key)
    } catch (e) {
      return signal.aborted || failed(e as ConclaveError)
    }
    if (signal.aborted) return
    this.resume ??= options.recall?.(token)
    options.recall = undefined
    if (opened) return this.sayHello(token)
    this.after(helloTimeout, () => this.retry(found.error))
    const endRace = this.race(
      this.server,
      socket => {
        this.adopt(socket)
        this.sayHello(token)
      },
      e => (e ? this.close(badRequest(`cannot connect to ${url}: ${e}`)) : this.retry(found.error)),
    )
    if (!signal.aborted) this.endRace = endRace
  }

  /** Opens a socket to this server or a later one, which becomes the present server. */
  private race(first: number, won: (socket: WebSocketLike) => void, failed = (_?: unknown) => {}) {
    const { servers, WebSocket } = this.options
    const open = (index: number) => new WebSocket(this.urlOf(first + index).replace(/^http/, 'ws'))
    const opened = (socket: WebSocketLike, index: number) => {
      this.server = first + index
      won(socket)
    }
    const ask = (index: number, signal: AbortSignal) =>
      fetch(`${servers[(first + index) % servers.length]}/v1`, { signal, cache: 'no-store' })
    // Every second attempt is patient, because something on the way may delay only sockets.
    return race(servers.length, open, opened, failed, globalThis.location && this.failures % 2 === 0 ? ask : undefined)
  }

  /** Goes on with a socket that has opened while the present one was silent. */
  private move(socket: WebSocketLike) {
    if (this.leaving) return socket.close(givenUp)
    this.liveness.moved()
    this.drop()
    void this.connect(socket)
    this.tell(unavailable('the server has stopped responding'))
  }

  private sayHello(token: string | undefined) {
    const { options, client, resume } = this
    this.after(this.failures ? helloTimeout : firstHelloTimeout, () => this.lost())
    this.unopened = 0
    const reason = this.reasonToWait?.()
    if (reason) return this.retry(reason)
    const rev = this.unreadable < 2 ? this.handler.rev() : undefined // a resume would bring the same frame again
    this.hello ??= { id: this.requests.nextId(), ...(resume && { resume: { ...resume, rev } }) }
    this.helloSentAt = now()
    const fixed = { do: 'hello', v: 1, agent, client, floors: true }
    this.send(JSON.stringify({ ...fixed, ...options.hello(), ...this.hello, token }))
  }

  private adopt(socket: WebSocketLike) {
    this.socket = socket
    const isCurrent = () => this.socket === socket
    socket.onmessage = e => {
      if (!isCurrent()) return
      this.handler.tick()
      this.liveness.heard()
      try {
        const frame = parse(String(e.data)) as Frame & Reply
        if (frame.id === undefined) this.handler.frame(frame)
        else if (frame.id === this.hello?.id) this.greeted(frame)
        else this.requests.answer(frame)
        if (frame.rev) this.unreadable = 0
      } catch (e) {
        this.cannotRead(e)
      }
    }
    // The package ws reports a frame that is too large with a RangeError, and others with the close code 1009.
    socket.onerror = e => isCurrent() && e?.error instanceof RangeError && this.cannotRead(e.error)
    socket.onclose = e => isCurrent() && (e.code === 1009 ? this.cannotRead(e.reason) : this.lost(e.code, e.reason))
  }

  /** The socket is open, but has not responded for longer than usual. */
  get isSilent() {
    return this.liveness.isInDoubt
  }

  private cannotRead(cause: unknown) {
    const message = `the server has sent something that is not a frame of Conclave: ${cause}`
    if (this.status === 'connected' && ++this.unreadable > 4) this.close(new ConclaveError('internal', message))
    else this.retry(unavailable(message))
  }

  /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
  private after(ms: number, f: () => void) {
    clearTimeout(this.stepTimer)
    this.stepTimer = setTimeout(f, ms)
  }

  private greeted(frame: Reply) {
    clearTimeout(this.stepTimer)
    if (frame.error) return this.turnedAway(fromWire(frame.error))
    const ok = frame.ok as Welcome
    this.hello = undefined
    if (this.tokens.accepted()) {
      const e = new ConclaveError('unauthenticated', 'the user has changed')
      this.handler.userChanged(e)
      this.requests.drop(() => true, mayBeApplied(e))
    }
    const anew = !ok.peer_resumed
    if (anew && this.status !== 'connecting') {
      this.requests.drop(r => r.ofPeer, new ConclaveError('lock_timeout', 'this peer was away for too long'))
    }
    const asPeer = ok.peer && { peer: ok.peer, key: ok.resume_key ?? this.resume?.key }
    this.resume = ok.session ? { session: ok.session, ...asPeer } : undefined // an observer's room may have no session
    this.liveness.connected(ok.ping_ms ?? 20_000)
    this.failures = 0
    this.delay = Math.min(300, (ok.grace_ms ?? 0) / 50)
    // The next server is a random other one. Otherwise all clients of this node would move to the same one.
    this.server += Math.floor(Math.random() * (this.options.servers.length - 1))
    this.lastError = undefined
    this.status = 'connected'
    this.requests.resend() // before the room can add requests, which would be sent twice
    this.sample(ok.now, this.helloSentAt, 5)
    this.handler.welcome(ok, anew)
    this.handler.status('connected')
  }

  /** Sets the clock by the fastest response. While all are slow, it asks up to `more` times again. */
  private sample(time: string, sentAt: number, more: number) {
    if (!time) return
    const took = now() - sentAt
    const most = Date.parse(time) - sentAt
    // A slower response still counts if it proves the clock wrong, as after a sleep.
    if (most - took > this.ahead || most < this.ahead || took < this.roundTrip) {
      this.roundTrip = took
      this.ahead = most - took / 2
    }
    if (more && this.roundTrip > 250) this.askTime(more - 1)
  }

  private askTime(more: number) {
    const sentAt = now()
    this.request({ do: 'ping' }, { once: true }).then(
      ok => this.sample(ok.now, sentAt, more),
      () => undefined,
    )
  }

  private turnedAway(e: ConclaveError) {
    const { resume } = this.hello!
    // Otherwise an earlier copy of this hello may have joined, and only the same id gets that peer.
    if (e.retry === 'never' && e.code !== 'unauthenticated') this.hello = undefined
    if (resume && (e.code === 'session_ended' || (e.code === 'forbidden' && e.details.reason !== 'barred'))) {
      this.resume = undefined
      this.requests.drop(() => true, sessionEnded)
      this.handler.sessionLost(sessionEnded)
      return this.reconnect()
    }
    if (e.code === 'unauthenticated' && e.details.reason === 'revoked') return this.revoked(e)
    const error = e.code === 'unauthenticated' ? this.tokens.refused(e) : e
    if (!error) return this.reconnect()
    // A user who is back in the call may be here before LiveKit's webhook says so. Seven attempts take about 10 s.
    const mayBeBack = e.details.action === 'call' && !resume && this.failures < 7
    if (error.retry === 'never' && !mayBeBack) return this.close(error)
    return this.retry(error, Number(e.details.retry_after_ms ?? 0))
  }

  /** Asks for a token that the revocation does not cover, or ends the room if that was refused too. */
  private revoked(e: ConclaveError) {
    const pause = this.tokens.pauseAfterRevocation()
    if (pause > 0) this.retry(e, pause)
    else this.close(e)
  }

  /** The browser says that the network is gone. The socket would stay silent for a long time. */
  offline = () => {
    if (this.status === 'connected') this.lost(1006, 'the browser is offline')
  }

  /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
  lost(code = 1006, reason = '') {
    if (this.status === 'closed' || this.leaving) return
    if (code === 4105 && this.resume) {
      // Another page has taken over this peer: a copy of this tab, whose storage was copied, too. This one is a new peer.
      this.resume = { session: this.resume.session }
      return this.retry(new ConclaveError('conflict', 'another page has gone on as this peer'))
    }
    if (code >= 4100 && code < 4200) {
      const e = new ConclaveError(closeCodes[code] ?? 'unavailable', reason || `the server closed the connection with ${code}`)
      return code === 4100 ? this.revoked(e) : this.close(e)
    }
    if (code === 4002) this.delay = 0 // the node paces its clients itself
    this.retry(unavailable(reason || 'the servers could not be reached'))
  }

  private retry(e: ConclaveError, atLeast = 0) {
    this.drop()
    if (this.status === 'closed') return
    // After the loss of a node, all of its clients come. The jitter spreads them, and holders go first.
    const { handler } = this
    const delay = this.status === 'connected' && this.delay
    const pause = this.failures++
      ? Math.min(handler.holds() ? 260 : 3_300, 50 * 2 ** this.failures) * (0.5 + Math.random())
      : Math.random() * 50
    this.after(Math.max(pause, atLeast), () => {
      if (!delay || handler.holds() || handler.hasWrites() || this.requests.open.size) return void this.connect()
      this.isDelayed = true
      this.after(delay, () => this.reconnect())
    })
    this.tell(e)
  }

  /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
  private tell(e: ConclaveError) {
    const isNew = this.status === 'connected' || (this.status === 'connecting' && e.message !== this.lastError?.message)
    this.lastError = e
    if (this.status === 'connected') this.status = 'reconnecting'
    this.requests.drop(r => r.once, unavailable(e.message))
    if (isNew) this.handler.status(this.status, e)
  }

  private drop(code = givenUp) {
    const { socket } = this
    this.socket = undefined
    this.isDelayed = false
    this.liveness.disconnected()
    this.endRace?.()
    this.endRace = undefined
    this.attempt?.abort()
    clearTimeout(this.stepTimer)
    socket?.close(code)
  }

  private reconnect() {
    this.drop()
    void this.connect()
  }

  /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
  wake = () => {
    const { status } = this
    if (status === 'connected') this.liveness.probe(pingTimeout)
    else if (status === 'reconnecting' ? !this.socket && !this.endRace : status === 'connecting' && this.isPausing)
      this.reconnect()
  }

  /** One attempt to connect has failed, and the next has not begun. */
  private get isPausing() {
    return !!this.attempt?.signal.aborted
  }

  private check() {
    const time = now()
    // Timers stand still while a laptop sleeps, or an app is in the background.
    const slept = time > this.checkedAt + sleepGap
    this.checkedAt = time
    if (slept && this.status === 'connected') this.wake()
  }

  /** Calls a function later, unless the connection is closed before. */
  later(f: () => void, ms: number) {
    const timer = setTimeout(() => {
      this.timers.delete(timer)
      f()
    }, ms)
    this.timers.add(timer)
  }

  /** Leaves the room. The servers remove the peer at once. */
  async leave() {
    this.leaving = true
    if (this.status === 'connected') {
      const left = this.request({ do: 'leave' }).catch(() => undefined)
      await Promise.race([left, new Promise<void>(done => this.later(done, 1_000))])
    }
    this.close()
  }

  /** Ends the connection for good. Without an error, the app has left. */
  close(error?: ConclaveError) {
    if (this.status === 'closed') return
    this.status = 'closed'
    clearInterval(this.ticker)
    this.timers.forEach(clearTimeout)
    this.drop(1000)
    this.lastError = error
    this.requests.drop(() => true, error ?? roomLeft)
    this.handler.status('closed', error)
  }
}

const closeCodes: Partial<Record<number, ConclaveError['code']>> = {
  4100: 'unauthenticated',
  4101: 'forbidden',
  4102: 'forbidden',
  4103: 'session_ended',
  4104: 'bad_request',
} satisfies Partial<Record<Schemas['CloseCode'], Schemas['Code']>>

/** It need not be secret. React Native has no `crypto`, and its `Math.random` alone would repeat itself too soon. */
const randomId = () => [Date.now(), Math.random(), Math.random()].join('-')
