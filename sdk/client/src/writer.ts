import { Answer } from './answer.js'
import { badRequest, ConclaveError, isHiddenConflict } from './errors.js'
import { equal, isRounded, type Obj, unsafe } from './json.js'
import type { Guard } from './lock.js'
import { unavailable } from './reach.js'
import { mayBeApplied } from './requests.js'
import { type Base, maxConditions, type Place, placeId, Transaction } from './transaction.js'

/** What the queue knows about a write besides its function. @inMemory */
export interface Traits {
  /** Sends a request that is not a transaction. It goes alone, once, in this call's turn, and never rejects. */
  sendAlone?: () => Promise<unknown>
  /** The locks that must be held when it is applied. Only calls with the same list go together. */
  guards?: Guard[]
  /** The place that it writes, if it reads nothing. */
  overwrites?: string
  /** It is one atomic operation, and resolves to the value that the servers return for it. */
  isAtomic?: boolean
  /** Runs before the function, and throws unless the keys of the option `while` have their values. */
  precondition?: (tx: Transaction) => void
  /** It is no write of the app, and only keeps its order with those. */
  isInternal?: boolean
}

/** A write of the app: a function that makes its operations on the newest state, each time that this state changes. */
/** @inMemory */
interface Call extends Traits {
  run(tx: Transaction): unknown
  conflicts: number
  /** A conflict or a refusal has held it up, its own or that of an earlier write. */
  wasDelayed?: boolean
  /** It is atomic, and a policy's `step` has refused it together with others. */
  isStep?: boolean
  /** What its last run has thrown. The local copy may be behind, so it counts once the servers confirm the reads. */
  thrown?: [unknown]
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
  /** What each call has used: places, and operations that are not about an entry. */
  uses: unknown[][]
  operations?: Obj[]
  answered?: boolean
  error?: ConclaveError
}

export interface CallOptions {
  /** How long the write may take, in milliseconds. Default: 10,000. After conflicts, it can take 2 s more. */
  deadline?: number
  /** `false`: the local copy shows the write only when the servers have applied it. */
  optimistic?: boolean
}

/** @inMemory */
export interface Link {
  /** Sends a transaction. It is sent again after a reconnect, under the same id. */
  send(body: Obj): Promise<Obj>
  isReady(): boolean
  /** How long a transaction of several writes should be at most. */
  frameLength?(): number
  report(e: ConclaveError): void
  /** The local copy shows other values for these places. */
  changed(places: Iterable<string>): void
  /** The transaction under way was answered. Frames that waited for the answer can be applied. */
  answered(): void
  /** `unsaved` has changed. No listener may be called at once, because the queue is being changed. */
  savingChanged?(): void
}

