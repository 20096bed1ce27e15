import { Answer } from './answer.js'
import { type Call, type CallOptions, checkDeadline, isBlind, type Traits } from './call.js'
import type { PatchOp } from './draft.js'
import { badRequest, ConclaveError } from './errors.js'
import { type Flight, mustPrecede, pack, type Run } from './flight.js'
import { isRounded, type Obj, unsafe } from './json.js'
import { contentionError, isOutdated, judge, notApplied, type Pace, waryCompany, without } from './refusal.js'
import { mayBeApplied } from './requests.js'
import { type Base, maxConditions, Transaction } from './transaction.js'

/** @inMemory */
export interface Link {
  /** Sends a transaction. It is sent again after a reconnect, under the same id. */
  send(body: Obj): Promise<Obj>
  isReady(): boolean
  /** A write has been queued. */
  queued?(): void
  /** How long a transaction of several writes should be at most. */
  frameLength?(): number
  /** Adds advice to a timeout. */
  advise?(e: ConclaveError): ConclaveError
  report(e: ConclaveError): void
  /** The local copy shows other values for these places. */
  changed(places: Iterable<string>): void
  /**
   * The transaction under way was answered. Frames that waited for the answer can be applied. With `keepsShown`, the
   * waiting writes need to run again only if somebody else has changed their keys.
   */
  answered(keepsShown: boolean): void
  /** `unsaved` has changed. No listener may be called at once, because the queue is being changed. */
  savingChanged?(): void
}

/** How many extra round trips a burst of writes may spend on creating its keys in the order of the calls. */
const maxSplits = 10
/** The limit that replaces `maxSplits` for writes with an infinite deadline, such as a list that was made offline. */
const maxEndlessSplits = 200
/** After `maxSplits`, splitting stops once a waiting write is within so many milliseconds of its deadline. */
const splitReserve = 5_000
/** How long after its deadline a write that conflicts have held up waits for the response to its last attempt. */
const overtime = 2_000
// A default deadline may be infinite. These limits keep a busy key from blocking the queue for ever, and an outage from
// filling the memory.
const maxContention = 10_000
const maxWaiting = 10_000
/** Running all waiting writes again after each response takes quadratic time, so a longer queue avoids it. */
const longQueue = 1000
const changedByOthers = 'others have changed what this write depends on'

/**
 * The queue of a room's writes. One transaction is under way at a time. What waits is run in order on the newest state,
 * and sent as the next transaction. So nothing overtakes anything, and only the last of several values is sent.
 * Only a page that goes (see `hurry`) and calls that are beyond their bounds do not wait for answers.
 */
export class Writer {
  private unsent: Call[] = []
  /** They end together, when the last answer is there. */
  private flights: Flight[] = []
  private hurried = false
  /** The unanswered writes, run on the newest state of the servers: what the local copy shows above it. */
  private shown: Transaction
  private busy = false
  private pace: Pace = { retries: 0 }
  /** The contention clock: for how many milliseconds conflicts have held up the queue while it was connected. */
  private contention = 0
  /** Since when the queue has tried to send without a success or an outage. */
  private tryingSince?: number
  /** The refusal of the last transaction, if a rate limit was its cause. */
  private rateLimit?: ConclaveError
  private splits = 0
  /** The transaction in which a function of the app runs at this moment. */
  running?: Transaction
  private pause?: ReturnType<typeof setTimeout>
  private idlers: (() => void)[] = []
  /** Why no more writes are accepted. */
  ended?: ConclaveError
  /** How many writes of the app have no outcome yet. */
  unsaved = 0
  /** See `Room.setAuthor`. */
  madeBy?: unknown
  /** The queues of other rooms, whose writes wait until this one is empty. */
  readonly successors = new Set<Writer>()

  constructor(
    private readonly base: Base,
    private readonly link: Link,
  ) {
    this.shown = new Transaction(base)
  }

  /** Reports whether a transaction has been sent and has no answer yet. */
  get underWay() {
    return this.busy
  }

  /** Reports whether any write has no answer yet. */
  get pending() {
    return this.busy || this.unsent.length > 0
  }

  private get sent(): Call[] {
    return this.flights.flatMap(f => f.calls)
  }

  /** Returns the key with the unanswered writes, if one of them concerns it. */
  overlay(place: string) {
    return this.shown.keys.get(place)
  }

