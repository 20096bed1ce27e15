import { ConclaveError, type Entry, type Lock, type Peer, parseJSON, type RoomEvent } from '@conclave/client'
import { senderFor } from './attempt.js'
import { isEventStream, linesOf } from './event-stream.js'
import { badRequest } from './input.js'
import { type RoomPrefix, selection } from './list-rooms.js'
import { checkOptions } from './options.js'
import { interpret, isFinalRefusal } from './outcome.js'
import { backoff, sleep, stopwatch, unlessAborted } from './time.js'
import { askForToken, bearer, isRevoked, revokedFor } from './token-function.js'
import type { Transport } from './transport.js'

/** What to watch in each room. Without options, that is everything. The start and end of a session always arrive. */
export interface WatchRoomsOptions {
  /** Keys, or prefixes followed by `*`. */
  keys?: string[]
  /** The store of `keys`, instead of `default`. Without `keys`, all of its keys. */
  store?: string
  /** Topics of messages, or prefixes followed by `*`. */
  topics?: string[]
  types?: ('put' | 'delete' | 'lock' | 'peer' | 'message' | 'session')[]
  /** Ends the loop with the signal's reason, also while it waits. */
  signal?: AbortSignal
}

/**
 * What `watchRooms` yields:
 *
 * - `state` replaces whatever you have of the room. After a gap in its events, `reset` says why.
 * - `events` are those of one revision. A session that starts during the watch has no `state`: it begins empty.
 * - `ended` follows the session's last events, unless those were missed.
 * - `synced` comes once, when you have the state of every room.
 * - `missed` says that you may lack events of sessions that have ended, even of whole ones. It has no room.
 */
export type RoomUpdate =
  | {
      type: 'state'
      room: string
      session: string
      rev: number
      entries: Entry<any>[]
      peers: Peer[]
      locks: NamedLock[]
      reset?: string
    }
  | { type: 'events'; room: string; session: string; rev: number; events: RoomEvent[] }
  | { type: 'ended'; room: string; session: string }
  | { type: 'synced'; rev: number }
  | { type: 'missed' }

type NamedLock = Lock & { store: string; key: string }

interface Page {
  session: string | null
  stores: Record<string, Entry[]>
  peers: Peer[]
  locks: NamedLock[]
}

/** A frame of `GET /v1/events`. */
interface Frame {
  room: string
  rev: number
  more?: boolean
  live?: Record<string, string>
  missed?: true
  reset?: string
  snapshot?: Page
  events?: RoomEvent[]
  synced?: true
}

/** A node responds within its deadline of 4 s, and then sends a frame at least every 20 s. */
const responseTimeout = 6_000
const longestSilence = 45_000
/** After so many connections that end at a frame which is not JSON, the watch gives up. */
const mostUnreadable = 5
/** A watch that has not resumed after this long has an outage. */
const promptResume = 2_000

/** A stream has stalled. That is an outage already, however promptly the watch resumes. */
class Silence extends ConclaveError {}

/** Checks the arguments at once, and connects when the loop begins. */
export function watchRooms(transport: Transport, prefix: RoomPrefix, options?: WatchRoomsOptions) {
  checkOptions('watchRooms', options, ['keys', 'store', 'topics', 'types', 'signal'])
  const { signal, ...filter } = options ?? {}
  if (signal !== undefined && typeof signal?.aborted !== 'boolean') throw badRequest('signal: must be an AbortSignal')
  const { pattern, query } = selection(prefix, filter)
  return new EventWatch(transport, pattern, `/v1/events?${query}`, new Sessions(), signal).updates()
}

/** Turns the frames of a stream into what its watch yields. */
export interface FrameReader<F, Update> {
  /** A new connection has begun. */
  forgetPages(): void
  receive(frame: F): Iterable<Update>
}

/** Follows one stream after another, each from the last id of the one before. */
export class EventWatch<F extends { events?: unknown }, Update> {
  private lastId?: string
  private failures = 0
  private unreadable = 0
  /** Since the last frame, the watch has waited for the second of a revocation to pass. */
  private hasOutwaitedRevocation = false
  /** From the end of a stream to the next frame: the latest failure, and the timer that logs it. */
  private outage?: { cause: ConclaveError; timer: ReturnType<typeof setTimeout> }

