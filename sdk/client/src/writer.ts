import { Answer } from './answer.js'
import { badRequest, ConclaveError } from './errors.js'
import type { Obj } from './json.js'
import { mayBeApplied } from './requests.js'
import { type Base, maxConditions, Transaction } from './transaction.js'

/** A write of the app: a function that makes its operations on the newest state, each time that this state changes. */
/** @inMemory */
interface Call {
  run(tx: Transaction): unknown
  /** Sends a request that is not a transaction. It goes alone, once, in this call's turn, and never rejects. */
  request?: () => Promise<unknown>
  optimistic: boolean
  settled: boolean
  resolve(value: unknown): void
  reject(e: unknown): void
  until: number
  timer?: ReturnType<typeof setTimeout>
}

/** A transaction that was sent. @inMemory */
interface Flight {
  calls: Call[]
  tx: Transaction
  results: unknown[]
  answered?: boolean
  error?: ConclaveError
}

export interface CallOptions {
  /** How long the write may take, in milliseconds. Default: 10,000. */
  deadline?: number
  /** `false`: the local copy shows the write only when the servers have applied it. */
  optimistic?: boolean
}

/** @inMemory */
export interface Link {
  /** Sends a transaction. It is sent again after a reconnect, under the same id. */
  send(body: Obj): Promise<Obj>
  isReady(): boolean
  report(e: ConclaveError): void
  /** The local copy shows other values for these places. */
  changed(places: Iterable<string>): void
  /** The transaction under way was answered. Frames that waited for the answer can be applied. */
  answered(): void
}

const maxOperations = 100
const maxBytes = 1 << 20
/** How many extra round trips a burst of writes may spend on creating its keys in the order of the calls. */
const maxSplits = 10

/**
 * The queue of a room's writes. One transaction is under way at a time. What waits is run in order on the newest state,
 * and sent as the next transaction. So nothing overtakes anything, and only the last of several values is sent.
 * Only a page that goes cannot wait for answers: see `hurry`.
 */