  call<T>(run: (tx: Transaction) => T, options: CallOptions = {}, traits?: Traits): Answer<T> {
    const { defaultDeadline, deadline = defaultDeadline ?? 10_000, optimistic = true } = options
    const hasDefault = defaultDeadline !== undefined && options.deadline === undefined
    return Answer.of<T>(
      (resolve, reject) => {
        if (Transaction.running)
          throw badRequest('the function that changes the state must not be async, or write elsewhere')
        if (this.ended) throw this.ended
        checkDeadline(defaultDeadline)
        if (hasDefault && this.unsaved >= maxWaiting) {
          const details = { limit: 'waiting_writes', max: maxWaiting }
          throw new ConclaveError('limit_exceeded', 'too many writes are waiting', 'safe', details)
        }
        const call: Call = {
          ...traits,
          run,
          madeBy: this.madeBy,
          conflicts: 0,
          contentionLimit: hasDefault ? this.contention + maxContention : undefined,
          optimistic,
          settled: false,
          until: performance.now() + deadline,
          resolve: resolve as Call['resolve'],
          reject,
        }
        if (deadline < 2 ** 31) call.timer = setTimeout(() => this.expire(), deadline)
        if (!this.pending) {
          this.splits = 0
          this.tryingSince = undefined
        }
        this.unsent.push(call)
        this.link.queued?.()
        if (!call.isInternal) this.countUnsaved(1)
        if (optimistic) this.show(call)
        if (!call.settled) this.flush()
      },
      e => this.link.report(e),
    )
  }

  countUnsaved(change: number) {
    this.unsaved += change
    this.link.savingChanged?.()
  }

  /** Runs a call. If it throws, the transaction keeps its reads, but none of its writes. */
  private attempt(tx: Transaction, call: Call): Run {
    this.running = tx
    const run = (part: Call['run']) =>
      tx.run(() => {
        const result = part(tx)
        if (call.overtakenBy?.some(later => mustPrecede(tx, later)))
          throw new ConclaveError('conflict', changedByOthers, 'safe')
        return result
      })
    try {
      run(() => {
        for (const { loss } of call.guards ?? []) if (loss) throw loss
        call.precondition?.(tx)
      })
      return { result: run(call.run) }
    } catch (e) {
      return { thrown: [e] }
    } finally {
      this.running = undefined
    }
  }

  /** Rejects a call whose function has just thrown, unless a newer state might let it pass. Then it awaits its turn. */
  private note(tx: Transaction, call: Call, { thrown }: Run) {
    call.thrown = thrown
    if (!thrown) return
    const [e] = thrown
    call.optimistic = false
    if (!tx.hasRead || (e instanceof ConclaveError && e.code === 'bad_request')) this.fail([call], e)
  }

  /** Shows one more call. Only the keys that it uses can have changed. */
  private show(call: Call) {
    this.note(this.shown, call, this.attempt(this.shown, call))
    if (!call.thrown) this.link.changed(this.shown.touched)
  }

  /** Runs the unanswered writes again, because the state below them has changed. */
  refresh() {
    const before = this.shown
    const tx = new Transaction(this.base)
    // What a call throws after it was sent does not count, because it may be applied.
    for (const call of this.sent) if (call.optimistic) this.attempt(tx, call)
    for (const call of this.unsent) if (call.optimistic) this.note(tx, call, this.attempt(tx, call))
    this.shown = tx
    this.link.changed(new Set([...before.keys.keys(), ...tx.keys.keys()]))
  }

  /** Sends what waits, if nothing is under way. */
  flush() {
    const isReady = this.link.isReady()
    if (!isReady) this.tryingSince = undefined
    if (!isReady || !this.unsent.length) return
    if (this.hurried) return queueMicrotask(() => this.hurry(this.hurried))
    if (this.busy || this.pause) return
    this.busy = true
    // Writes of the same moment go together.
    queueMicrotask(() => {
      // After a refusal, calls that are likely to meet a bound too go one by one, but all in the same round trip.
      const isWary = (call?: Call) => call?.isStep || (this.pace.company && this.expectsRefusal(call))
      while (this.flights.length < waryCompany && isWary(this.unsent[0])) void this.sendNext(true)
      if (!this.flights.length) void this.sendNext()
    })
  }

  private expectsRefusal(call?: Call) {
    const tx = new Transaction(this.base)
    if (!call || this.attempt(tx, call).thrown) return false // it fails in its turn
    return [...tx.keys.values()].some(k => k.expectsRefusal)
  }

  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  hurry(on: boolean) {
    this.hurried = on
    while (on && this.link.isReady() && this.unsent.length) void this.sendNext()
    this.checkIdle()
    this.flush()
  }

