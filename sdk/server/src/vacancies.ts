import { ConclaveError } from '@conclave/client'
import { sessionOver } from './lease.js'
import type { RoomUpdate } from './watch-rooms.js'

/** The pauses before a replica asks for a room again. Each doubles when it is repeated. */
const pauseAfterRefusal = 250
const pauseAfterPass = 1_000
const longestPause = 30_000

/**
 * How a replica's turn in a room has ended: it has not got the lock, the handler was told to stop or has not started,
 * or the handler has returned by itself.
 */
export type TurnOutcome = 'refused' | 'stopped' | 'passed'

export interface SharedRoom {
  readonly name: string
  readonly session: string
  /** The watch shows no holder. */
  isFree: boolean
  /** Its index among the vacant rooms. */
  index?: number
  /** Ends this replica's turn, while it has one. */
  turn?: AbortController
  pause?: ReturnType<typeof setTimeout>
  /** The failed requests since the lock has last changed. */
  refusals: number
  /** How often the handler has returned by itself. */
  passes: number
}

/** Knows which rooms a replica may ask for, from a watch of one key. No step takes longer with more rooms. */
export class Vacancies {
  private readonly sessions = new Map<string, SharedRoom>()
  /** The rooms that are free, and have neither a turn nor a pause. */
  private readonly vacant: SharedRoom[] = []

  constructor(private readonly onPauseEnd: () => void) {}

  get size(): number {
    return this.vacant.length
  }

  note(update: RoomUpdate): void {
    if (update.type === 'synced' || update.type === 'missed') return
    const { room: name, session } = update
    const room = this.sessions.get(session) ?? { name, session, isFree: true, refusals: 0, passes: 0 }
    this.sessions.set(session, room)
    if (update.type === 'state') {
      setFree(room, !update.locks.some(lock => lock.holders.length > 0))
    } else if (update.type === 'events') {
      for (const event of update.events) {
        if (event.type === 'lock' && event.state !== 'queue') setFree(room, event.state !== 'acquired')
      }
    } else {
      this.sessions.delete(session)
      room.isFree = false
      endPause(room)
      room.turn?.abort(new ConclaveError('session_ended', sessionOver))
    }
    this.file(room)
  }

  /** Begins a turn in a random vacant room, so that replicas seldom ask for the same one. */
  take(turn: AbortController): SharedRoom {
    const room = this.vacant[Math.floor(Math.random() * this.vacant.length)]!
    room.turn = turn
    this.file(room)
    return room
  }

  /** Ends a turn. */
  giveBack(room: SharedRoom, outcome: TurnOutcome): void {
    room.turn = undefined
    if (outcome === 'passed' && this.sessions.has(room.session)) {
      this.pause(room, pauseAfterPass * 2 ** room.passes++)
      room.refusals = 0
    } else if (outcome === 'refused' && room.isFree) {
      this.pause(room, pauseAfterRefusal * 2 ** room.refusals++) // the watch is behind, or the request has failed
    }
    this.file(room)
  }

  stopTurns(reason: unknown): void {
    for (const room of this.sessions.values()) room.turn?.abort(reason)
  }

  endPauses(): void {
    for (const room of this.sessions.values()) endPause(room)
  }

  private pause(room: SharedRoom, ms: number): void {
    const end = () => {
      room.pause = undefined
      this.file(room)
      this.onPauseEnd()
    }
    room.pause = setTimeout(end, Math.min(ms, longestPause))
  }

  /** Adds a room to the vacant ones, or removes it, according to its state. */
  private file(room: SharedRoom): void {
    if (room.isFree && !room.turn && room.pause === undefined) {
      room.index ??= this.vacant.push(room) - 1
    } else if (room.index !== undefined) {
      const last = this.vacant.pop()!
      if (last !== room) this.vacant[room.index] = last
      last.index = room.index
      room.index = undefined
    }
  }
}

/** Records news of the lock, which ends the pause after a refusal. */
function setFree(room: SharedRoom, isFree: boolean): void {
  if (room.refusals > 0) endPause(room)
  room.isFree = isFree
  room.refusals = 0
}

function endPause(room: SharedRoom): void {
  clearTimeout(room.pause)
  room.pause = undefined
}