const maxOperations = 100
const maxBytes = 1 << 20
/** How many extra round trips a burst of writes may spend on creating its keys in the order of the calls. */
const maxSplits = 10
/** After a refusal, only so many calls are tried together, so that later refusals do not hold up all of them. */
const waryCompany = 32
/** How long after its deadline a write that conflicts have held up waits for the response to its last attempt. */
const overtime = 2_000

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
  /** So many calls are sent one by one, because one of them was refused. */
  private alone = 0
  /** How many calls the next transaction may have, if the last one was refused. */
  private company?: number
  private attempts = 0
  private splits = 0
  /** The transaction in which a function of the app runs at this moment. */
  running?: Transaction
  private pause?: ReturnType<typeof setTimeout>
  private idlers: (() => void)[] = []
  /** Why no more writes are accepted. */
  ended?: ConclaveError
  /** How many writes of the app have no outcome yet. */
  unsaved = 0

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

  call<T>(
    run: (tx: Transaction) => T,
    { deadline = 10_000, optimistic = true }: CallOptions = {},
    traits?: Traits,
  ): Answer<T> {
    return Answer.of<T>(
      (resolve, reject) => {
        const refused = Transaction.running
          ? badRequest('the function that changes the state must not be async, or write elsewhere')
          : this.ended
        if (refused) return reject(refused)
        const call: Call = {
          ...traits,
          run,
          conflicts: 0,
          optimistic,
          settled: false,
          until: performance.now() + deadline,
          resolve: resolve as Call['resolve'],
          reject,
        }
        if (deadline < 2 ** 31) call.timer = setTimeout(() => this.expire(), deadline)
        if (!this.pending) this.splits = 0
        this.unsent.push(call)
        this.countUnsaved(call, 1)
        if (optimistic) this.show(call)
        if (!call.settled) this.flush()
      },
      e => this.link.report(e),
    )
  }

  private countUnsaved(call: Call, change: number) {
    if (!call.isInternal) this.unsaved += change
    this.link.savingChanged?.()
  }

  private run(tx: Transaction, call: Call) {
    Transaction.hasRead = false
    for (const { loss } of call.guards ?? []) if (loss) throw loss
    this.running = tx
    try {
      if (call.precondition) tx.run(call.precondition)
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
      this.threw(call, e)
      return this.refresh()
    }
    this.link.changed(this.shown.touched)
  }

  /** Rejects a call whose function has just thrown, unless a newer state might let it pass. Then it awaits its turn. */
  private threw(call: Call, e: unknown) {
    call.thrown = [e]
    call.optimistic = false
    if (!Transaction.hasRead || (e instanceof ConclaveError && e.code === 'bad_request')) this.fail([call], e)
  }

  /** Runs the unanswered writes again, because the state below them has changed. */
  refresh() {
    const before = this.shown
    this.shown = this.runAll([...this.sent, ...this.unsent].filter(c => c.optimistic)).tx
    this.link.changed(new Set([...before.keys.keys(), ...this.shown.keys.keys()]))
  }

  /**
   * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
   * again without it. In a transaction that will be sent, it stays in the list, and only its reads go with the others.
   */
  private runAll(calls: Call[], enough = Infinity, base = this.base): Omit<Flight, 'calls'> {
    const failed = new Set<Call>()
    const failedReads = new Map<string, Obj>()
    for (;;) {
      const tx = new Transaction(base, [...failedReads.values()])
      const results: unknown[] = []
      const uses: unknown[][] = []
      try {
        const splits = enough < Infinity && this.splits < maxSplits
        const mustSplit = () => (splits && tx.reorders) || (enough < Infinity && tx.hasGuessed)
        while (results.length < calls.length && tx.size < enough && !mustSplit()) {
          const before = tx.laterOps.length
          const call = calls[results.length]!
          results.push(failed.has(call) || this.run(tx, call))
          uses.push(failed.has(call) ? [] : [...tx.touched, ...tx.laterOps.slice(before)])
          if (!failed.has(call)) call.thrown = undefined
        }
        calls.length = results.length
        if (!mustSplit() || calls.length < 2) return { tx, results, uses }
        this.splits++
        calls.pop() // it goes into the next transaction
      } catch (e) {
        if (enough < Infinity && tx.hasGuessed) {
          calls.length = results.length // it runs again on the real value
          continue
        }
        const bad = calls[results.length]!
        if (!this.sent.includes(bad)) this.threw(bad, e) // one that has been sent may be applied
        if (enough < Infinity && !bad.settled) {
          failed.add(bad)
          for (const read of tx.encode(true).if ?? []) failedReads.set(JSON.stringify(read), read)
        } else calls.splice(results.length, 1)
      }
    }
  }

  /** Sends what waits, if nothing is under way. */
  flush() {
    if (!this.link.isReady() || !this.unsent.length) return
    if (this.hurried) return queueMicrotask(() => this.hurry(this.hurried))
    if (this.busy || this.pause) return
    this.busy = true
    // Writes of the same moment go together.
    queueMicrotask(() => {
      // After a refusal, calls that are likely to meet a bound too go one by one, but all in the same round trip.
      const isWary = (call?: Call) => call?.isStep || (this.company && this.expectsRefusal(call))
      while (this.flights.length < waryCompany && isWary(this.unsent[0])) void this.sendNext(true)
      if (!this.flights.length) void this.sendNext()
    })
  }

  private expectsRefusal(call?: Call) {
    const tx = new Transaction(this.base)
    try {
      if (call) this.run(tx, call)
    } catch {
      return false // it fails in its turn
    }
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
    const { flights } = this
    const base = expectsRefusal ? undefined : flights[flights.length - 1]?.tx.expected()
    let calls = this.unsent.slice(0, expectsRefusal || this.alone > flights.length ? 1 : this.company)
    const guards = calls[0]?.guards
    const otherAt = calls.findIndex(c => c.guards !== guards)
    if (otherAt > 0) calls.length = otherAt
    const requestAt = calls.findIndex(c => c.sendAlone)
    if (requestAt >= 0) calls.length = requestAt || 1 // the writes before the request, or else the request alone
    let body: { if?: Obj[]; then: Obj[] }
    let flight: Flight
    for (;;) {
      flight = { calls, ...this.runAll(calls, maxOperations, base) }
      body = flight.tx.encode()
      const size = Math.max(flight.tx.size, body.if?.length ?? 0) + flight.tx.unchecked + (guards?.length ?? 0)
      // Calls that overwrite each other would take more bytes in several frames.
      const isDivisible = !this.hurried && 2 * body.then.length > calls.length
      const length = (isDivisible && this.link.frameLength?.()) || maxBytes
      const fits = Math.min(length / JSON.stringify(body).length, flight.tx.headroom)
      if (calls.length < 2 || (size <= maxConditions && fits >= 1)) break
      calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > maxConditions ? 0.5 : 0.9)))
    }
    this.busy = true
    flight.operations = body.then
    flights.push(flight)
    const sent = new Set(calls)
    this.unsent = this.unsent.filter(c => !sent.has(c))
    try {
      if (requestAt === 0) await calls[0]!.sendAlone!()
      else if (body.then.length || body.if) {
        const hasRead = body.if
        if (guards) body.if = [...guards.map(({ at, fence }) => ({ ...at, fence })), ...(hasRead ?? [])]
        const writesTooMuch = body.then.length > maxConditions
        if (writesTooMuch || (body.if ?? []).length > maxConditions)
          throw badRequest(`a transaction can ${writesTooMuch ? 'write' : 'read'} at most ${maxConditions} keys`)
        const answer = await this.link.send({ do: 'txn', ...body })
        if (answer.applied === false) {
          throw guards && !hasRead
            ? new ConclaveError('stale_fence', 'the servers have refused the fence of the lock')
            : new ConclaveError('conflict', 'others have changed what this write depends on')
        }
        for (const [i, c] of calls.entries()) {
          const result = c.isAtomic && (answer.results as Obj[])[body.then.indexOf(flight.uses[i]![1] as Obj)]
          if (result && !isRounded(result, 'value', unsafe)) flight.results[i] = result.value
        }
        if (flight.tx.unchecked)
          this.link.report(badRequest('a write was applied, but has read too many keys to check all: use tx.entries'))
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
    if (flights.some(f => !f.error)) this.company = undefined
    for (const { calls, results } of flights.filter(f => !f.error)) {
      this.attempts = 0
      this.alone = Math.max(0, this.alone - 1)
      for (const [i, c] of calls.entries()) this.settle(c, () => c.resolve(results[i]))
    }
    let overtaken = false
    for (const flight of flights.reverse()) {
      const { calls, error } = flight
      // Another try would undo the later write.
      if (error && overtaken) {
        const { code, message, details } = error
        if (isAtomicRefusal(flight, error)) this.fail(condemned(flight, error), error)
        else this.fail(calls, isOutdated(error) ? new ConclaveError(code, message, 'safe', details) : error)
        this.fail(calls, notApplied()) // the neighbours of a refused atomic operation
      } else if (error) this.refused(flight, error)
      overtaken ||= !error || error.retry === 'unknown' || error.code === 'unknown_outcome'
    }
    this.busy = false
    this.link.answered()
    if (this.unsent.some(c => c.wasDelayed)) this.expire()
    this.flush()
    this.checkIdle()
  }

  private refused(flight: Flight, e: ConclaveError) {
    const { calls } = flight
    const open = calls.filter(c => !c.settled)
    const isFinal = isAtomicRefusal(flight, e)
    const isStale = isOutdated(e) && !isFinal
    if (isStale || e.retry === 'safe' || (e.code === 'wrong_type' && !isFinal && this.attempts < 3)) {
      this.unsent.unshift(...open)
      this.attempts++
      if (isStale) {
        for (const c of open) if (!c.overwrites && !c.isAtomic) c.conflicts++
        for (const c of this.unsent) c.wasDelayed = true
        // Atomic operations must not share the conflicts of a later call.
        const atomics = open.findIndex(c => !c.isAtomic)
        if (atomics > 0) this.company = atomics
      }
      const wait = e.retry === 'safe' ? Number(e.details.retry_after_ms ?? 50) : 0
      const more = this.attempts > 3 || wait ? Math.random() * Math.min(1000, 5 * 2 ** this.attempts) : 0
      if (!(wait + more)) return
      clearTimeout(this.pause)
      this.pause = setTimeout(() => {
        this.pause = undefined
        this.flush()
      }, wait + more)
    } else if (calls.length > 1 && e.retry === 'never' && e.code !== 'session_ended' && e.code !== 'unknown_outcome') {
      this.unsent.unshift(...open)
      for (const c of this.unsent) c.wasDelayed = true
      const bad = condemned(flight, e)
      // The calls before a refused atomic operation have passed, and would be refused again with those behind it.
      const passed = isFinal && calls.indexOf(bad[0]!)
      if (bad.length) this.company = passed || Math.min(calls.length - bad.length, waryCompany) || undefined
      else if (/^(result|work)_bytes$/.test(e.details.limit as string)) this.company = calls.length >> 1
      else this.alone = open.length
      if (e.details.reason === 'step') for (const c of open) c.isStep = c.isAtomic
      this.splits = maxSplits
      this.fail(bad, e)
    } else {
      this.alone = Math.max(0, this.alone - 1)
      this.fail(open, e)
    }
  }

  private settle(call: Call, how: () => void) {
    if (call.settled) return
    call.settled = true
    clearTimeout(call.timer)
    this.countUnsaved(call, -1)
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
    const isGivenUp = (c: Call) => {
      const left = c.until + overtime - performance.now()
      if (c.settled || !c.wasDelayed || !isHealthy || left <= 5) return true
      clearTimeout(c.timer)
      c.timer = setTimeout(() => this.expire(), left)
      return false
    }
    this.fail(
      this.sent.filter(due).filter(isGivenUp),
      new ConclaveError('unknown_outcome', 'no server has responded in time; the write may be applied', 'unknown'),
    )
    const waiting = this.unsent.filter(due)
    if (!waiting.length) return
    this.fail(
      waiting.filter(c => c.conflicts > (isHealthy ? 0 : 3)),
      new ConclaveError(
        'conflict',
        'others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair',
        'safe',
      ),
    )
    this.fail(waiting, notApplied())
    this.refresh()
  }

  /** Rejects the writes that were not sent. */
  drop(e: ConclaveError) {
    this.fail(this.unsent, e)
    this.refresh()
  }

  /** Rejects everything that has no answer, also in the future. */
  end(e: ConclaveError) {
    this.ended = e
    clearTimeout(this.pause)
    this.pause = undefined
    this.fail(this.sent, e.code === 'session_ended' ? e : mayBeApplied(e))
    this.fail(this.unsent, e)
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
    if ((this.hurried || !this.busy) && !this.unsent.length) this.idlers.splice(0).forEach(done => done())
  }
}