  private async sendNext(expectsRefusal?: boolean) {
    const { flights, pace } = this
    const flight = pack(this.unsent.slice(0, expectsRefusal ? 1 : pace.company), {
      base: (!expectsRefusal && flights[flights.length - 1]?.tx.expected()) || this.base,
      isFirst: !flights.length,
      isRetry: pace.retries > 0,
      frameLength: this.hurried ? undefined : this.link.frameLength?.(),
      attempt: (tx, call) => this.attempt(tx, call),
      note: (tx, call, run) => this.note(tx, call, run),
      maySplit: () => this.maySplit(),
      didSplit: () => void this.splits++,
    })
    this.busy = true
    this.tryingSince ??= performance.now()
    flights.push(flight)
    this.unsent = without(this.unsent, flight.calls)
    try {
      const response = flight.calls[0]?.sendAlone?.() ?? this.send(flight)
      if (response) await response
    } catch (e) {
      flight.error = e as ConclaveError
    }
    flight.answered = true
    if (flights.every(f => f.answered)) this.done()
  }

  /** Reports whether another round trip may be spent on creating keys in the order of the calls. */
  private maySplit() {
    const { splits, unsent } = this
    const hasTime = (call: Call) => call.until > performance.now() + splitReserve
    const isEndless = !unsent[0]!.timer && !this.hurried
    const allHaveTime = () => [this, ...this.successors].every(writer => writer.unsent.every(hasTime))
    return splits < maxSplits || (isEndless && splits < maxEndlessSplits && allHaveTime())
  }

  /** Sends the transaction of a flight. It returns no promise if the servers have nothing to apply or to confirm. */
  private send(flight: Flight): Promise<void> | undefined {
    const { calls, tx, uses, results } = flight
    const body = tx.encode()
    const guards = calls[0]?.guards
    const hasRead = body.if
    flight.operations = body.then
    if (calls.every(c => c.settled) || !(body.then.length || hasRead || guards)) return undefined
    if (guards) body.if = [...guards.map(({ at, fence }) => ({ ...at, fence })), ...(hasRead ?? [])]
    const writesTooMuch = body.then.length > maxConditions
    if (writesTooMuch || (body.if ?? []).length > maxConditions)
      throw badRequest(`a transaction can ${writesTooMuch ? 'write' : 'read'} at most ${maxConditions} keys`)
    if (tx.unchecked && !calls[0]!.thrown)
      throw badRequest(`a transaction can read at most ${maxConditions} keys; read a list with tx.entries`)
    return this.link.send({ do: 'txn', ...body }).then(answer => {
      if (answer.applied === false) {
        throw guards && !hasRead
          ? new ConclaveError('stale_fence', 'the servers have refused the fence of the lock')
          : new ConclaveError('conflict', changedByOthers)
      }
      for (const [i, c] of calls.entries()) {
        const result = c.isAtomic && (answer.results as Obj[])[body.then.indexOf(uses[i]![1] as Obj)]
        if (result && !isRounded(result, 'value', unsafe)) results[i] = result.value
      }
    })
  }

  /** Ends the transactions under way: what the servers have said before is applied first. */
  private done() {
    const flights = this.flights.splice(0)
    const time = performance.now()
    this.rateLimit = flights.find(f => f.error?.code === 'rate_limited')?.error
    const isContended = flights.some(f => f.error && isOutdated(f.error))
    if (isContended) this.contention += time - (this.tryingSince ?? time)
    this.tryingSince = isContended ? time : undefined
    for (const { calls, results } of flights.filter(f => !f.error)) {
      this.pace = { retries: 0 }
      for (const [i, c] of calls.entries()) this.settle(c, () => c.resolve(results[i]))
    }
    const maybeApplied: Flight[] = []
    for (const flight of flights.reverse()) {
      const { error } = flight
      if (error) this.refused(flight, error, maybeApplied)
      if (!error || error.retry === 'unknown' || error.code === 'unknown_outcome') maybeApplied.push(flight)
    }
    this.busy = false
    const wentAsShown = flights.every(f => !f.error && f.calls.every(c => c.optimistic))
    this.link.answered(wentAsShown && this.unsent.length > longQueue)
    if (this.unsent.some(c => c.wasDelayed)) this.expire()
    this.flush()
    this.checkIdle()
  }

