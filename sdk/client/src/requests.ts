import { now } from './clock.js'
import { ConclaveError, fromWire } from './errors.js'
import { byteLength, type Obj, stringify } from './json.js'
import type { RequestOf } from './protocol.js'
import type { Reply } from './wire.js'

/** @inMemory */
export interface RequestOptions {
  /** The request ends with its peer: the next peer of this client does not repeat it. */
  ofPeer?: boolean
  /** The request is neither repeated nor retried. It fails if it gets an error, or if the connection is lost. */
  once?: boolean
  /** Called with the id that the request is sent under. */
  numbered?: (id: number) => void
  /** Called when an `acquire` has to wait. */
  waiting?: () => void
  /** Ends the wait for the answer with this error. The signals of React Native cannot carry a reason. */
  stop?: { signal: AbortSignal; error: ConclaveError }
}

/** @inMemory */
interface Request extends RequestOptions {
  body: RequestOf
  /** Given when it is first sent, so that ids grow on the wire. A repeat has the same id and text. @inMemory */
  sent?: { id: number; text: string; repeats: number }
  sentAt: number
  resolve(ok?: Obj): void
  reject(e: ConclaveError): void
}

/** What the requests need of their connection. @inMemory */
export interface Line {
  isConnected(): boolean
  send(text: string): void
  /** Gives up the socket, and opens another one after a pause. */
  redial(e: ConclaveError, pause: number): void
  later(f: () => void, ms: number): void
  report(e: ConclaveError): void
}

/** The bounds of what is assumed about the uplink, in characters a millisecond. */
const slowest = 8
const fastest = 512

/** The requests that have no response yet. Each takes effect at most once, over any number of sockets. */
export class Requests {
  private lastId = 0
  /** How fast the last transaction has reached the server. */
  private uplink = slowest
  readonly open = new Set<Request>()
  /** The last id that was sent before the server was unavailable. */
  private unavailableUpTo?: number

  constructor(private readonly line: Line) {}

  nextId() {
    return ++this.lastId
  }

  /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
  add(body: RequestOf, options: RequestOptions = {}) {
    return new Promise<Obj | undefined>((resolve, reject) => {
      const r: Request = { ...options, body, sentAt: 0, resolve, reject }
      const { stop } = options
      this.open.add(r)
      if (this.line.isConnected()) this.transmit(r)
      const abandon = () => {
        if (!this.open.delete(r)) return
        reject(stop!.error)
        // If the servers grant the lock nevertheless, it is released then (see Locks).
        if (r.sent && body.do === 'acquire')
          this.add({ do: 'cancel', request: r.sent.id }, { ofPeer: true }).catch(() => undefined)
      }
      stop?.signal.addEventListener('abort', abandon, { once: true })
    })
  }

  /** Leaves the queues of all locks. The requests stay open, and their responses say how each wait has ended. */
  cancelWaits() {
    for (const r of this.open) if (r.sent && r.body.do === 'acquire') this.cast({ do: 'cancel', request: r.sent.id })
  }

  /** Sends something that is lost if there is no connection. */
  cast(body: RequestOf) {
    if (this.line.isConnected()) this.write(stringify({ id: this.nextId(), ...body }), e => this.line.report(e))
  }

  /** Sends all open requests over a new socket. Ids must grow, so those that have none yet go last. */
  resend() {
    this.unavailableUpTo = undefined
    this.uplink = slowest
    const order = (r: Request) => r.sent?.id ?? this.lastId + 1
    for (const r of [...this.open].sort((a, b) => order(a) - order(b))) this.transmit(r)
  }

  private transmit(r: Request) {
    if (r.sent) r.sent.repeats++
    else {
      const id = this.nextId()
      let text = stringify({ id, ...r.body })
      // Floors must not make a request too large.
      if (!r.once && text.length < 500_000) text = `${text.slice(0, -1)}${this.floorFields(id)}}`
      r.sent = { id, text, repeats: 0 }
      r.numbered?.(id)
    }
    r.sentAt = now()
    this.write(r.sent.text, e => this.open.delete(r) && r.reject(e))
  }

