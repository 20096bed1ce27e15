// One call and its attempts, by the rules H1 to H5 and H13 to H16 of writing-a-client.md.
import { ConclaveError } from '@conclave/client'
import type { Attempt, Outgoing } from './attempt.js'
import { batchKinds, partLength } from './batch.js'
import { type OrderedBatch, returned } from './batch-ordered.js'
import { type Call, longestTimeout, responseTimeout } from './call.js'
import { nameGuards } from './guards.js'
import { hasCode, toJSON } from './input.js'
import { withDigits } from './numbers.js'
import type { QueuedWrite } from './order.js'
import { isFinalRefusal, isSilence, unknownOutcome, verdict, withdrawn } from './outcome.js'
import { patienceFor, type Ticket, tooManyCalls } from './queue.js'
import { captureContext } from './runtime.js'
import { Sequence } from './sequences.js'
import { atMost, backoff, sleep, stopwatch } from './time.js'
import { askForToken, bearer, isRevoked, revokedFor, type TokenOutcome } from './token-function.js'
import type { Transport } from './transport.js'

const wholeListTime = 60_000
/**
 * A long wait for a lock asks again after each round, because behind a proxy nothing else tells a silent node from a busy
 * lock. A new request gets its owner's grant, or its owner's place in the queue. The rounds overlap, so that the lock
 * cannot pass the waiter by between two of them.
 */
const waitRound = 13_000
const longestRequest = waitRound + 2_000
/** A token function that takes longer than this may hang, or may itself be waiting in the queue. */
const slowToken = 1_000
/** A retry with less time could be cut off, which would turn a clear refusal into an unknown outcome. */
const shortestRetry = (timeout: number) => Math.min(timeout / 10, 500)

const missedTurns = {
  late: 'the write timed out before its turn among the writes of its key; the nodes may be slow or down',
  overtaken: 'the write was not retried, because a later one of its key has succeeded',
  unsealed: 'the write timed out behind one of its room whose outcome is unknown; the nodes may be slow or down',
}

/** A call that has not ended. */
export class RunningCall {
  /** The attempts that have no response yet. */
  readonly open = new Set<Attempt>()
  /** Returns the milliseconds since the call began, including its time in the queue. */
  private readonly age = stopwatch()
  private readonly timeout: number
  private readonly wait: number
  /** The age after which no retry begins. */
  private readonly retryFor: number
  private readonly needsKey: boolean
  private readonly path: string
  private readonly headers: Record<string, string> = {}
  private body?: string
  /** Absent if the call does not queue. */
  private readonly ticket?: Ticket
  /** Absent if the call has no order. */
  private readonly write?: QueuedWrite
  /** It is borrowed for the first attempt, so that calls in a queue need none. */
  private sequence?: Sequence
  /** The `Authorization` of the latest attempt that was sent. */
  private sentWith?: string

  /** The node of the present attempt, and the batch that it shares with other writes of its key. */
  private node = 0
  private together?: OrderedBatch
  private failures = 0
  private previous?: ConclaveError
  /** An earlier attempt may have been applied. */
  private unsure = false
  /** A round of the wait has passed. */
  private queued = false
  /** The age by which the token function must succeed. */
  private tokenDue?: number
  /** How much longer the call waits for a token that a revocation does not cover. */
  private revocationLeft = revokedFor

  constructor(
    private readonly transport: Transport,
    private readonly room: string,
    roomPath: string,
    private readonly call: Call,
  ) {
    this.timeout = call.timeout ?? transport.options.timeout
    this.wait = call.wait ?? 0
    this.retryFor = Math.max(this.timeout, this.wait + Math.min(this.timeout, 1_000))
    this.needsKey = call.method !== 'GET' && !call.repeatable && !call.once
    this.path = `${roomPath}${call.path ?? ''}${queryString(call.query)}`
    this.ticket = call.kind && transport.queues?.ticket(room, call.kind)
    this.write = call.ordered?.order.enter(call.ordered.key)
  }