  /** Carries out what `judge` decides. `later` has the flights after this one that may have been applied. */
  private refused(flight: Flight, e: ConclaveError, later: Flight[]) {
    // A refusal such as `rate_limited` must not change the order of the writes (rule W1).
    if (later.length && e.retry === 'safe') return this.fail(flight.calls, e)
    const verdict = judge({ ...flight, conditionsOf: this.conditionsOf }, e, this.pace, this.contention)
    const { repeated, cause } = verdict
    this.pace = verdict.pace
    this.unsent = [...repeated, ...this.unsent]
    for (const c of repeated) c.overtakenBy = later.concat(c.overtakenBy ?? [])
    for (const [calls, error] of verdict.failures) this.fail(calls, error)
    if (flight.dropped) this.fail(repeated, flight.dropped)
    for (const c of verdict.isolated ?? []) c.goesAlone = true
    for (const c of verdict.steps ?? []) c.isStep = true
    if (cause === 'conflict') for (const c of repeated) if (!isBlind(c)) c.conflicts++
    if (cause && cause !== 'retry') for (const c of this.unsent) c.wasDelayed = true
    if (cause === 'neighbour') this.splits = Math.max(this.splits, maxSplits)
    else if (cause) this.backOff(e.retry === 'safe' ? Number(e.details.retry_after_ms ?? 50) : 0)
  }

  /** Returns the conditions that a call would have in a transaction of its own, including the tests of its patches. */
  private readonly conditionsOf = (call: Call) => {
    const tx = new Transaction(this.base)
    this.attempt(tx, call)
    const body = tx.encode()
    const isTest = (step: PatchOp) => /^(test|absent)$/.test(step.op)
    return [body.if, body.then.map(op => [op.if, (op.ops as PatchOp[] | undefined)?.filter(isTest)])]
  }

  /** Pauses the queue for at least `wait` milliseconds, and for longer after each retry but the first three. */
  private backOff(wait: number) {
    const { retries } = this.pace
    if (!wait && retries <= 3) return
    const resume = () => {
      this.pause = undefined
      this.flush()
    }
    clearTimeout(this.pause)
    this.pause = setTimeout(resume, wait + Math.random() * Math.min(1000, 5 * 2 ** retries))
  }

  private settle(call: Call, how: () => void) {
    if (call.settled) return
    call.settled = true
    clearTimeout(call.timer)
    if (!call.isInternal) this.countUnsaved(-1)
    if (call.thrown) call.reject(call.thrown[0])
    else how()
  }

  private fail(calls: Call[], e: unknown) {
    for (const c of calls) {
      // A hidden key reads as absent, which says nothing about `while`.
      if (c.precondition && (e as ConclaveError)?.code === 'forbidden') c.thrown = undefined
      this.settle(c, () => c.reject(e))
    }
    this.unsent = this.unsent.filter(c => !c.settled)
    this.checkIdle()
  }

  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  private expire() {
    const due = (c: Call) => performance.now() + 5 >= c.until // a timer may be a little early by this clock
    const isHealthy = this.link.isReady()
    const advise = (e: ConclaveError) => this.link.advise?.(e) ?? e
    const isGivenUp = (c: Call) => {
      const left = c.until + overtime - performance.now()
      if (c.settled || !c.wasDelayed || !isHealthy || left <= 5) return true
      clearTimeout(c.timer)
      c.timer = setTimeout(() => this.expire(), left)
      return false
    }
    this.fail(
      this.sent.filter(due).filter(isGivenUp),
      advise(
        new ConclaveError('unknown_outcome', 'no server has responded in time; the write may be applied', 'unknown'),
      ),
    )
    const waiting = this.unsent.filter(due)
    if (!waiting.length) return
    this.fail(
      waiting.filter(c => c.conflicts > (isHealthy ? 0 : 3)),
      contentionError(),
    )
    this.fail(waiting, advise(notApplied(isHealthy ? this.rateLimit : undefined)))
    this.refresh()
  }

  /** Rejects the writes that were not sent, or only those that match. No sent one is repeated. */
  drop(e: ConclaveError, matches?: (call: Call) => unknown) {
    for (const flight of this.flights) flight.dropped = e
    this.failUnsent(e, matches)
  }

  /** Rejects the unsent writes that match, and removes them from the local copy. */
  failUnsent(e: ConclaveError, matches: (call: Call) => unknown = () => true) {
    this.fail(this.unsent.filter(matches), e)
    this.refresh()
  }

  /** Rejects everything that has no answer, also in the future. */
  end(e: ConclaveError) {
    this.ended = e
    clearTimeout(this.pause)
    this.pause = undefined
    this.fail(this.sent, e.code === 'session_ended' ? e : mayBeApplied(e))
    this.failUnsent(e)
  }

  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  idle(): Promise<void> {
    return new Promise(done => {
      this.idlers.push(done)
      this.checkIdle()
    })
  }

  private checkIdle() {
    if ((this.hurried || !this.busy) && !this.unsent.length) this.idlers.splice(0).forEach(done => done())
  }
}
