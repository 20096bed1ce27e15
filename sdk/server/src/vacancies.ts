import type { RoomCondition } from './room-condition.js'
import { overdueAfter, type Tenure } from './tenure.js'
import type { RoomUpdate } from './watch-rooms.js'

/** The pauses before a replica asks for a room again. Each doubles when it is repeated. */
const pauseAfterRefusal = 250
const pauseAfterPass = 1_000
const longestPause = 30_000
/** How long a handler must run to reset the pause after a pass. */
const healthyRun = 60_000

/**
 * A replica waits before it asks. The random part lets most replicas see the winner's grant instead of asking too, and
 * the part that grows with the load outweighs a shorter distance to the cluster.
 */
const longestJitter = 250
const waitWhenFull = 200
/** With more vacant rooms than this, replicas seldom choose the same one, so they do not wait. */
const fewVacancies = 16

/**
 * How a replica's turn in a room has ended: it has not got the lock or the condition no longer holds; the handler was
 * told to stop or has not started; the handler has returned by itself; or the room has ended.
 */
export type TurnOutcome = 'refused' | 'stopped' | 'passed' | 'ended'

type Timer = ReturnType<typeof setTimeout>

export class SharedRoom {
  /** The watch shows no holder. */
  isFree = true
  hasEnded = false
  turn?: Tenure
  /** When the turn's handler has started. */
  startedAt?: number

  /** Its place among the rooms that the replica may ask for. */
  pool?: SharedRoom[]
  index = 0
  /** When a replica without load asks for it. */
  askAt = 0
  /** It needs a handler, and has none. */
  waits = false
  isOverdue = false
  /** Makes it overdue. */
  deadline?: Timer
  pause?: Timer

  /** The failed requests since the lock has last changed. */
  refusals = 0
  /** Why the last turn had no handler. */
  refusal?: unknown
  /** How often the handler has returned by itself. */
  passes = 0
  /** The obstacles that were logged since the last healthy run. */
  readonly logged = new Set<string>()

  constructor(
    readonly name: string,
    readonly session: string,
    /** See `RoomCondition.unmetIn`. */
    public unmet: number,
  ) {}

  /** Records news of the lock, which ends the pause after a refusal. */
  setFree(isFree: boolean): void {
    if (this.refusals > 0) {
      this.endPause()
      this.refusal = undefined
    }
    this.isFree = isFree
    this.refusals = 0
  }

  endPause(): void {
    clearTimeout(this.pause)
    this.pause = undefined
  }
}

const random = (rooms: SharedRoom[]) => rooms[Math.floor(Math.random() * rooms.length)]!

/**
 * Knows which rooms a replica may ask for, from a watch of the lock and the condition. No step takes longer with more
 * rooms.
 */
export class Vacancies {
  /** How many rooms wait for a handler, and how many of those are overdue. */
  waiting = 0
  waitingLong = 0
  private readonly sessions = new Map<string, SharedRoom>()
  /** The rooms that wait, and have neither a turn nor a pause. */
  private readonly recent: SharedRoom[] = []
  private readonly overdue: SharedRoom[] = []

  constructor(
    private readonly key: string,
    private readonly when: RoomCondition,
    private readonly onPauseEnd: () => void,
    private readonly onOverdue: (room: SharedRoom) => void,
  ) {}

  note(update: RoomUpdate): void {
    if (update.type === 'synced' || update.type === 'missed') return
    const { key, when } = this
    const room = this.sessions.get(update.session) ?? new SharedRoom(update.room, update.session, when.unmetIn([]))
    this.sessions.set(room.session, room)
    if (update.type === 'state') {
      room.setFree(!update.locks.some(lock => lock.key === key && lock.holders.length > 0))
      room.unmet = when.unmetIn(update.entries)
    } else if (update.type === 'events') {
      for (const event of update.events) {
        if (event.type === 'lock' && event.key === key && event.state !== 'queue') {
          room.setFree(event.state !== 'acquired')
        } else if (event.type === 'put') room.unmet = when.after(room.unmet, event.key, event.value)
        else if (event.type === 'delete') room.unmet = when.after(room.unmet, event.key)
      }
    } else {
      this.sessions.delete(room.session)
      room.hasEnded = true
      room.endPause()
      room.turn?.roomEnded()
    }
    this.file(room)
  }

  /**
   * Returns a random room among those whose wait is over, for a replica that uses this share of its capacity. Without
   * one, it returns how long the shortest wait lasts, which is `Infinity` if no room is vacant.
   */
  choose(share: number): SharedRoom | number {
    if (this.overdue.length) return random(this.overdue)
    if (this.recent.length > fewVacancies) return random(this.recent)
    const now = performance.now() - share * waitWhenFull
    const due = this.recent.filter(room => room.askAt <= now)
    return due.length ? random(due) : Math.min(...this.recent.map(room => room.askAt - now))
  }

  /** Begins a turn. */
  take(room: SharedRoom, turn: Tenure): void {
    room.turn = turn
    this.file(room)
  }

  /** Notes that the handler of a turn runs. */
  start(room: SharedRoom): void {
    room.startedAt = performance.now()
    this.file(room)
  }

  /** Ends a turn. */
  giveBack(room: SharedRoom, outcome: TurnOutcome, refusal: unknown): void {
    if (performance.now() - (room.startedAt ?? Infinity) >= healthyRun) {
      room.passes = 0
      room.logged.clear()
    }
    room.turn = room.startedAt = undefined
    room.refusal = refusal
    room.hasEnded ||= outcome === 'ended'
    if (outcome === 'passed' && !room.hasEnded) {
      this.pause(room, pauseAfterPass * 2 ** room.passes++)
      room.refusals = 0
    } else if (outcome === 'refused' && room.isFree && !room.hasEnded) {
      this.pause(room, pauseAfterRefusal * 2 ** room.refusals++) // the watch is behind, or the request has failed
    }
    this.file(room)
  }

  stopTimers(): void {
    for (const room of this.sessions.values()) {
      room.endPause()
      clearTimeout(room.deadline)
    }
  }

  private pause(room: SharedRoom, ms: number): void {
    const end = () => {
      room.pause = undefined
      this.file(room)
      this.onPauseEnd()
    }
    room.pause = setTimeout(end, Math.min(ms, longestPause))
  }

  /** Puts a room into the pool that its state calls for. */
  private file(room: SharedRoom): void {
    this.setWaiting(room, !room.hasEnded && !room.unmet && room.startedAt === undefined && (room.isFree || !!room.turn))
    const mayAsk = room.waits && !room.turn && room.pause === undefined
    const pool = mayAsk ? (room.isOverdue ? this.overdue : this.recent) : undefined
    if (pool === room.pool) return
    if (room.pool) {
      const last = room.pool.pop()!
      if (last !== room) room.pool[room.index] = last
      last.index = room.index
    }
    room.pool = pool
    if (pool) {
      room.index = pool.push(room) - 1
      room.askAt = performance.now() + Math.random() * longestJitter
    }
  }

  private setWaiting(room: SharedRoom, waits: boolean): void {
    if (waits === room.waits) return
    room.waits = waits
    this.waiting += waits ? 1 : -1
    if (room.isOverdue) this.waitingLong--
    room.isOverdue = false
    clearTimeout(room.deadline)
    if (!waits) return
    room.deadline = setTimeout(() => {
      room.isOverdue = true
      this.waitingLong++
      this.file(room)
      this.onOverdue(room)
    }, overdueAfter)
  }
}
