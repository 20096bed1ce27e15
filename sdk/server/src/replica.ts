import { hasCode } from './input.js'
import type { RoomPrefix } from './list-rooms.js'
import type { RoomCondition } from './room-condition.js'
import type { Load, RoomHandler, ServeRoomsOptions } from './serve-rooms.js'
import { Starts } from './starts.js'
import { saysRoomEnded, Tenure } from './tenure.js'
import type { Transport } from './transport.js'
import { type SharedRoom, type TurnOutcome, Vacancies } from './vacancies.js'
import { watchRooms } from './watch-rooms.js'

/**
 * Limits the requests for locks in flight. Hundreds at once would delay the renewals of the held ones, and most would
 * go to rooms that another replica has just taken.
 */
const mostAsking = 16

type Settings = Omit<ServeRoomsOptions, 'when'> & { key: string; when: RoomCondition; ttl: number; name: string }

/** One call of `serveRooms` (O1 to O6 of writing-a-client.md). */
export class Replica {
  private readonly rooms: Vacancies
  private readonly starts = new Starts()
  /** The rooms whose lock this replica holds or asks for, and the ends of those turns. */
  private readonly turns = new Map<Tenure, Promise<void>>()
  /** The turns whose handlers have started. */
  private serving = 0
  /** Ends the shortest wait before a request. */
  private wake?: ReturnType<typeof setTimeout>
  /** The obstacles to all rooms that were logged since none was overdue. */
  private readonly obstacles = new Set<string>()
  /** What was last reported. There is none until the watch has shown all rooms. */
  private load?: Load
  private readonly end = new AbortController()
  /** Aborts when the handlers must stop. */
  private readonly stopped: AbortSignal
  /** Aborts when the replica takes no more rooms. */
  private readonly closed: AbortSignal

  constructor(
    private readonly transport: Transport,
    private readonly handler: RoomHandler<any>,
    private readonly settings: Settings,
  ) {
    const update = () => this.update()
    this.rooms = new Vacancies(settings.key, settings.when, update, room => this.logOverdue(room))
    this.stopped = AbortSignal.any([settings.signal ?? [], this.end.signal].flat())
    this.closed = AbortSignal.any([settings.drain ?? [], this.stopped].flat())
  }

  async run(prefix: RoomPrefix): Promise<void> {
    const { stopped, closed, settings } = this
    const updates = watchRooms(this.transport, prefix, { keys: [settings.key, ...settings.when.keys], signal: stopped })
    console.warn('conclave: serving rooms as the replica %s', JSON.stringify(settings.name)) // stdout is the program's
    stopped.addEventListener('abort', () => {
      for (const turn of this.turns.keys()) turn.stop(stopped.reason)
    })
    const watch = this.follow(updates).catch(error => this.end.abort(error))
    if (!closed.aborted) await new Promise(resolve => closed.addEventListener('abort', resolve, { once: true }))
    await Promise.all(this.turns.values())
    const isDrained = !stopped.aborted
    this.end.abort()
    await watch
    this.rooms.stopTimers()
    clearTimeout(this.wake)
    if (!isDrained) throw stopped.reason
  }

  private async follow(updates: ReturnType<typeof watchRooms>): Promise<void> {
    for await (const update of updates) {
      if (update.type === 'synced') this.load = { serving: -1, waiting: -1 }
      this.rooms.note(update)
      this.update()
    }
  }

  /** Asks for vacant rooms while there is space, and reports the load. */
  private update(): void {
    const { rooms, turns, closed, settings } = this
    // The requests wait for the last queued start, so that they share a batch.
    const mayAsk = !closed.aborted && !this.starts.queued
    while (mayAsk && turns.size < settings.capacity && turns.size - this.serving < mostAsking) {
      const room = rooms.choose(turns.size / settings.capacity)
      if (typeof room === 'number') {
        clearTimeout(this.wake)
        if (room < Infinity) this.wake = setTimeout(() => this.update(), Math.ceil(room))
        break
      }
      const turn = new Tenure(this.transport, room.name, room.session)
      rooms.take(room, turn)
      turns.set(turn, this.takeTurn(room, turn))
    }
    if (!rooms.waitingLong && this.obstacles.size) this.obstacles.clear()
    this.reportLoad().catch(error => console.error('conclave: onLoad has failed:', error))
  }

  private async reportLoad(): Promise<void> {
    const load = { serving: this.serving, waiting: this.rooms.waiting }
    if (!this.load || (load.serving === this.load.serving && load.waiting === this.load.waiting)) return
    this.load = { ...load }
    await this.settings.onLoad?.(load)
  }

  private async takeTurn(room: SharedRoom, turn: Tenure): Promise<void> {
    let outcome: TurnOutcome
    let refusal: unknown
    try {
      outcome = await this.serve(room, turn)
    } catch (error) {
      outcome = turn.isGranted ? 'passed' : 'refused' // the events of a grant would end the pause after a refusal
      if (!turn.signal.aborted) refusal = error
    }
    await turn.finish()
    if (turn.hasRoomEnded || saysRoomEnded(refusal)) [outcome, refusal] = ['ended', undefined]
    if (room.startedAt !== undefined) this.serving--
    this.turns.delete(turn)
    this.rooms.giveBack(room, outcome, refusal)
    if (hasCode(refusal, 'bad_request') && refusal.details.reason === 'rules') this.end.abort(refusal)
    else if (refusal && !hasCode(refusal, 'locked')) logRefusal(room)
    this.update()
  }

  /** Runs the handler under the room's lock. It throws if another replica was faster. */
  private async serve(room: SharedRoom, turn: Tenure): Promise<TurnOutcome> {
    const { key, ttl, name, when } = this.settings
    await turn.acquire(key, { ttl, data: { replica: name } })
    if (!(await when.holdsNow(turn.room))) return 'refused'
    return this.starts.run<TurnOutcome>(async () => {
      if (this.closed.aborted || turn.signal.aborted || room.hasEnded) return 'stopped'
      this.serving++
      this.rooms.start(room)
      this.update()
      await turn.run(this.handler)
      return turn.signal.aborted ? 'stopped' : 'passed'
    })
  }

  /** Says why a room has had no handler for a while. */
  private logOverdue(room: SharedRoom): void {
    const log = (logged: Set<string>, cause: string) => {
      if (logged.has(cause)) return
      logged.add(cause)
      console.warn('conclave: the room %s has had no handler for 10 s: %s', JSON.stringify(room.name), cause)
    }
    if (this.stopped.aborted) return
    if (this.closed.aborted) log(this.obstacles, 'this replica is draining')
    else if (room.refusal) logRefusal(room)
    else if (room.pause !== undefined) log(room.logged, 'its handler keeps returning or failing')
    else if (!room.turn && this.turns.size >= this.settings.capacity) log(this.obstacles, 'this replica is full')
    else if (this.starts.queued) log(this.obstacles, 'handlers block the event loop as they start')
    else log(this.obstacles, 'the requests for locks are slow, or the event loop is blocked')
  }
}

function logRefusal(room: SharedRoom): void {
  if (room.logged.has('refusal')) return
  room.logged.add('refusal')
  console.warn('conclave: cannot take the room %s: %s', JSON.stringify(room.name), `${room.refusal}`)
}