  constructor(
    private readonly transport: Transport,
    private readonly pattern: string,
    private readonly path: string,
    private readonly copy: FrameReader<F, Update>,
    private readonly signal = new AbortController().signal,
  ) {}

  async *updates(): AsyncGenerator<Update, void, undefined> {
    try {
      yield* this.followAll()
    } finally {
      this.endOutage()
    }
  }

  private async *followAll(): AsyncGenerator<Update, void, undefined> {
    const { servers, options } = this.transport
    const age = stopwatch()
    let wasRefused = false
    for (let node = Math.floor(Math.random() * servers.length); ; node = (node + 1) % servers.length) {
      const error = yield* this.follow(node)
      this.signal.throwIfAborted()
      // The token may have expired on its way, so the token function gets a second chance.
      const mayBeStale: boolean = error.code === 'unauthenticated' && !(wasRefused && this.failures > 0)
      const outwaits = isRevoked(error) && !options.isTokenFixed && !this.hasOutwaitedRevocation
      this.hasOutwaitedRevocation ||= outwaits
      wasRefused = error.code === 'unauthenticated' && isFinalRefusal(error)
      if (isFinalRefusal(error) && !mayBeStale && !outwaits) throw error
      const pause = (outwaits ? revokedFor : Number(error.details.retry_after_ms ?? 0)) + backoff(this.failures++)
      if (!this.lastId && age() + pause >= options.timeout) throw error
      this.noteOutage(error)
      await unlessAborted(this.signal, sleep(pause))
    }
  }

  /** It takes a timer, because the next attempt, or its token function, may hang. */
  private noteOutage(cause: ConclaveError): void {
    const delay = cause instanceof Silence ? 0 : promptResume
    const state = this.lastId ? 'is interrupted' : 'cannot connect'
    const log = () => this.warn(`${state}, and keeps trying: ${JSON.stringify(this.outage?.cause.message)}`)
    this.outage = { cause, timer: this.outage?.timer ?? setTimeout(log, delay) }
  }

  private endOutage(): void {
    clearTimeout(this.outage?.timer)
    this.outage = undefined
  }

  private warn(text: string): void {
    console.warn(`conclave: the watch of the rooms ${JSON.stringify(this.pattern)} ${text}`)
  }

  /** Yields the updates of one connection, and returns why it has ended. */
  private async *follow(node: number): AsyncGenerator<Update, ConclaveError, undefined> {
    const server = this.transport.servers[node]!
    const headers = await this.headers()
    if (headers instanceof ConclaveError) return headers
    const send = senderFor(this.transport.options.fetch, server)
    const attempt = send({ method: 'GET', path: this.path, headers, mayWait: true })
    const hangUp = () => attempt.abort()
    this.signal.addEventListener('abort', hangUp)
    let timer = setTimeout(hangUp, responseTimeout)
    let silence: Silence | undefined
    const giveUp = (why: string) => {
      silence = new Silence('unavailable', `${server} ${why}`, 'safe')
      hangUp()
    }
    const stopProbes = this.transport.liveness.watch(node, () => giveUp('has fallen silent'))
    try {
      const response = await attempt.response
      if (!isEventStream(response.headers?.get('Content-Type'))) {
        return interpret(server, response, await response.text(), 'no field') as ConclaveError
      }
      if (!response.body) return badRequest('fetch: its response has no body to read events from')
      this.copy.forgetPages()
      let id = this.lastId // not all frames have one
      for await (const lines of linesOf(response)) {
        clearTimeout(timer) // the loop's body may take any time
        for (const line of lines) {
          if (line.startsWith('id: ')) id = line.slice('id: '.length)
          if (!line.startsWith('data: ')) continue
          const frame = parseJSON(line.slice('data: '.length)) as unknown as F
          this.lastId = id
          this.failures = 0
          this.hasOutwaitedRevocation = false
          if (this.outage) this.endOutage()
          if (frame.events) this.unreadable = 0
          for (const update of this.copy.receive(frame)) {
            this.signal.throwIfAborted()
            yield update
          }
        }
        timer = setTimeout(() => giveUp(`has sent nothing for ${longestSilence / 1000} s`), longestSilence)
      }
      return new ConclaveError('unavailable', `${server} has ended the stream`, 'safe')
    } catch (error) {
      if (silence) return silence
      if (error instanceof SyntaxError && ++this.unreadable >= mostUnreadable) {
        return new ConclaveError('internal', `the stream from ${server} is garbled: ${error}`, 'never')
      }
      return new ConclaveError('unavailable', `no events from ${server}: ${Object(error).cause ?? error}`, 'safe')
    } finally {
      clearTimeout(timer)
      stopProbes()
      this.signal.removeEventListener('abort', hangUp)
      hangUp()
    }
  }

