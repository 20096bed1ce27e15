import { ConclaveError } from '@conclave/client'
import { maxOrderedParts } from './batch.js'
import { canShare } from './runtime.js'

/** The kinds of calls that queue. `locked` are the writes under a lock, and `acquires` those that do not wait. */
export type Kind = 'reads' | 'writes' | 'locked' | 'acquires' | 'renewals' | 'releases'

/**
 * Bounds the calls of one `CallQueue` that are in flight, and so their connections. It is the largest backlog that a
 * node never takes for an overload. A lower bound would limit the rate of a distant backend.
 */
export const maxInFlight = 256
/**
 * Bounds the calls of one `RoomQueue` that are in flight or between two attempts. Without it, an outage would let all
 * queued writes start, and the cluster would have to keep a record for each.
 */
export const maxStarted = 2 * maxInFlight
/** Bounds the calls that wait for locks that others hold. Each has a connection of its own. */
export const maxWaits = 4_096
/** A call leaves the queue this long before its timeout. Sent any later, it would risk an unknown outcome. */
const timeToRespond = 2_000

/** Returns how many of its `left` milliseconds a call may spend in a queue. */
export const patienceFor = (left: number) => Math.floor(left - Math.min(timeToRespond, left / 2))

export const tooManyCalls = () =>
  new ConclaveError(
    'unavailable',
    "too many calls were started at once, and this one timed out in the client's queue; the nodes may be slow or down",
    'safe',
  )

const tooManyWaits = () =>
  new ConclaveError(
    'limit_exceeded',
    `${maxWaits} calls of this client already wait for locks; start fewer at once, or pass wait: 0 and retry later`,
    'never',
    { limit: 'client_waits', max: maxWaits },
  )

/** A queue whose operations take constant time, which `Array.shift` does not. */
export class Fifo<T> {
  private incoming: T[] = []
  private outgoing: T[] = []

  get isEmpty(): boolean {
    return !this.incoming.length && !this.outgoing.length
  }

  push(item: T): void {
    this.incoming.push(item)
  }

  shift(): T | undefined {
    if (this.isEmpty) return undefined
    if (!this.outgoing.length) [this.outgoing, this.incoming] = [this.incoming.reverse(), this.outgoing]
    return this.outgoing.pop()
  }
}

/** Offers a slot to a waiting call. It returns false if the call no longer wants one. */
type Offer = () => boolean

/** One `Kind` of calls to one room. */
interface RoomQueue {
  /** The calls that have not had a slot yet. */
  waiting: Fifo<Offer>
  /** How many calls have not ended, and how many of those have had a slot. */
  calls: number
  started: number
  inTurns: boolean
  isUrgent: boolean
}

/**
 * Hands out the slots for requests. Urgent calls go first, and then retries. Then the other queues of the rooms take
 * turns, each with its oldest call.
 */
class CallQueue {
  inFlight = 0
  readonly retries = new Fifo<Offer>()
  /** Only those with calls. */
  readonly rooms = new Map<string, RoomQueue>()
  private readonly urgentTurns = new Fifo<RoomQueue>()
  private readonly turns = new Fifo<RoomQueue>()

  /** Hands out the free slots, after a change to this room's calls. */
  grant(changed: RoomQueue): void {
    this.offerTurn(changed)
    while (this.inFlight < maxInFlight) {
      const room = this.urgentTurns.shift() ?? (this.retries.isEmpty ? this.turns.shift() : undefined)
      const line = room?.waiting ?? this.retries
      if (line.isEmpty) return
      while (line.shift()?.() === false);
      if (!room) continue
      room.inTurns = false
      this.offerTurn(room)
    }
  }

  private offerTurn(room: RoomQueue): void {
    if (room.inTurns || room.waiting.isEmpty || room.started >= maxStarted) return
    room.inTurns = true
    const turns = room.isUrgent ? this.urgentTurns : this.turns
    turns.push(room)
  }
}

/** One call's claim to slots. */
export class Ticket {
  private readonly room: RoomQueue
  hasSlot = false
  private hasStarted = false
  private hasEnded = false

