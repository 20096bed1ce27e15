import { ConclaveError } from '@conclave/client'
import {
  type Attempt,
  direct,
  failedToConnect,
  fetchOptions,
  isForFramework,
  lacksFiles,
  type Outgoing,
  type Send,
  timeoutHint,
} from './attempt.js'
import { Batcher, batchingSender, batchKinds, partLength } from './batch.js'
import { OrderedBatch, returned } from './batch-ordered.js'
import type { Fetch } from './fetch.js'
import { badRequest, hasCode, toJSON } from './input.js'
import { withDigits } from './numbers.js'
import { Liveness } from './liveness.js'
import { type Candidate, type QueuedWrite, type Turn, WriteOrder } from './order.js'
import { interpret, isFinalRefusal, unknownOutcome, verdict, withdrawn } from './outcome.js'
import { type Kind, type Queues, queuesFor, type Ticket, tooManyCalls } from './queue.js'
import { type Renewal, Repeats } from './repeats.js'
import { canShare } from './runtime.js'
import { borrowSequence, type Loan } from './sequences.js'
import { backoff, sleep, stopwatch, unlessAborted } from './time.js'
import { askForToken, type TokenOutcome } from './token-function.js'

/** One request to the HTTP API. */
export interface Call {
  method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE'
  /** The path below the room's own. */
  path?: string
  query?: Record<string, string | number | boolean | undefined>
  body?: object
  /** A field that every success of this call has. Default: `rev`. */
  returns?: string
  /** The refusals that also hold for the earlier attempts. Default: those that the servers remember. */
  settledBy?: string[]
  /** Applying the request twice does no harm, so it needs no `Idempotency-Key`. */
  repeatable?: boolean
  /** The servers remember no response, so an attempt that may have been applied is the last one. */
  once?: boolean
  /** A transaction writes other rooms. No room remembers its response. */
  spansRooms?: boolean
  /** How the call queues. Without it, the call is sent at once. */
  kind?: Kind
  /** The call is never part of a batch, because its response is likely to be large. */
  goesAlone?: boolean
  /** How long an acquire waits. The transport sets the `wait_ms` of each request. */
  wait?: number
  /** The response is a whole list, which may take `wholeListTime` longer than the timeout. */
  isLarge?: boolean
  /** Replaces the backend's timeout. */
  timeout?: number
  /** The call renews a lock, so an attempt that goes unanswered is repeated at the next node. */
  renewal?: Renewal
  /** Ends the call with its reason, whatever has become of the request. */
  signal?: AbortSignal
  /** Ends the call before its next request. One that is on its way still gets its response. */
  withdraw?: AbortSignal
  /** The request applies only to this session. */
  session?: string
  /** The request applies only while these locks are held: the header `Conclave-Fences`. */
  fences?: string
  /** The call writes one key, and keeps its place among the other such writes. */
  ordered?: { order: WriteOrder; key: string; isAdd: boolean }
  /** Called with the session that a read has found, even if it has no such key. */
  sawSession?: (session: string) => void
}

export interface TransportOptions {
  servers: string | string[]
  token: (room: string) => string | undefined | Promise<string | undefined>
  timeout: number
  fetch: Fetch
}

/** The attempts of one call that have no response yet. */
type OpenAttempts = Set<Attempt>

/** A call that has not ended. */
interface Running {
  open: OpenAttempts
  /** Returns the milliseconds since the call began, including its time in the queue. */
  age: () => number
  /** Absent if the call does not queue. */
  ticket?: Ticket
  /** Absent if the call has no order. */
  write?: QueuedWrite
  /** A write borrows a sequence only once it has a slot, because its room stores a floor for each. */
  loan?: Loan
}

/** How many milliseconds an attempt gets for its response. */
interface Patience {
  usual: number
  /** The limit while the attempt may still be waiting for a DNS lookup. */
  most: number
}

/** A node gives up on a request after 4 s. One that takes longer than this is unreachable or frozen. */
const responseTimeout = 6_000
const wholeListTime = 60_000
/** The servers remember a response for ten minutes. A later retry could be applied again. */
export const longestTimeout = 300_000
/**
 * A long wait for a lock asks again after each round, because behind a proxy nothing else tells a silent node from a busy
 * lock. A new request gets its owner's grant, or its owner's place in the queue. The rounds overlap, so that the lock
 * cannot pass the waiter by between two of them.
 */
