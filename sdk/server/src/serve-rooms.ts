import { badRequest, segment } from './input.js'
import type { RoomPrefix } from './list-rooms.js'
import { checkOptions } from './options.js'
import { Replica } from './replica.js'
import { RoomCondition } from './room-condition.js'
import type { ServedRoom } from './tenure.js'
import type { Transport } from './transport.js'

/**
 * Serves a room, and makes all its changes through `held`. It must return when `signal` aborts, which is also
 * `held.signal`. The signal's reason has the code `session_ended` if the room has ended, and `not_holder` if the lock
 * was lost. After a cancellation, it is that of the call's own signal.
 */
export type RoomHandler<S extends object = Record<string, any>> = (
  room: string,
  held: ServedRoom<S>,
  signal: AbortSignal,
) => unknown

/** The settings of `serveRooms`. */
export interface ServeRoomsOptions {
  /** The maximum number of rooms that this replica serves at once. */
  capacity: number
  /** The key of the lock in each room. Nobody else can write it while the room is served. Default: `owner`. */
  key?: string
  /**
   * Takes only rooms in which these keys of the default store have these values, as in a policy's `while`: up to 8
   * keys, and no objects or lists. `null` also matches an absent key. It stops no running handler.
   */
  when?: Record<string, string | number | boolean | null>
  /**
   * The lease of each lock, in milliseconds. With a shorter one, a dead replica is replaced sooner, and a shorter outage
   * of the cluster stops handlers. Default: 7,000.
   */
  ttl?: number
  /** Names this replica in the data of its locks, which guests can read. Default: a random id, which it logs. */
  name?: string
  /** Is called with the first load, and after each change. */
  onLoad?: (load: Load) => unknown
  /** Makes the replica take no more rooms. The call resolves when the handlers that are running have finished. */
  drain?: AbortSignal
  /** Tells all handlers to stop. The call rejects with the signal's reason when they have returned. */
  signal?: AbortSignal
}

/** What a fleet of replicas can scale by. */
export interface Load {
  /** The rooms whose handlers run in this replica. */
  serving: number
  /** The rooms that no replica serves, so all replicas report about the same number. */
  waiting: number
}

/** It outlasts the slowest election. */
const defaultTtl = 7_000
const longestTtl = 86_400_000
const longestName = 128

export async function serveRooms(
  transport: Transport,
  prefix: RoomPrefix,
  handler: RoomHandler<any>,
  options: ServeRoomsOptions,
): Promise<void> {
  checkOptions('serveRooms', options, ['capacity', 'key', 'when', 'ttl', 'name', 'onLoad', 'drain', 'signal'])
  const { capacity, key = 'owner', ttl = defaultTtl, name = '', onLoad, drain, signal } = options ?? {}
  if (typeof handler !== 'function') throw badRequest('serveRooms: the handler must be a function')
  if (!Number.isInteger(capacity) || capacity < 1) {
    throw badRequest(`capacity: must be an integer of at least 1, not the ${typeof capacity} ${capacity}`)
  }
  if (segment('key', key).includes('*')) throw badRequest('key: must not have a "*"')
  if (!Number.isInteger(ttl) || ttl < 1_000 || ttl > longestTtl) {
    throw badRequest(`ttl: must be from 1000 to ${longestTtl} milliseconds, not the ${typeof ttl} ${ttl}`)
  }
  if (typeof name !== 'string' || new TextEncoder().encode(name).length > longestName) {
    throw badRequest(`name: must be a string of at most ${longestName} bytes`)
  }
  if (onLoad !== undefined && typeof onLoad !== 'function') throw badRequest('onLoad: must be a function')
  for (const [option, given] of Object.entries({ drain, signal })) {
    if (given !== undefined && !(given instanceof AbortSignal)) throw badRequest(`${option}: must be an AbortSignal`)
  }
  const when = new RoomCondition(options.when)
  const settings = { capacity, key, when, ttl, name: name || crypto.randomUUID().slice(0, 8), onLoad, drain, signal }
  await new Replica(transport, handler, settings).run(prefix)
}
