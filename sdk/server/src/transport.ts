import { ConclaveError, parseJSON } from '@conclave/client'
import { badRequest, hasCode, toJSON } from './input.js'
import { withDigits } from './numbers.js'
import { Liveness } from './liveness.js'
import { type Sequence, withSequence } from './sequences.js'

/** One request to the HTTP API. */
export interface Call {
  method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE'
  /** The path below the room's own. */
  path?: string
  query?: Record<string, string | number | boolean | undefined>
  body?: object
  /** Applying the request twice does no harm, so it needs no `Idempotency-Key`. */
  repeatable?: boolean
  /** The `wait_ms` of an acquire. A retry asks for the rest of it. */
  wait?: number
  /** Replaces the backend's timeout. */
  timeout?: number
  /** If this many milliseconds pass without a response, later requests go to the next node. This one keeps waiting. */
  moveOnAfter?: number
  /** The request applies only to this session. */
  session?: string
  /** Called with the session that a read has found, even if it has no such key. */
  sawSession?: (session: string) => void
}

export interface TransportOptions {
  servers: string | string[]
  token: (room: string) => string | undefined | Promise<string | undefined>
  timeout: number
  fetch: (url: string, init: RequestInit) => Promise<Response>
}

/** A node gives up on a request after 4 s. One that takes longer than this is unreachable or frozen. */
const responseTimeout = 6_000
/** The servers check these before they look for an earlier copy of the request, so they say nothing about that copy. */
const notRemembered = ['unauthenticated', 'forbidden', 'no_session', 'session_ended']
/** The servers remember a response for ten minutes. A later retry could be applied again. */
const longestTimeout = 300_000

export const sleep = (ms: number) => new Promise<void>(done => setTimeout(done, ms))

/** Returns a random pause that doubles with each failure, up to about a second. */
export const backoff = (failures: number) => Math.min(1_000, 10 * 2 ** failures) * (0.5 + Math.random())

/** Reports whether an attempt has ended because its node fell silent. */
export const isSilence = (error: unknown) => error instanceof ConclaveError && error.details.reason === 'silent'

/** Sends requests, and retries them on the other nodes. All copies of a write carry the same `Idempotency-Key`. */
export class Transport {
  private readonly servers: string[]
  /** The index of the node in use. It moves on when that node fails. */
  private current: number
  private readonly liveness: Liveness
  /** The locks that are held. One whose session this backend ends itself does not count as lost. */
  readonly grants = new Set<{ room: string; endedHere: boolean }>()

  constructor(readonly options: TransportOptions) {
    this.servers = [options.servers ?? []]
      .flat()
      .flatMap(s => String(s).split(','))
      .map(s => s.trim().replace(/\/+$/, ''))
    if (!this.servers.length || !this.servers.every(s => /^https?:\/\/[^/\s@]+(\/\S*)?$/.test(s))) {
      throw badRequest('servers: must be one or more URLs that begin with http:// or https://, without a password')
    }
    if (!(options.timeout > 0 && options.timeout <= longestTimeout)) {
      throw badRequest(`timeout: must be from 1 to ${longestTimeout} milliseconds, not ${options.timeout}`)
    }
    this.current = Math.floor(Math.random() * this.servers.length)
    this.liveness = new Liveness(this.servers, options.fetch)
  }

  /** Repeats a request until it has a final response or its time is up. */
  request<T>(room: string, roomPath: string, call: Call): Promise<T> {
    const isWrite = call.method !== 'GET' && !call.repeatable
    return isWrite ? withSequence(keys => this.repeat(room, roomPath, call, keys)) : this.repeat(room, roomPath, call)
  }

