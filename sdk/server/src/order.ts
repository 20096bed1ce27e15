// Keeps the writes of each key in the order of their calls, by the rule H13 of writing-a-client.md. Every write runs
// its own retries, and asks for its turn before each attempt. A key has one request in flight, which may be a batch.
// A topic counts as a key.
import { maxBatchLength, maxOrderedParts } from './batch.js'
import type { OrderedBatch } from './batch-ordered.js'
import { Fifo, patienceFor, type Ticket } from './queue.js'

/** So many writes of a key get their tokens ahead of their turn: the batch in flight, and the next one. */
const maxActive = 2 * maxOrderedParts
/** A write that has waited longer than this for its turn asks for a new token. */
const freshToken = 1_000

/** What decides whether the next attempt of a write can share a batch. */
export interface Candidate {
  token?: string
  /** The length of its path and body. It is `Infinity` if the write must go alone. */
  length: number
  ticket?: Ticket
}

/**
 * How a wait ends. `first`: the write takes a slot, and then calls `lead`. A batch: it has a slot, and follows the
 * first. `again`: it needs a token. `late`: its time is up. `overtaken`: a later write of the key has succeeded, so
 * this one must not be sent again.
 */
export type Turn = 'first' | OrderedBatch | 'again' | 'late' | 'overtaken'

/** The unfinished writes of one key. */
interface KeyQueue {
  /** The oldest writes, in order. */
  active: QueuedWrite[]
  /** Those behind them, including some that have given up. */
  backlog?: Fifo<QueuedWrite>
  /** The writes whose attempts have no outcome yet. */
  inFlight: number
  /** The last batch has handed writes back, so the first of them goes alone. */
  goesAlone: boolean
}

/** The order of one client's writes. It holds nothing for a key without unfinished writes. */
export class WriteOrder {
  readonly keys = new Map<string, KeyQueue>()

  /** Puts a write behind the earlier ones of its key. The caller must `end` it. */
  enter(key: string): QueuedWrite {
    let queue = this.keys.get(key)
    if (!queue) {
      queue = { active: [], inFlight: 0, goesAlone: false }
      this.keys.set(key, queue)
    }
    return new QueuedWrite(this, key, queue)
  }
}

/** One write's position among those of its key. */
export class QueuedWrite {
  private state: 'backlog' | 'active' | 'ended' = 'active'
  private isInFlight = false
  private isOvertaken = false
  private batch?: OrderedBatch
  private waiting?: { candidate?: Candidate; since: number; until: number; wake: (turn: Turn) => void }

  constructor(
    private readonly order: WriteOrder,
    private readonly key: string,
    private readonly queue: KeyQueue,
  ) {
    if (queue.active.length < maxActive) queue.active.push(this)
    else {
      this.state = 'backlog'
      queue.backlog ??= new Fifo()
      queue.backlog.push(this)
    }
  }

  get isInBacklog(): boolean {
    return this.state === 'backlog'
  }

  get follows(): boolean {
    return this.state === 'active' && this.queue.active[0] !== this
  }

  /** Reports whether other writes of the key come first. Such a write must hold no slot, which they may need. */
  get mustWait(): boolean {
    return this.queue.active[0] !== this || this.queue.inFlight > 0
  }

  /** Waits for the turn of an attempt, or without a candidate until the write has left the backlog. */
  wait(left: number, candidate?: Candidate): Turn | Promise<Turn> {
    if (this.state === 'ended') return 'late'
    if (!this.mustWait) return this.ownTurn()
    return new Promise(resolve => {
      const wake = (turn: Turn) => {
        this.waiting = undefined
        clearTimeout(timer)
        resolve(turn)
      }
      const [since, patience] = [performance.now(), Math.max(0, patienceFor(left))]
      const timer = setTimeout(wake, patience, 'late')
      this.waiting = { candidate, since, until: since + patience, wake }
    })
  }

  /** Starts the attempt of the first write. Returns a batch from `open` if others follow it. */
  lead(first: Candidate, open: () => OrderedBatch | undefined): OrderedBatch | undefined {
    const { queue } = this
    const limit = queue.goesAlone ? 1 : Math.min(queue.active.length, maxOrderedParts)
    queue.goesAlone = false
    if (queue.active.length > 1) this.refreshTokens()
    let batch: OrderedBatch | undefined
    let { length } = first
    for (let i = 1; i < limit; i++) {
      const write = queue.active[i]!
      const next = write.isOvertaken ? undefined : write.readyCandidate()
      // A part can have its own token, but it cannot do without that of its batch.
      if (!next || !next.token !== !first.token) break
      length += next.length + (next.token === first.token ? 0 : (next.token?.length ?? 0))
      if (length > maxBatchLength) break
      batch ??= open()
      if (!batch || !next.ticket?.takeSpareSlot()) break
      batch.expect(write)
      write.takeOff(batch)
      write.waiting?.wake(batch)
    }
    this.takeOff(batch)
    return batch
  }

  /** Follows each attempt. `returned` means that its batch has handed it back unsent. */
  landed(outcome: 'applied' | 'failed' | 'returned'): void {
    if (!this.isInFlight) return
    const { queue } = this
    this.isInFlight = false
    this.batch?.leave(this)
    this.batch = undefined
    queue.inFlight--
    if (outcome === 'returned') queue.goesAlone = true
    if (outcome === 'applied' && this.state === 'active') {
      for (const earlier of queue.active) {
        if (earlier === this) break
        earlier.isOvertaken = true
      }
    }
    this.advance()
  }

  /** Lets the later writes go on. This one gets no further turn. */
  end(): void {
    const { queue, state } = this
    if (state === 'ended') return
    this.state = 'ended'
    if (state === 'active') queue.active.splice(queue.active.indexOf(this), 1)
    this.landed('failed')
    this.refill()
    if (queue.active.length) this.advance()
    else this.order.keys.delete(this.key)
  }

  private takeOff(batch?: OrderedBatch): void {
    this.isInFlight = true
    this.queue.inFlight++
    this.batch = batch
  }

  private ownTurn(): Turn {
    return this.isOvertaken ? 'overtaken' : 'first'
  }

  /** Returns the attempt with which the write waits, unless it is too old. */
  private readyCandidate(): Candidate | undefined {
    const { waiting } = this
    const now = performance.now()
    if (waiting && now >= waiting.until) waiting.wake('late') // a busy event loop runs the timer late
    else if (waiting && now - waiting.since > freshToken) waiting.wake('again')
    return this.waiting?.candidate
  }

  /** Moves writes up from the backlog. */
  private refill(): void {
    const { queue } = this
    while (queue.backlog && !queue.backlog.isEmpty && queue.active.length < maxActive) {
      const next = queue.backlog.shift()!
      if (next.state === 'ended') continue
      next.state = 'active'
      queue.active.push(next)
      next.waiting?.wake('again')
    }
  }

  /** Wakes the first write if its turn has come. */
  private advance(): void {
    const first = this.queue.active[0]
    if (!first?.waiting || first.mustWait) return
    if (first.readyCandidate()) first.waiting.wake(first.ownTurn())
    else this.refreshTokens()
  }

  /** Wakes all writes whose tokens are old. If each found that out at its turn, they would go one by one. */
  private refreshTokens(): void {
    for (const write of this.queue.active) write.readyCandidate()
  }
}