  /** Returns the fields with which a new request acknowledges the responses so far (W14). */
  private floorFields(id: number) {
    let floor = id
    let oldest = id
    for (const r of this.open) {
      if (!r.sent || r.once) continue
      oldest = Math.min(oldest, r.sent.id)
      if (r.sentAt < Infinity) floor = Math.min(floor, r.sent.id)
    }
    return `,"floor":${floor}${oldest < floor ? `,"wait_floor":${oldest}` : ''}`
  }

  /** Sends a frame, unless it is so large that the servers would end the connection. */
  private write(text: string, refuse: (e: ConclaveError) => void) {
    if (byteLength(text) > 2 << 20) refuse(new ConclaveError('limit_exceeded', 'a request can have at most 2 MiB'))
    else this.line.send(text)
  }

  /** Takes a frame that has an id. */
  answer(frame: Reply) {
    const r = [...this.open].find(r => r.sent?.id === frame.id)
    if (!r) {
      // Nobody waits for the response to a message that may be lost.
      if (frame.error && /^(bad|limit|forb)/.test(frame.error.code)) this.line.report(fromWire(frame.error))
    } else if (frame.waiting) {
      r.sentAt = Infinity
      r.waiting?.()
    } else if (frame.error) {
      const e = fromWire(frame.error)
      this.refused(r, e)
      if (e.code !== 'unavailable' || r.once || !this.line.isConnected()) return
      // A server that is unavailable twice in a row may be cut off from the leader.
      this.unavailableUpTo ??= this.lastId
      if (frame.id! > this.unavailableUpTo) this.line.redial(e, 0)
    } else {
      if (!r.once) this.unavailableUpTo = undefined
      if (r.body.do === 'txn')
        this.uplink = Math.min(fastest, Math.max(slowest, r.sent!.text.length / (now() - r.sentAt + 1)))
      this.open.delete(r)
      r.resolve(frame.ok)
    }
  }

  private refused(r: Request, e: ConclaveError) {
    const { repeats } = r.sent!
    const wait = Number(e.details.retry_after_ms ?? 0)
    // `safe` speaks only of this copy of the request: an earlier one may have been applied. Only a repeat under the
    // same id finds that out, and a socket answers each id once.
    const undecided = e.retry === 'safe' ? repeats > 0 : e.retry === 'unknown' && e.code === 'unknown_outcome'
    if (undecided && !r.once) return this.line.redial(e, wait + Math.random() * Math.min(2_000, 50 * 2 ** repeats))
    if (e.retry === 'safe' && !r.once && r.body.do !== 'txn') {
      // It was not applied, so it goes again as a new request.
      r.sent = undefined
      r.sentAt = Infinity
      const again = () => this.line.isConnected() && this.open.has(r) && !r.sent && this.transmit(r)
      return this.line.later(again, (50 + wait) * (1 + Math.random()))
    }
    this.open.delete(r)
    // The servers check that the user may be in the room before they look for an earlier copy, and other rights after.
    const isShutOut = e.code === 'forbidden' && (e.details.action === 'join' || e.details.reason === 'barred')
    if (!repeats || r.body.do !== 'txn') r.reject(e)
    // Another node may have accepted the first copy.
    else if (e.code === 'bad_request') r.reject(new ConclaveError('unknown_outcome', e.message, 'unknown', e.details))
    else r.reject(isShutOut ? mayBeApplied(e) : e)
  }

  /** Returns when the oldest request that should have a response was sent. */
  dueSince() {
    return [...this.open].reduce((oldest, r) => Math.min(oldest, r.sentAt), Infinity)
  }

  /** Returns how long a transaction of several writes may be: what the link carries in two seconds. */
  frameLength() {
    return 2_000 * this.uplink
  }

  /** Returns for how long a ping may have to wait behind the requests, even if the link has become half as fast. */
  backlog() {
    const length = [...this.open].reduce((sum, r) => sum + (r.sent && r.sentAt < Infinity ? r.sent.text.length : 0), 0)
    return Math.min(30_000, Math.floor(length / Math.max(slowest, this.uplink / 2)))
  }

  drop(which: (r: RequestOptions) => unknown, e: ConclaveError) {
    for (const r of this.open) {
      if (which(r) && this.open.delete(r)) r.reject(e)
    }
  }
}

/** The same error, for a write that the servers may have applied before. */
export const mayBeApplied = (e: ConclaveError) => new ConclaveError(e.code, e.message, 'unknown', e.details)