const waitRound = 13_000
const longestRequest = waitRound + 2_000
/** A retry that takes longer than this no longer keeps the next one waiting. */
const longestTurn = 1_000
/** A token function that takes longer than this may hang, or may itself be waiting in the queue. */
const slowToken = 1_000
/** A retry with less time could be cut off, which would turn a clear refusal into an unknown outcome. */
const shortestRetry = (timeout: number) => Math.min(timeout / 10, 500)

/** Returns the error of a call that has got no slot. */
const unsent = (call: Call) => (call.withdraw?.aborted ? withdrawn() : tooManyCalls())

/** Returns the error of a write that gets no turn among those of its key. */
function missedTurn(turn: 'late' | 'overtaken', previous?: ConclaveError): ConclaveError {
  const late = 'the write timed out before its turn among the writes of its key; the nodes may be slow or down'
  const message = turn === 'late' ? late : 'the write was not retried, because a later one of its key has succeeded'
  if (!previous) return new ConclaveError('unavailable', message, 'safe')
  return new ConclaveError(previous.code, `${message}: ${previous.message}`, previous.retry, previous.details)
}

/** Reports whether an attempt has ended because its node fell silent. */
export const isSilence = (error: unknown) => error instanceof ConclaveError && error.details.reason === 'silent'

/** Reports whether another node may do better. It has no open connections, and new ones may be slow or impossible. */
const blamesNode = ({ code, details }: ConclaveError) =>
  code !== 'rate_limited' &&
  code !== 'unauthenticated' &&
  details.reason !== 'slow_connection' &&
  details.reason !== 'no_files'