  /** Repeats the request until it has a final response or its time is up. */
  async run(): Promise<object> {
    let lacksMemory = false
    try {
      if (this.write?.isInBacklog && (await this.write.wait(this.timeout)) === 'late') throw this.missed('late')
      // A write behind others of its key gets a slot only with its turn.
      if (this.ticket && !this.write?.mustWait && !this.ticket.takeFreeSlot()) await this.takeSlot()
      this.encode()
      for (;;) {
        const result = await this.attempt()
        this.call.signal?.throwIfAborted()
        if (result instanceof ConclaveError) await this.backOff(result)
        else if (result) return result
      }
    } catch (error) {
      if (hasCode(error, 'unknown_outcome')) this.seal()
      lacksMemory = hasCode(error, 'limit_exceeded') && error.details.limit === 'request_memory'
      throw error
    } finally {
      this.sequence?.giveBack(lacksMemory)
      this.ticket?.end()
      this.write?.end()
    }
  }

  private encode(): void {
    const { call, headers } = this
    if (call.body && !this.wait) this.body = withDigits(toJSON(call.body))
    if (call.body) headers['Content-Type'] = 'application/json'
    if (call.session) headers['Conclave-Session'] = call.session
    if (call.fences) headers['Conclave-Fences'] = call.fences
  }

  /** Returns a response's body, an error, or nothing if the next attempt follows at once. */
  private async attempt(): Promise<object | undefined> {
    this.node = this.transport.current
    this.together = undefined
    const isSlow = this.previous?.details.reason === 'slow_connection'
    const endTurn = isSlow ? await this.transport.takeTurn(this.node, (this.retryFor - this.age()) / 2) : undefined
    try {
      const noToken = await this.authorize()
      if (noToken) return noToken
      return (await this.awaitTurn()) ? await this.send() : undefined
    } finally {
      endTurn?.()
    }
  }

  /** Gives the attempt its token. Returns the failure of the token function, if that may be retried. */
  private async authorize(): Promise<ConclaveError | undefined> {
    this.tokenDue ??= Math.min(this.age() + this.tokenTime, this.timeout + this.wait)
    try {
      const token = await this.token(this.tokenDue - this.age())
      if (token instanceof ConclaveError) {
        this.call.renewal?.noToken?.(token)
        return token
      }
      this.tokenDue = undefined
      if (token) this.headers.Authorization = bearer(token)
      return undefined
    } catch (error) {
      if (!this.unsure && !this.queued) throw error
      throw hasCode(error, 'forbidden') ? verdict(error, true) : unknownOutcome(`no token for a retry: ${error}`)
    }
  }

  /** A lock may wait for ever, but not for its token function. */
  private get tokenTime(): number {
    return this.call.renewal ? this.timeout : Math.min(this.timeout, this.transport.options.timeout)
  }

  /** Calls the token function. If that takes long, the call gives its slot to the others. */
  private token(patience: number): TokenOutcome | Promise<TokenOutcome> {
    const { ticket } = this
    const token = askForToken(() => this.transport.options.token(this.room), patience)
    if (!ticket || !(token instanceof Promise)) return token
    const timer = setTimeout(() => ticket.hasSlot && ticket.end(), slowToken)
    return token.finally(() => clearTimeout(timer))
  }