export class Writer {
  private waiting: Call[] = []
  /** They end together, when the last answer is there. */
  private flights: Flight[] = []
  private hurried = false
  /** The unanswered writes, run on the newest state of the servers: what the local copy shows above it. */
  private shown: Transaction
  private busy = false
  /** So many calls are sent one by one, because one of them was refused. */
  private alone = 0
  private attempts = 0
  private splits = 0
  /** The transaction in which a function of the app runs at this moment. */
  running?: Transaction
  private pause?: ReturnType<typeof setTimeout>
  private idlers: (() => void)[] = []
  /** Why no more writes are accepted. */
  ended?: ConclaveError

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
    return this.busy || this.waiting.length > 0
  }

  private get sent(): Call[] {
    return this.flights.flatMap(f => f.calls)
  }

  /** Returns the key with the unanswered writes, if one of them concerns it. */
  overlay(place: string) {
    return this.shown.keys.get(place)
  }

  call<T>(
    run: (tx: Transaction) => T,
    { deadline = 10_000, optimistic = true }: CallOptions = {},
    request?: Call['request'],
  ): Answer<T> {
    return Answer.of<T>(
      (resolve, reject) => {
        const refused = Transaction.running
          ? badRequest('the function that changes the state must not be async, or write elsewhere')
          : this.ended
        if (refused) return reject(refused)
        const call: Call = {
          run,
          request,
          optimistic,
          settled: false,
          until: performance.now() + deadline,
          resolve: resolve as Call['resolve'],
          reject,
        }
        if (deadline < 2 ** 31) call.timer = setTimeout(() => this.expire(), deadline)
        if (!this.pending) this.splits = 0
        this.waiting.push(call)
        if (optimistic) this.show(call)
        if (!call.settled) this.flush()
      },
      e => this.link.report(e),
    )
  }

  private run(tx: Transaction, call: Call) {
    this.running = tx
    try {
      return tx.run(call.run)
    } finally {
      this.running = undefined
    }
  }

  /** Shows one more call. Only the keys that it uses can have changed. */
  private show(call: Call) {
    try {
      this.run(this.shown, call)
    } catch (e) {
      this.fail([call], e)
      return this.refresh()
    }
    this.link.changed(this.shown.touched)
  }

  /** Runs the unanswered writes again, because the state below them has changed. */
  refresh() {
    const before = this.shown
    this.shown = this.runAll([...this.sent, ...this.waiting].filter(c => c.optimistic)).tx
    this.link.changed(new Set([...before.keys.keys(), ...this.shown.keys.keys()]))
  }

  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. It is rejected, unless it has been sent: then it may be applied.
   */
  private runAll(calls: Call[], enough = Infinity, base = this.base): { tx: Transaction; results: unknown[] } {
    for (;;) {
      const tx = new Transaction(base)
      const results: unknown[] = []
      try {
        const splits = enough < Infinity && this.splits < maxSplits
        while (results.length < calls.length && tx.size < enough && !(splits && tx.reorders))
          results.push(this.run(tx, calls[results.length]!))
        calls.length = results.length
        if (!splits || !tx.reorders || calls.length < 2) return { tx, results }
        this.splits++
        calls.pop() // it goes into the next transaction
      } catch (e) {
        const [bad] = calls.splice(results.length, 1)
        if (!this.sent.includes(bad!)) this.fail([bad!], e)
      }
    }
  }

  /** Sends what waits, if nothing is under way. */
  flush() {
    if (!this.link.isReady() || !this.waiting.length) return
    if (this.hurried) return queueMicrotask(() => this.hurry(this.hurried))
    if (this.busy || this.pause) return
    this.busy = true
    // Writes of the same moment go together.
    queueMicrotask(() => this.flights.length || this.sendNext())
  }

  /**
   * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
   * like all others. So a page that comes back sends them again under their ids, and they are applied once.
   */
  hurry(on: boolean) {
    this.hurried = on
    while (on && this.link.isReady() && this.waiting.length) void this.sendNext()
    this.checkIdle()
    this.flush()
  }

  private async sendNext() {
    const { flights } = this
    const base = flights[flights.length - 1]?.tx.expected()
    let calls = this.waiting.slice(0, this.alone > flights.length ? 1 : undefined)
    const requestAt = calls.findIndex(c => c.request)
    if (requestAt >= 0) calls.length = requestAt || 1 // the writes before the request, or else the request alone
    let body: { if?: Obj[]; then: Obj[] }
    let flight: Flight
    for (;;) {
      flight = { calls, ...this.runAll(calls, maxOperations, base) }
      body = flight.tx.encode()
      if (calls.length < 2 || (flight.tx.size <= maxConditions && JSON.stringify(body).length <= maxBytes)) break
      calls = calls.slice(0, calls.length >> 1)
    }
    this.busy = true
    flights.push(flight)
    const sent = new Set(calls)
    this.waiting = this.waiting.filter(c => !sent.has(c))
    try {
      if (requestAt === 0) await calls[0]!.request!()
      else if (body.then.length || body.if) {
        const writesTooMuch = body.then.length > maxConditions
        if (writesTooMuch || (body.if ?? []).length > maxConditions)
          throw badRequest(`a transaction can ${writesTooMuch ? 'write' : 'read'} at most ${maxConditions} keys`)
        const answer = await this.link.send({ do: 'txn', ...body })
        if (answer.applied === false)
          throw new ConclaveError('conflict', 'others have changed what this write depends on')
      }
    } catch (e) {
      flight.error = e as ConclaveError
    }
    flight.answered = true
    if (flights.every(f => f.answered)) this.done()
  }

  /** Ends the transactions under way: what the servers have said before is applied first. */
  private done() {
    const flights = this.flights.splice(0)
    for (const { calls, results } of flights.filter(f => !f.error)) {
      this.attempts = 0
      this.alone = Math.max(0, this.alone - 1)
      for (const [i, c] of calls.entries()) this.settle(c, () => c.resolve(results[i]))
    }
    let overtaken = false
    for (const { calls, error } of flights.reverse()) {
      // Another try would undo the later write.
      if (error && overtaken) this.fail(calls, error)
      else if (error) this.refused(calls, error)
      overtaken ||= !error || error.retry === 'unknown' || error.code === 'unknown_outcome'
    }
    this.busy = false
    this.link.answered()
    this.flush()
    this.checkIdle()
  }

  private refused(calls: Call[], e: ConclaveError) {
    const open = calls.filter(c => !c.settled)
    if (e.code === 'conflict' || e.retry === 'safe' || (e.code === 'wrong_type' && this.attempts < 3)) {
      this.waiting.unshift(...open)
      this.attempts++
      const wait = e.retry === 'safe' ? Number(e.details.retry_after_ms ?? 50) : 0
      const more = this.attempts > 3 || wait ? Math.random() * Math.min(1000, 5 * 2 ** this.attempts) : 0
      if (!(wait + more)) return
      clearTimeout(this.pause)
      this.pause = setTimeout(() => {
        this.pause = undefined
        this.flush()
      }, wait + more)
    } else if (open.length > 1 && e.retry === 'never' && e.code !== 'session_ended' && e.code !== 'unknown_outcome') {
      this.waiting.unshift(...open)
      this.alone = open.length
    } else {
      this.alone = Math.max(0, this.alone - 1)
      this.fail(open, e)
    }
  }

  private settle(call: Call, how: () => void) {
    if (call.settled) return
    call.settled = true
    clearTimeout(call.timer)
    how()
  }

  private fail(calls: Call[], e: unknown) {
    for (const c of calls) this.settle(c, () => c.reject(e))
    this.waiting = this.waiting.filter(c => !c.settled)
    this.checkIdle()
  }

  /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
  private expire() {
    const due = (c: Call) => performance.now() + 5 >= c.until // a timer may be a little early by this clock
    this.fail(
      this.sent.filter(due),
      new ConclaveError('unknown_outcome', 'no server has answered in time; the write may be applied', 'unknown'),
    )
    const waiting = this.waiting.filter(due)
    if (!waiting.length) return
    this.fail(
      waiting,
      this.attempts > 3
        ? new ConclaveError('conflict', 'others have changed what this write depends on again and again', 'safe')
        : new ConclaveError('unavailable', 'no server has answered in time; the write was not sent', 'safe'),
    )
    this.refresh()
  }

  /** Rejects the writes that were not sent. */
  drop(e: ConclaveError) {
    this.fail(this.waiting, e)
    this.refresh()
  }

  /** Rejects everything that has no answer, also in the future. */
  end(e: ConclaveError) {
    this.ended = e
    clearTimeout(this.pause)
    this.pause = undefined
    this.fail(this.sent, e.code === 'session_ended' ? e : mayBeApplied(e))
    this.fail(this.waiting, e)
    this.refresh()
  }

  /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
  idle(): Promise<void> {
    return new Promise(done => {
      this.idlers.push(done)
      this.checkIdle()
    })
  }

  private checkIdle() {
    if ((this.hurried || !this.busy) && !this.waiting.length) this.idlers.splice(0).forEach(done => done())
  }
}
