import { RoomApi } from './api.js'
import { badRequest, hasCode, segment } from './input.js'
import { sessionOver } from './lease.js'
import type { RoomPrefix } from './list-rooms.js'
import { checkOptions } from './options.js'
import { ServerRoom } from './room.js'
import type { AcquiredLock, HeldLock } from './store.js'
import type { Transport } from './transport.js'
import { type SharedRoom, type TurnOutcome, Vacancies } from './vacancies.js'
import { watchRooms } from './watch-rooms.js'

/**
 * Serves a room, and makes all its changes through `held`. It must return when `signal` aborts, which is also
 * `held.signal`.
 */
export type RoomHandler<S extends object = Record<string, any>> = (
  room: string,
  held: HeldLock<S>,
  signal: AbortSignal,
) => unknown

/** The settings of `serveRooms`. */
export interface ServeRoomsOptions {
  /** The maximum number of rooms that this replica serves at once. */
  capacity: number
  /** The key of the lock in each room. Default: `owner`. */
  key?: string
  /** Makes the replica take no more rooms. The call resolves when the handlers that are running have finished. */
  drain?: AbortSignal
  /** Tells all handlers to stop. The call rejects with the signal's reason when they have returned. */
  signal?: AbortSignal
}

/** How long a room waits for a replica that has died. */
const ownerTtl = 3_000
/**
 * Limits the requests for locks in flight. Hundreds at once would delay the renewals of the held ones, and most would
 * go to rooms that another replica has just taken.
 */
const mostAsking = 16

export async function serveRooms(
  transport: Transport,
  prefix: RoomPrefix,
  handler: RoomHandler<any>,
  options: ServeRoomsOptions,
): Promise<void> {
  checkOptions('serveRooms', options, ['capacity', 'key', 'drain', 'signal'])
  const { capacity, key = 'owner', drain, signal } = options ?? {}
  if (typeof handler !== 'function') throw badRequest('serveRooms: the handler must be a function')
  if (!Number.isInteger(capacity) || capacity < 1) {
    throw badRequest(`capacity: must be an integer of at least 1, not the ${typeof capacity} ${capacity}`)
  }
  if (segment('key', key).includes('*')) throw badRequest('key: must not have a "*"')
  for (const [name, given] of Object.entries({ drain, signal })) {
    if (given !== undefined && !(given instanceof AbortSignal)) throw badRequest(`${name}: must be an AbortSignal`)
  }
  await new Replica(transport, handler, { capacity, key, drain, signal }).run(prefix)
}

/** One call of `serveRooms` (O1 to O4 of writing-a-client.md). */
class Replica {
  private readonly rooms = new Vacancies(() => this.fill())
  /** The rooms whose lock this replica holds or asks for. */
  private readonly turns = new Set<Promise<void>>()
  private asking = 0
  private readonly watchEnd = new AbortController()
  /** Aborts when the handlers must stop. */
  private readonly stopped: AbortSignal
  /** Aborts when the replica takes no more rooms. */
  private readonly closed: AbortSignal

  constructor(
    private readonly transport: Transport,
    private readonly handler: RoomHandler<any>,
    private readonly options: ServeRoomsOptions & { key: string },
  ) {
    this.stopped = AbortSignal.any([options.signal ?? [], this.watchEnd.signal].flat())
    this.closed = AbortSignal.any([options.drain ?? [], this.stopped].flat())
  }

  async run(prefix: RoomPrefix): Promise<void> {
    const { stopped, closed } = this
    const stopTurns = () => this.rooms.stopTurns(stopped.reason)
    stopped.addEventListener('abort', stopTurns, { once: true })
    const watch = this.follow(prefix).catch(error => this.watchEnd.abort(error))
    if (!closed.aborted) await new Promise(resolve => closed.addEventListener('abort', resolve, { once: true }))
    await Promise.all(this.turns)
    const isDrained = !stopped.aborted
    this.watchEnd.abort()
    await watch
    this.rooms.endPauses()
    if (!isDrained) throw stopped.reason
  }

  private async follow(prefix: RoomPrefix): Promise<void> {
    for await (const update of watchRooms(this.transport, prefix, { keys: [this.options.key], signal: this.stopped })) {
      this.rooms.note(update)
      this.fill()
    }
  }

  /** Asks for vacant rooms while there is space. */
  private fill(): void {
    const { rooms, turns, closed, options } = this
    while (rooms.size > 0 && turns.size < options.capacity && this.asking < mostAsking && !closed.aborted) {
      const stop = new AbortController()
      const room = rooms.take(stop)
      const turn: Promise<void> = this.serve(room, stop).then(outcome => {
        turns.delete(turn)
        rooms.giveBack(room, outcome)
        this.fill()
      })
      turns.add(turn)
    }
  }

  /** Runs the handler under the room's lock, unless another replica was faster. */
  private async serve(room: SharedRoom, stop: AbortController): Promise<TurnOutcome> {
    this.asking++
    const lock = await this.ask(room, stop.signal)
    this.asking--
    if (!lock) return 'refused'
    this.fill()
    const { fence, signal: lost, store } = lock
    lost.addEventListener('abort', () => {
      const { message } = lost.reason
      const isExpected = stop.signal.aborted || message.endsWith(sessionOver)
      if (!isExpected) console.warn('conclave: lost the room %s: %s', JSON.stringify(room.name), message)
      stop.abort(lost.reason)
    })
    const mayStart = !(this.closed.aborted || stop.signal.aborted || lost.aborted)
    const held = { fence, store, room: lock.room, signal: stop.signal }
    const outcome = mayStart ? await this.handle(room.name, held) : 'stopped'
    await lock.release().catch(() => undefined) // it only repeats the loss
    return outcome
  }

  private async ask({ name, session }: SharedRoom, signal: AbortSignal): Promise<AcquiredLock<any> | undefined> {
    try {
      const room = new ServerRoom(new RoomApi(this.transport, name, { session }))
      return await room.acquire(this.options.key, { passive: true, ttl: ownerTtl, wait: 0, signal })
    } catch (error) {
      const isExpected = signal.aborted || hasCode(error, 'locked', 'no_session', 'session_ended')
      if (!isExpected) console.warn('conclave: cannot take the room %s:', JSON.stringify(name), error)
      return undefined
    }
  }

  private async handle(room: string, held: HeldLock<any>): Promise<TurnOutcome> {
    const { signal } = held
    try {
      await this.handler(room, held, signal)
    } catch (error) {
      // Node's own functions wrap the signal's reason in an AbortError.
      const reportsStop = [error, Object(error).cause].includes(signal.reason) || hasCode(error, 'stale_fence')
      if (!(signal.aborted && reportsStop)) {
        console.error('conclave: the handler of the room %s has failed:', JSON.stringify(room), error)
      }
    }
    return signal.aborted ? 'stopped' : 'passed'
  }
}