  /**
   * Waits for the earlier writes of the key, for a slot, and for the seals of the call's rooms. Returns false if the
   * attempt must begin again, with a new token.
   */
  private async awaitTurn(): Promise<boolean> {
    const { write, ticket, call } = this
    const length = call.goesAlone ? Infinity : partLength(this.path, this.body)
    const own = { token: this.headers.Authorization, length, ticket }
    const next = write ? write.wait(this.timeout - this.age(), own) : 'first'
    const turn = next instanceof Promise ? await next : next
    if (turn === 'again') return false
    if (turn === 'late' || turn === 'overtaken') throw this.missed(turn)
    if (ticket && !ticket.hasSlot) await this.takeSlot()
    // The first write of a batch has looked at the seals for all of them.
    const blocked = turn === 'first' ? call.sealed?.seals.blockedRoom(call.sealed.rooms) : undefined
    if (blocked !== undefined) {
      await this.awaitSeals(blocked)
      return false
    }
    if (!write) return true
    this.together = turn === 'first' ? write.lead(own, () => this.transport.orderedBatch(write, own.token)) : turn
    this.node = this.together?.node ?? this.transport.current
    return true
  }

  private async awaitSeals(room: string): Promise<void> {
    const sealed = this.call.sealed?.seals.wait(room, patienceFor(this.timeout - this.age()))
    this.ticket?.freeSlot()
    if (!(await sealed)) throw this.missed('unsealed')
  }

  private async takeSlot(): Promise<void> {
    const { withdraw } = this.call
    if (!this.ticket || (await this.ticket.takeSlot(this.timeout - this.age(), withdraw))) return
    throw verdict(withdraw?.aborted ? withdrawn() : tooManyCalls(), this.unsure)
  }

  /** Returns the error of a write that gets no turn. */
  private missed(why: keyof typeof missedTurns): ConclaveError {
    const { previous } = this
    const message = missedTurns[why]
    const error = previous
      ? new ConclaveError(previous.code, `${message}: ${previous.message}`, previous.retry, previous.details)
      : new ConclaveError('unavailable', message, 'safe')
    return verdict(error, this.unsure)
  }

  /** Sends an attempt whose turn has come, and returns what `attempt` does. */
  private async send(): Promise<object | undefined> {
    const { wait, write } = this
    this.checkWanted()
    const left = wait && (this.failures || this.queued ? Math.max(1, Math.floor(wait - this.age())) : wait)
    const asked = Math.min(left, longestRequest)
    const attempt = this.exchange(this.nextRequest(asked), asked)
    // The request of a round that is over stays open, and if it still gets the lock, so does the next one.
    const result = await (left > asked ? atMost(waitRound, attempt) : attempt).catch(error => {
      throw this.unsure ? unknownOutcome(`a retry could not be sent: ${error}`) : error
    })
    write?.landed(result === returned ? 'returned' : result instanceof ConclaveError ? 'failed' : 'applied')
    if (result === returned) {
      this.ticket?.freeSlot()
      return undefined
    }
    if (!result) {
      this.queued = true
      this.failures = 0
    }
    return result
  }

  private checkWanted(): void {
    const { call, previous } = this
    call.signal?.throwIfAborted()
    if (call.withdraw?.aborted) throw verdict(withdrawn(), this.unsure)
    // Even "not applied" may be the response to a proxy's own repeat, so no write is retried this late.
    const isTooOld = this.needsKey && !this.wait && this.age() >= longestTimeout
    if (previous && isTooOld) throw verdict(previous, this.unsure, call.settledBy)
  }

  /** Returns the request of an attempt that waits for a lock for `asked` milliseconds. */
  private nextRequest(asked: number): Outgoing {
    const { call, headers, wait } = this
    if (wait) this.body = toJSON({ ...call.body, wait_ms: asked })
    // Each request of a wait has a new key, because the servers remember how the last one has ended.
    if (this.needsKey && (wait || !this.sequence)) {
      this.sequence ??= Sequence.borrow()
      headers['Idempotency-Key'] = this.sequence.nextKey()
    }
    nameGuards(headers)
    this.sentWith = headers.Authorization
    const batch = call.kind && !call.goesAlone ? batchKinds[call.kind] : undefined
    const { method, withdraw } = call
    return { method, path: this.path, headers, body: this.body, mayWait: wait > 0, batch, withdraw }
  }