  /** A failure of the token function is an outage like any other, unless it says stop. */
  private async headers(): Promise<Record<string, string> | ConclaveError> {
    const headers: Record<string, string> = this.lastId ? { 'Last-Event-ID': this.lastId } : {}
    const { options } = this.transport
    const asked = askForToken(() => options.token(this.pattern), options.timeout)
    const token = await unlessAborted(this.signal, Promise.resolve(asked))
    if (token instanceof ConclaveError) return token
    return token ? { ...headers, Authorization: bearer(token) } : headers
  }
}

/** Turns frames into updates. It knows the session of each room, and so can tell which have ended. */
class Sessions {
  private readonly sessions = new Map<string, string>()
  private isSynced = false
  private live = new Map<string, string>()
  private pages: Page[] = []
  private reset?: string

  forgetPages(): void {
    this.live = new Map()
    this.pages = []
    this.reset = undefined
  }

  *receive({ room, rev, more, live, missed, reset, snapshot, events, synced }: Frame): Generator<RoomUpdate> {
    if (live) {
      for (const [name, session] of Object.entries(live)) this.live.set(name, session)
      if (missed) yield { type: 'missed' }
      if (more) return
      for (const name of [...this.sessions.keys()]) yield* this.endUnless(name, this.live.get(name))
      this.forgetPages()
    } else if (reset) {
      this.reset = reset
    } else if (snapshot) {
      this.pages.push(snapshot)
      if (!more) yield* this.replace(room, snapshot.session, rev)
    } else if (events) {
      yield* this.change(room, events, rev)
    } else if (synced && !this.isSynced) {
      this.isSynced = true
      yield { type: 'synced', rev }
    }
  }

  private *replace(room: string, session: string | null, rev: number): Generator<RoomUpdate> {
    const { pages, reset } = this
    this.forgetPages()
    if (reset && !session) yield { type: 'missed' } // the room has ended, so no state can report this gap
    yield* this.endUnless(room, session)
    if (!session) return
    this.sessions.set(room, session)
    const stores = pages.flatMap(page => Object.entries(page.stores))
    const entries = stores.flatMap(([store, list]) => list.map(entry => Object.assign(entry, { store })))
    const peers = pages.flatMap(page => page.peers)
    const locks = pages.flatMap(page => page.locks)
    yield { type: 'state', room, session, rev, entries, peers, locks, ...(reset && { reset }) }
  }

  private *change(room: string, events: RoomEvent[], rev: number): Generator<RoomUpdate> {
    let hasEnded = false
    for (const event of events) {
      if (event.type !== 'session') continue
      yield* this.endUnless(room, event.session)
      this.sessions.set(room, event.session)
      hasEnded = event.state === 'ended'
    }
    yield { type: 'events', room, session: this.sessions.get(room)!, rev, events }
    if (hasEnded) yield* this.endUnless(room, null)
  }

  private *endUnless(room: string, live?: string | null): Generator<RoomUpdate> {
    const session = this.sessions.get(room)
    if (session === undefined || session === live) return
    this.sessions.delete(room)
    yield { type: 'ended', room, session }
  }
}
