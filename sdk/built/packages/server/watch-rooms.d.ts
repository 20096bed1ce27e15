import { type Entry, type Lock, type Peer, type RoomEvent } from '../client/index.js';
import { type RoomPrefix } from './list-rooms.js';
import type { Transport } from './transport.js';
/** What to watch in each room. Without options, that is everything. The start and end of a session always arrive. */
export interface WatchRoomsOptions {
    /** Keys, or prefixes followed by `*`. */
    keys?: string[];
    /** The store of `keys`, instead of `default`. Without `keys`, all of its keys. */
    store?: string;
    /** Topics of messages, or prefixes followed by `*`. */
    topics?: string[];
    types?: ('put' | 'delete' | 'lock' | 'peer' | 'message' | 'session')[];
    /** Ends the loop with the signal's reason, also while it waits. */
    signal?: AbortSignal;
}
/**
 * What `watchRooms` yields:
 *
 * - `state` replaces whatever you have of the room. After a gap in its events, `reset` says why.
 * - `events` are those of one revision. A session that starts during the watch has no `state`: it begins empty.
 * - `ended` follows the session's last events, unless those were missed.
 * - `synced` comes once, when you have the state of every room.
 * - `missed` says that you may lack events of sessions that have ended, even of whole ones. It has no room.
 */
export type RoomUpdate = {
    type: 'state';
    room: string;
    session: string;
    rev: number;
    entries: Entry<any>[];
    peers: Peer[];
    locks: Lock[];
    reset?: string;
} | {
    type: 'events';
    room: string;
    session: string;
    rev: number;
    events: RoomEvent[];
} | {
    type: 'ended';
    room: string;
    session: string;
} | {
    type: 'synced';
    rev: number;
} | {
    type: 'missed';
};
/** Checks the arguments at once, and connects when the loop begins. */
export declare function watchRooms(transport: Transport, prefix: RoomPrefix, options?: WatchRoomsOptions): AsyncGenerator<RoomUpdate, void, undefined>;
