import type { RoomPrefix } from './list-rooms.js';
import type { HeldLock } from './store.js';
import type { Transport } from './transport.js';
/**
 * Serves a room, and makes all its changes through `held`. It must return when `signal` aborts, which is also
 * `held.signal`.
 */
export type RoomHandler<S extends object = Record<string, any>> = (room: string, held: HeldLock<S>, signal: AbortSignal) => unknown;
/** The settings of `serveRooms`. */
export interface ServeRoomsOptions {
    /** The maximum number of rooms that this replica serves at once. */
    capacity: number;
    /** The key of the lock in each room. Default: `owner`. */
    key?: string;
    /** Makes the replica take no more rooms. The call resolves when the handlers that are running have finished. */
    drain?: AbortSignal;
    /** Tells all handlers to stop. The call rejects with the signal's reason when they have returned. */
    signal?: AbortSignal;
}
export declare function serveRooms(transport: Transport, prefix: RoomPrefix, handler: RoomHandler<any>, options: ServeRoomsOptions): Promise<void>;