  constructor(
    private readonly queue: CallQueue,
    private readonly name: string,
    isUrgent: boolean,
  ) {
    this.room = queue.rooms.get(name) ?? { waiting: new Fifo(), calls: 0, started: 0, inTurns: false, isUrgent }
    this.room.calls++
    queue.rooms.set(name, this.room)
  }

  /** Takes a slot if the call need not queue. While one is free, only the calls of a full room wait. */
  takeFreeSlot(): boolean {
    if (this.queue.inFlight >= maxInFlight || this.room.started >= maxStarted) return false
    this.occupy()
    return true
  }

  /**
   * Waits for a slot, unless the call has one. Returns false once too few of its `left` milliseconds remain, or when
   * the signal aborts.
   */
  takeSlot(left: number, signal?: AbortSignal): boolean | Promise<boolean> {
    if (this.hasSlot) return true
    if (signal?.aborted) return false
    if (this.takeFreeSlot()) return true
    const { queue, room } = this
    const patience = patienceFor(left)
    let wait: { until: number; end: (granted: boolean) => void } | undefined
    const line = this.hasStarted ? queue.retries : room.waiting
    line.push(() => {
      if (wait && performance.now() >= wait.until) return false // a busy event loop runs the timer late
      this.occupy()
      wait?.end(true)
      return true
    })
    queue.grant(room)
    if (this.hasSlot) return true
    return new Promise(resolve => {
      const end = (granted: boolean) => {
        wait = { until: -Infinity, end }
        clearTimeout(timer)
        signal?.removeEventListener('abort', giveUp)
        resolve(granted)
      }
      const giveUp = () => end(false)
      const timer = setTimeout(giveUp, Math.max(0, patience))
      signal?.addEventListener('abort', giveUp)
      wait = { until: performance.now() + patience, end }
    })
  }

  /**
   * Takes a slot without waiting, to fill a batch whose first call has one. The bounds allow one batch more for this,
   * or a full queue would make the writes of a key go one by one.
   */
  takeSpareSlot(): boolean {
    const isRoomFull = !this.hasStarted && this.room.started >= maxStarted + maxOrderedParts
    if (isRoomFull || this.queue.inFlight >= maxInFlight + maxOrderedParts) return false
    this.occupy()
    return true
  }

  private occupy(): void {
    this.queue.inFlight++
    if (!this.hasStarted) this.room.started++
    this.hasSlot = this.hasStarted = true
  }

  /** Follows each attempt. */
  freeSlot(): void {
    if (!this.hasSlot) return
    this.hasSlot = false
    this.queue.inFlight--
    this.queue.grant(this.room)
  }

  /** Lets the other calls go on as if this one had ended. If it asks for a slot again, it counts as a retry. */
  end(): void {
    if (!this.hasEnded) {
      this.hasEnded = true
      if (this.hasStarted) this.room.started--
      if (--this.room.calls === 0) this.queue.rooms.delete(this.name)
    }
    if (this.hasSlot) this.freeSlot()
    else this.queue.grant(this.room)
  }
}

/** The bounds that all backends with the same servers share, because an app may create one for each request. */
export class Queues {
  private readonly calls = new CallQueue()
  /** Renewals bypass the log, so they get through while stalled writes have all other slots. */
  private readonly renewals = new CallQueue()
  private waits = 0

  ticket(room: string, kind: Kind): Ticket {
    return new Ticket(kind === 'renewals' ? this.renewals : this.calls, `${room}/${kind}`, kind === 'releases')
  }

  /** Runs a wait for a lock, unless too many are running. */
  async admitWait<T>(wait: () => Promise<T>): Promise<T> {
    if (this.waits >= maxWaits) throw tooManyWaits()
    this.waits++
    try {
      return await wait()
    } finally {
      this.waits--
    }
  }
}

const queues = new Map<string, Queues>()

/** Returns the queues for these servers. Edge runtimes get none. */
export function queuesFor(servers: string[]): Queues | undefined {
  if (!canShare()) return undefined
  const name = [...new Set(servers)].sort().join()
  if (!queues.has(name)) queues.set(name, new Queues())
  return queues.get(name)
}