/** Sends requests, and retries them on the other nodes. All copies of a write carry the same `Idempotency-Key`. */
export class Transport {
  readonly servers: string[]
  /** The index of the node in use. It moves on when that node fails. */
  current: number
  private readonly liveness: Liveness
  readonly queues?: Queues
  private readonly order = canShare() ? new WriteOrder() : undefined
  readonly repeats = new Repeats()
  private readonly senders: ReturnType<typeof batchingSender>[] = []
  /** When each node has last served a request. */
  private readonly servedAt: number[] = []
  /** When the present turn of a retry on each node ends. See `takeTurn`. */
  private readonly turnEnds: number[] = []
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
    this.queues = queuesFor(this.servers)
  }

  /** Returns the order of a new handle's writes. On edge runtimes, one request must not wait for another's write. */
  orderOfHandle(): WriteOrder {
    return this.order ?? new WriteOrder()
  }

  /** Repeats a request until it has a final response or its time is up, by the rules H1 to H5 of writing-a-client.md. */
  async request<T>(room: string, roomPath: string, call: Call): Promise<T> {
    const open: OpenAttempts = new Set()
    try {
      const result = this.start<T>(room, roomPath, call, open)
      return await (call.signal ? unlessAborted(call.signal, result) : result)
    } finally {
      // These are the request of a wait's previous round, or the other attempts of a renewal.
      if (!call.renewal?.hasLaterAttempts) for (const attempt of open) attempt.abort()
    }
  }

  /** Waits for the call's first slot. A write behind others of its key gets one only with its turn. */
  private async start<T>(room: string, roomPath: string, call: Call, open: OpenAttempts): Promise<T> {
    const ticket = call.kind && this.queues?.ticket(room, call.kind)
    const write = call.ordered?.order.enter(call.ordered.key, call.ordered.isAdd)
    const running: Running = { open, ticket, write, age: stopwatch() }
    const timeout = call.timeout ?? this.options.timeout
    try {
      if (write?.isInBacklog && (await write.wait(timeout)) === 'late') throw missedTurn('late')
      const slot = !ticket || write?.mustWait || ticket.takeSlot(timeout - running.age(), call.withdraw)
      if (slot !== true && !(await slot)) throw unsent(call)
      return await this.repeat<T>(room, roomPath, call, running)
    } finally {
      running.loan?.giveBack()
      ticket?.end()
      write?.end()
    }
  }

  private async repeat<T>(room: string, roomPath: string, call: Call, running: Running): Promise<T> {
    const { method, wait = 0, timeout = this.options.timeout, settledBy } = call
    const { open, age, ticket, write } = running
    const needsKey = method !== 'GET' && !call.repeatable && !call.once
    const retryFor = Math.max(timeout, wait + Math.min(timeout, 1_000))
    const path = `${roomPath}${call.path ?? ''}${queryString(call.query)}`
    let body = call.body && !wait ? withDigits(toJSON(call.body)) : undefined
    const headers: Record<string, string> = call.body ? { 'Content-Type': 'application/json' } : {}
    if (call.session) headers['Conclave-Session'] = call.session
    if (call.fences) headers['Conclave-Fences'] = call.fences
    const batch = call.kind && !call.goesAlone ? batchKinds[call.kind] : undefined

    let unsure = false // an earlier attempt may have been applied
    let queued = false // a round of the wait has passed
    let previous: ConclaveError | undefined // of the latest attempt
    // A lock may wait for ever, but not for its token function.
    const tokenTime = call.renewal ? timeout : Math.min(timeout, this.options.timeout)
    let tokenDue: number | undefined // the age by which the function must succeed
    const regainSlot = async () => {
      if (ticket && !(await ticket.takeSlot(timeout - age(), call.withdraw))) throw verdict(unsent(call), unsure)
    }
    for (let failures = 0; ; ) {
      let node = this.current
      // `nodeFetch` shares its lookups, so its retries need no turns.
      const takesTurns = previous?.details.reason === 'slow_connection' && !(direct in this.options.fetch)
      const endTurn = takesTurns ? await this.takeTurn(node, (retryFor - age()) / 2) : undefined
      let result: object | undefined
      try {
        tokenDue ??= Math.min(age() + tokenTime, timeout + wait)
        const token = await this.token(room, ticket, tokenDue - age())
        if (token instanceof ConclaveError) {
          result = token
          call.renewal?.noToken?.(token)
        } else {
          tokenDue = undefined
          if (token) headers.Authorization = bearer(token)
        }
      } catch (error) {
        if (!unsure && !queued) throw error
        throw hasCode(error, 'forbidden') ? verdict(error, true) : unknownOutcome(`no token for a retry: ${error}`)
      }
      let together: OrderedBatch | undefined
      if (write && !result) {
        const length = call.goesAlone ? Infinity : partLength(path, body)
        const own = { token: headers.Authorization, lasting: !!call.query?.lasting, length, ticket }
        const next = write.wait(timeout - age(), own)
        const turn = next instanceof Promise ? await next : next
        if (turn === 'again') continue
        if (turn === 'late' || turn === 'overtaken') throw verdict(missedTurn(turn, previous), unsure)
        if (!ticket?.hasSlot) await regainSlot()
        together = this.batchFor(write, turn, own)
        node = together?.node ?? this.current
      } else if (!result) await regainSlot()
      call.signal?.throwIfAborted()
      if (call.withdraw?.aborted) throw verdict(withdrawn(), unsure)
      // Even "not applied" may be the response to a proxy's own repeat, so no write is retried this late.
      if (previous && needsKey && !wait && age() >= longestTimeout) throw verdict(previous, unsure, settledBy)
      const left = wait && (failures || queued ? Math.max(1, Math.floor(wait - age())) : wait)
      const asked = Math.min(left, longestRequest)
      if (wait) body = toJSON({ ...call.body, wait_ms: asked })
      // Each request of a wait has a new key, because the servers remember how the last one has ended.
      if (needsKey && !result && (wait || !running.loan)) {
        running.loan ??= borrowSequence(call.spansRooms ? '' : room)
        running.loan.keys.number(headers)
      }
      if (!result) {
        const most = Math.max(1, timeout + wait - age()) + (call.isLarge ? wholeListTime : 0)
        const patience = { usual: call.isLarge ? most : Math.min(most, responseTimeout + asked), most }
        const request = { method, path, headers, body, mayWait: wait > 0, batch, withdraw: call.withdraw }
        const inBatch = write && together?.send.bind(together, write)
        const send = (to: number) => this.exchange(to, request, patience, call, open, inBatch)
        const attempt = call.renewal ? this.renew(call.renewal, node, send) : send(node)
        result = await this.follow(attempt, left > asked).catch(error => {
          throw unsure ? unknownOutcome(`a retry could not be sent: ${error}`) : error
        })
      }
      endTurn?.()
      write?.landed(result === returned ? 'returned' : result instanceof ConclaveError ? 'failed' : 'applied')
      if (result === returned) {
        ticket?.freeSlot()
        continue
      }
      call.signal?.throwIfAborted()
      if (!result) {
        queued = true
        failures = 0
        continue
      }
      if (!(result instanceof ConclaveError)) return result as T
      if (wait && isSilence(result)) throw result // the lock asks again
      if (call.once && result.retry === 'unknown') throw verdict(result, true)
      if (call.renewal?.isOver()) throw verdict(result, false)
      // A waiter outlasts a restart of its proxy. Its own earlier request may be what has filled the queue.
      const waitsOn = wait && (unsure || queued) && (!isFinalRefusal(result) || result.code === 'limit_exceeded')
      if (result.retry === 'never' && !waitsOn) throw verdict(result, unsure, settledBy)
      unsure ||= needsKey && result.retry === 'unknown'
      if (call.withdraw?.aborted) throw verdict(withdrawn(), unsure)
      if (blamesNode(result)) this.leave(node)
      // Only the first write of a batch backs off, so that the others are ready to share its next one.
      const pause = Number(result.details.retry_after_ms ?? 0) + (together && write?.follows ? 0 : backoff(failures))
      failures++
      if (tokenDue !== undefined && age() + pause + shortestRetry(tokenTime) >= tokenDue) {
        if (!unsure && !queued) throw result
        tokenDue = undefined
      }
      if (age() + pause + shortestRetry(timeout) >= retryFor) {
        const { code, message, retry, details } = result
        const last = new ConclaveError(code, `no success within ${retryFor} ms: ${message}`, retry, details)
        throw verdict(last, unsure || queued, settledBy)
      }
      previous = result
      ticket?.freeSlot()
      await sleep(pause)
      if (!write?.mustWait) await regainSlot()
    }
  }

  /** Returns the batch in which a write's attempt travels with others of its key, if there is one. */
  private batchFor(write: QueuedWrite, turn: Turn, own: Candidate): OrderedBatch | undefined {
    if (turn !== 'first') return turn instanceof OrderedBatch ? turn : undefined
    return write.lead(own, () => {
      const sender = this.senderTo(this.current)
      const takesBatches = sender instanceof Batcher && !sender.isPaused('writes')
      return takesBatches ? new OrderedBatch(sender, this.current, write) : undefined
    })
  }

  private senderTo(node: number): ReturnType<typeof batchingSender> {
    this.senders[node] ??= batchingSender(this.options.fetch, this.servers[node]!)
    return this.senders[node]
  }

  /** Returns the token for an attempt. If that takes long, the call gives its slot to the others. */
  private token(room: string, ticket: Ticket | undefined, patience: number): TokenOutcome | Promise<TokenOutcome> {
    const token = askForToken(() => this.options.token(room), patience)
    if (!ticket || !(token instanceof Promise)) return token
    const timer = setTimeout(() => ticket.hasSlot && ticket.end(), slowToken)
    return token.finally(() => clearTimeout(timer))
  }

  /** Sends an attempt of a single renewal, and each of its repeats to the next node. They share the call's slot. */
  private renew(renewal: Renewal, first: number, send: (node: number) => Promise<object>): Promise<object> {
    let node = first
    return this.repeats.untilAnswered(renewal, isRepeat => {
      if (isRepeat) {
        this.leave(node)
        node = this.current
      }
      return send(node)
    })
  }

  /**
   * Waits for the result of an attempt. With `oneRound`, it returns nothing when the round is over. The request then
   * stays open, and if it still gets the lock, so does the next one.
   */
  private follow(attempt: Promise<object>, oneRound: boolean) {
    if (!oneRound) return attempt
    let timer: ReturnType<typeof setTimeout> | undefined
    const roundOver = new Promise<undefined>(done => {
      timer = setTimeout(() => done(undefined), waitRound)
    })
    return Promise.race([attempt, roundOver]).finally(() => clearTimeout(timer))
  }

  /**
   * Lets retries go to a node one at a time, so that each finds an idle connection. Otherwise `fetch` would open new
   * ones, with a slow lookup for each. It waits for at most `patience` milliseconds, and returns a function that ends
   * the turn. It polls, because Workers let requests share no promise.
   */
  private async takeTurn(node: number, patience: number): Promise<() => void> {
    const waited = stopwatch()
    while (performance.now() < (this.turnEnds[node] ?? 0) && waited() < patience) await sleep(backoff(0))
    const end = performance.now() + longestTurn
    this.turnEnds[node] = end
    return () => {
      if (this.turnEnds[node] === end) this.turnEnds[node] = 0
    }
  }

  leave(node: number): void {
    if (this.current === node) this.current = (node + 1) % this.servers.length
  }

  /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
  private async exchange(
    node: number,
    request: Outgoing,
    patience: Patience,
    call: Call,
    open: OpenAttempts,
    inBatch?: Send,
  ): Promise<object> {
    const server = this.servers[node]!
    const began = performance.now()
    let attempt: Attempt | undefined
    let gaveUp: 'silent' | 'late' | undefined
    const checkTime = () => {
      const left = Math.min(began + patience.most, this.dueAt(attempt, began, patience.usual)) - performance.now()
      if (left >= 1) {
        timer = setTimeout(checkTime, Math.min(left, 500))
        return
      }
      gaveUp = 'late'
      attempt?.abort()
    }
    let timer = setTimeout(checkTime, patience.usual)
    const unwatch = this.liveness.watch(node, successor => {
      if (this.current === node) this.current = successor
      gaveUp = 'silent'
      attempt?.abort()
    })
    try {
      attempt = inBatch ? inBatch(request) : this.senderTo(node).send(request)
      open.add(attempt)
      const response = await attempt.response
      this.liveness.heardFrom(node)
      const session = call.sawSession && response.headers?.get('Conclave-Session')
      if (session) call.sawSession?.(session)
      if (response.ok) this.servedAt[node] = performance.now()
      return interpret(server, response, await response.text(), call.returns ?? 'rev')
    } catch (error) {
      if (error === returned) return returned
      const retry = (attempt ? attempt.isUnsent(error) : failedToConnect(error)) ? 'safe' : 'unknown'
      if (gaveUp === 'silent') {
        return new ConclaveError('unavailable', `${server} has fallen silent`, retry, { reason: 'silent' })
      }
      if (isForFramework(error) || !canBuild(server, request)) throw error
      const step = attempt?.resolvedAt === Infinity ? 'the lookup of its name' : 'it'
      const late = `${step} took more than ${Math.round(performance.now() - began)} ms`
      const reason = gaveUp ? late + timeoutHint(this.options.fetch, server) : (Object(error).cause ?? error)
      // If the node has served others meanwhile, a retry can use their connections. The next node has none.
      const slow = gaveUp && (this.servedAt[node] ?? 0) > began ? { reason: 'slow_connection' } : undefined
      const details = lacksFiles(error) ? { reason: 'no_files' } : slow
      return new ConclaveError('unavailable', `no response from ${server}: ${reason}`, retry, details)
    } finally {
      clearTimeout(timer)
      if (attempt) open.delete(attempt)
      unwatch()
    }
  }

  /**
   * Returns when to give up an attempt. The time of a DNS lookup does not count, because a retry would only start
   * another lookup. `fetch` does not report when a lookup ends, so we assume that it lasts until any node responds.
   */
  private dueAt(attempt: Attempt | undefined, began: number, patience: number): number {
    if (attempt?.resolvedAt !== undefined) return Math.max(began, attempt.resolvedAt) + patience
    return this.liveness.areAllSilent(began) ? Infinity : began + patience
  }
}

function queryString(query: Call['query']): string {
  let text = ''
  for (const name in query) {
    const value = query[name]
    if (value === undefined) continue
    const isPlain = value === true || /^[\w-]*$/.test(`${value}`)
    text += (text ? '&' : '?') + (isPlain ? `${name}=${value}` : new URLSearchParams([[name, `${value}`]]))
  }
  return text
}

/** Returns the value of `Authorization`. Its error does not quote the token, as that of `Headers` would. */
export function bearer(token: string): string {
  const text = token.trim()
  if (/[\0\r\n\u0100-\uffff]/.test(text)) throw badRequest('token: it has a character that no header can have')
  return `Bearer ${text}`
}

/** Reports whether the runtime accepts a request. Workers with an older compatibility date refuse `cache`. */
function canBuild(server: string, request: Outgoing): boolean {
  try {
    return !!new Request(server + request.path, fetchOptions(request))
  } catch {
    return false
  }
}