  private exchange(request: Outgoing, asked: number): Promise<object> {
    const { call, transport, write, together } = this
    const most = Math.max(1, this.timeout + this.wait - this.age()) + (call.isLarge ? wholeListTime : 0)
    const patience = { usual: call.isLarge ? most : Math.min(most, responseTimeout + asked), most }
    const inBatch = write && together?.send.bind(together, write)
    const send = (node: number) => transport.exchange(node, request, patience, call, this.open, inBatch)
    return call.renewal ? transport.renew(call.renewal, this.node, send) : send(this.node)
  }

  /** Follows a failed attempt: it throws the call's error, or waits until the next attempt is due. */
  private async backOff(error: ConclaveError): Promise<void> {
    const pause = this.pauseAfterRevocation(error) ?? this.pauseAfter(error)
    this.failures++
    this.previous = error
    this.ticket?.freeSlot()
    await sleep(pause)
    if (!this.write?.mustWait) await this.takeSlot()
  }

  /** Returns nothing unless a token that is signed later may help. A renewal pauses in steps that its lease outlasts. */
  private pauseAfterRevocation(error: ConclaveError): number | undefined {
    const { renewal } = this.call
    if (!isRevoked(error) || this.transport.options.isTokenFixed || renewal?.isOver()) return undefined
    const pause = Math.min(this.revocationLeft, renewal ? renewal.ttl / 8 : Infinity)
    if (pause <= 0 || !this.hasTimeAfter(pause)) return undefined
    this.revocationLeft -= pause
    return pause
  }

  /** Returns the pause before a retry, or throws if there is none. */
  private pauseAfter(error: ConclaveError): number {
    this.throwIfFinal(error)
    this.unsure ||= this.needsKey && error.retry === 'unknown'
    if (this.call.withdraw?.aborted) throw verdict(withdrawn(), this.unsure)
    this.transport.leaveAfter(error, this.node)
    // Only the first write of a batch backs off, so that the others are ready to share its next one.
    const follows = this.together && this.write?.follows
    const pause = Number(error.details.retry_after_ms ?? 0) + (follows ? 0 : backoff(this.failures))
    const mayBeApplied = this.unsure || this.queued
    if (this.tokenDue !== undefined && this.age() + pause + shortestRetry(this.tokenTime) >= this.tokenDue) {
      if (!mayBeApplied) throw error
      this.tokenDue = undefined
    }
    if (this.hasTimeAfter(pause)) return pause
    const message = `no success within ${this.retryFor} ms: ${error.message}`
    throw verdict(new ConclaveError(error.code, message, error.retry, error.details), mayBeApplied, this.call.settledBy)
  }

  private throwIfFinal(error: ConclaveError): void {
    const { call, wait, unsure } = this
    if (wait && isSilence(error)) throw error // the lock asks again
    if (call.once && error.retry === 'unknown') throw verdict(error, true)
    if (call.renewal?.isOver()) throw verdict(error, false)
    // A waiter outlasts a restart of its proxy. Its own earlier request may be what has filled the queue.
    const waitsOn = wait && (unsure || this.queued) && (error.code === 'limit_exceeded' || !isFinalRefusal(error))
    if (error.retry === 'never' && !waitsOn) throw verdict(error, unsure, call.settledBy)
  }

  private hasTimeAfter(pause: number): boolean {
    return this.age() + pause + shortestRetry(this.timeout) < this.retryFor
  }

  /** Hands the sequence of an abandoned write to its seal. */
  private seal(): void {
    const { sequence, transport, room } = this
    if (!sequence || !this.call.sealed) return
    this.sequence = undefined
    const { seals, rooms } = this.call.sealed
    const { token, isTokenFixed } = transport.options
    const inContext = captureContext()
    const ask = (patience: number) => askForToken(() => inContext(() => token(room)), patience)
    seals.add({ rooms, sequence, transport, authorization: this.sentWith, askForToken: isTokenFixed ? undefined : ask })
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
