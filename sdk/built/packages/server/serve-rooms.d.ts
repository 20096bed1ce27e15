import type { RoomPrefix } from './list-rooms.js';
import type { ServedRoom } from './tenure.js';
import type { Transport } from './transport.js';
/**
 * Serves a room, and makes all its changes through `held`. It must return when `signal` aborts, which is also
 * `held.signal`. The signal's reason has the code `session_ended` if the room has ended, and `not_holder` if the lock
 * was lost. After a cancellation, it is that of the call's own signal.
 */
export type RoomHandler<S extends object = Record<string, any>> = (room: string, held: ServedRoom<S>, signal: AbortSignal) => unknown;
/** The settings of `serveRooms`. */
export interface ServeRoomsOptions {
    /** The maximum number of rooms that this replica serves at once. */
    capacity: number;
    /** The key of the lock in each room. Nobody else can write it while the room is served. Default: `owner`. */
    key?: string;
    /**
     * Takes only rooms in which these keys of the default store have these values, as in a policy's `while`: up to 8
     * keys, and no objects or lists. `null` also matches an absent key. It stops no running handler.
     */
    when?: Record<string, string | number | boolean | null>;
    /**
     * The lease of each lock, in milliseconds. With a shorter one, a dead replica is replaced sooner, and a shorter outage
     * of the cluster stops handlers. Default: 7,000.
     */
    ttl?: number;
    /** Names this replica in the data of its locks, which guests can read. Default: a random id, which it logs. */
    name?: string;
    /** Is called with the first load, and after each change. */
    onLoad?: (load: Load) => unknown;
    /** Makes the replica take no more rooms. The call resolves when the handlers that are running have finished. */
    drain?: AbortSignal;
    /** Tells all handlers to stop. The call rejects with the signal's reason when they have returned. */
    signal?: AbortSignal;
}
/** What a fleet of replicas can scale by. */
export interface Load {
    /** The rooms whose handlers run in this replica. */
    serving: number;
    /** The rooms that no replica serves, so all replicas report about the same number. */
    waiting: number;
}
export declare function serveRooms(transport: Transport, prefix: RoomPrefix, handler: RoomHandler<any>, options: ServeRoomsOptions): Promise<void>;