const notApplied = () => unavailable('no server has applied the write in time')

/** Reports whether a write was made on a local copy that was behind, unless `isAtomicRefusal` says otherwise. */
const isOutdated = (e: ConclaveError) => e.code === 'conflict' && !isHiddenConflict(e)

/** Reports whether the stored value is unfit for an atomic operation. A newer local copy would not help. */
const isAtomicRefusal = ({ operations }: Flight, { code, details }: ConclaveError) =>
  /^(conflict|wrong_type)$/.test(code) &&
  /^(add|append|remove|update)$/.test(operations?.[details.index as number]?.do as string)

/**
 * Returns the calls that would certainly have had this refusal alone. The servers run the operations in order, so most
 * refusals of one are what it gets after the writes before it. An operation can stand for several calls, though.
 */
function condemned(flight: Flight, e: ConclaveError): Call[] {
  const { calls, uses, operations } = flight
  const { code, details } = e
  const op = operations?.[details.index as number]
  if (isAtomicRefusal(flight, e)) {
    // Equal calls that follow it directly would find the same value.
    const first = uses.findIndex(used => used.includes(op))
    let end = first + 1
    while (calls[first]!.isAtomic && calls[end]?.isAtomic && equal(uses[end], uses[first])) end++
    return calls.slice(first, end)
  }
  const isOfOneWrite =
    code === 'limit_exceeded'
      ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit as string)
      : // The servers may judge a policy's `while` and `exists` without the writes before it, and a `step` with them.
        /^(forbidden|locked|stale_fence|bad_request)$/.test(code) &&
        !/^(condition|exists|step)$/.test(details.reason as string)
  if (!op || !isOfOneWrite) return []
  const place = placeId(op as unknown as Place)
  const users = calls.filter((_, i) => uses[i]!.some(used => used === op || used === place))
  if (users.length < 2) return users
  // A lock refuses all writes with the same fence, unless one of the calls releases it.
  if (!/^(locked|stale_fence)$/.test(code) || operations!.some(other => other.do === 'release')) return []
  return users.filter(c =>
    c.isAtomic ? (uses[calls.indexOf(c)]![1] as Obj).fence === op.fence : code === 'locked' && c.overwrites,
  )
}