  /** Only a write has `keys`. */
  private async repeat<T>(room: string, roomPath: string, call: Call, keys?: Sequence): Promise<T> {
    const { method, wait = 0, timeout = this.options.timeout } = call
    const begun = Date.now()
    const deadline = begun + timeout + wait
    const retryFor = Math.max(timeout, wait + Math.min(timeout, 1_000))
    const query = Object.entries(call.query ?? {}).flatMap(([k, v]) => (v === undefined ? [] : [[k, String(v)]]))
    const path = `${roomPath}${call.path ?? ''}${query.length ? `?${new URLSearchParams(query)}` : ''}`
    let body = call.body && withDigits(toJSON(call.body))
    const headers = new Headers(body ? { 'Content-Type': 'application/json' } : {})
    keys?.number(headers)
    if (call.session) headers.set('Conclave-Session', call.session)

    let uncertain = false // an earlier attempt may have been applied
    for (let failures = 0; ; failures++) {
      const node = this.current
      try {
        const token = await this.options.token(room)
        if (token) headers.set('Authorization', `Bearer ${token.trim()}`)
      } catch (error) {
        throw uncertain ? unknownOutcome(`no token for a retry: ${error}`) : error
      }
      const left = wait && Math.max(1, begun + wait - Date.now())
      if (wait && failures) {
        // A new request is as safe as a repeat: its owner gets the same grant, or the same place in the queue.
        body = toJSON({ ...call.body, wait_ms: Math.min(wait, left) })
        keys?.number(headers)
      }
      const patience = Math.max(1, Math.min(deadline - Date.now(), responseTimeout + left))
      const attempt = this.exchange(node, path, { method, headers, body }, patience, call)
      const moving = call.moveOnAfter && setTimeout(() => this.leave(node), call.moveOnAfter)
      const result = await attempt
        .finally(() => clearTimeout(moving))
        .catch(error => {
          throw uncertain ? unknownOutcome(`a retry could not be sent: ${error}`) : error
        })
      if (!(result instanceof ConclaveError)) return result as T
      if (result.retry === 'never') {
        throw uncertain && hasCode(result, ...notRemembered) ? unknownOutcome(result.message) : result
      }
      if (wait && isSilence(result)) throw result // the lock asks again
      uncertain ||= !!keys && result.retry === 'unknown'
      if (result.code !== 'rate_limited') this.leave(node)
      const pause = Number(result.details.retry_after_ms ?? 0) + backoff(failures)
      if (Date.now() + pause >= begun + retryFor) {
        const message = `no success within ${retryFor} ms: ${result.message}`
        const code = result.code === 'unknown_outcome' ? 'unavailable' : result.code
        throw uncertain ? unknownOutcome(message) : new ConclaveError(code, message, 'safe', result.details)
      }
      await sleep(pause)
    }
  }

  private leave(node: number): void {
    if (this.current === node) this.current = (node + 1) % this.servers.length
  }

  /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
  private async exchange(node: number, path: string, init: RequestInit, patience: number, call: Call): Promise<object> {
    const server = this.servers[node]!
    const { fetch } = this.options // Workers reject a call of fetch as a method
    const stop = new AbortController()
    const timer = setTimeout(() => stop.abort(), patience)
    let silent = false
    const unwatch = this.liveness.watch(node, successor => {
      if (this.current === node) this.current = successor
      silent = true
      stop.abort()
    })
    // Without `cache`, Next.js may serve a read from its own cache.
    const request: RequestInit = { ...init, cache: 'no-store', redirect: 'manual' }
    try {
      const response = await fetch(server + path, { ...request, signal: stop.signal })
      this.liveness.heardFrom(node)
      const session = response.headers?.get('Conclave-Session')
      if (session) call.sawSession?.(session)
      return interpret(server, response.status, await response.text())
    } catch (error) {
      if (silent) return new ConclaveError('unavailable', `${server} has fallen silent`, 'unknown', { reason: 'silent' })
      // Next.js throws errors with a digest to learn that a page is dynamic. They must reach it unchanged.
      if (Object(error).digest !== undefined || !canBuild(server + path, request)) throw error
      const { code, cause = error } = Object(error) as { code?: string; cause?: { code?: string } }
      const neverSent = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|ConnectionRefused)$/.test(`${code ?? Object(cause).code}`)
      const reason = stop.signal.aborted ? `it took more than ${patience} ms` : cause
      return new ConclaveError('unavailable', `no response from ${server}: ${reason}`, neverSent ? 'safe' : 'unknown')
    } finally {
      clearTimeout(timer)
      unwatch()
    }
  }
}

/** Reports whether the runtime accepts a request. Workers with an older compatibility date refuse `cache`. */
function canBuild(url: string, init: RequestInit): boolean {
  try {
    return !!new Request(url, init)
  } catch {
    return false
  }
}

const unknownOutcome = (message: string) =>
  new ConclaveError('unknown_outcome', `${message}; the write may have been applied`, 'unknown')

function interpret(server: string, status: number, text: string): object {
  let body: Record<string, any> | undefined
  try {
    body = parseJSON(text)
  } catch {
    // It is reported below.
  }
  if (body && typeof body === 'object' && status < 300) return body
  if (body?.code === 'no_session')
    body.detail = 'the room has no live session; use room(name, { lasting: true }) for a persistent one, or call open()'
  if (body?.code && body.retry) return new ConclaveError(body.code, body.detail, body.retry, body.details)
  const message = `${server} responded with the status ${status}, but not as a Conclave node does: ${text.slice(0, 80)}`
  // A proxy may report an error after it has forwarded the request.
  const retry = status >= 500 || status < 300 ? 'unknown' : status === 429 ? 'safe' : 'never'
  return new ConclaveError('unavailable', message, retry)
}
