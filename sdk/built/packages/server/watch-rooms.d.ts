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
    locks: NamedLock[];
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
type NamedLock = Lock & {
    store: string;
    key: string;
};
/** Checks the arguments at once, and connects when the loop begins. */
export declare function watchRooms(transport: Transport, prefix: RoomPrefix, options?: WatchRoomsOptions): AsyncGenerator<RoomUpdate, void, undefined>;
/** Turns the frames of a stream into what its watch yields. */
export interface FrameReader<F, Update> {
    /** A new connection has begun. */
    forgetPages(): void;
    receive(frame: F): Iterable<Update>;
}
/** Follows one stream after another, each from the last id of the one before. */
export declare class EventWatch<F extends {
    events?: unknown;
}, Update> {
    private readonly transport;
    private readonly pattern;
    private readonly path;
    private readonly copy;
    private readonly signal;
    private lastId?;
    private failures;
    private unreadable;
    /** Since the last frame, the watch has waited for the second of a revocation to pass. */
    private hasOutwaitedRevocation;
    /** From the end of a stream to the next frame: the latest failure, and the timer that logs it. */
    private outage?;
    constructor(transport: Transport, pattern: string, path: string, copy: FrameReader<F, Update>, signal?: AbortSignal);
    updates(): AsyncGenerator<Update, void, undefined>;
    private followAll;
    /** It takes a timer, because the next attempt, or its token function, may hang. */
    private noteOutage;
    private endOutage;
    private warn;
    /** Yields the updates of one connection, and returns why it has ended. */
    private follow;
    /** A failure of the token function is an outage like any other, unless it says stop. */
    private headers;
}
export {};
