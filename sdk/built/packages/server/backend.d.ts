import { type RoomOptions } from './api.js';
import type { Fetch } from './fetch.js';
import { type ListedRoom, type RoomKeysOptions, type RoomPrefix, type RoomWithEntries } from './list-rooms.js';
import { ServerRoom } from './room.js';
import { type RoomHandler, type ServeRoomsOptions } from './serve-rooms.js';
import { type Claims, type SigningKey } from './token.js';
import { type RoomUpdate, type WatchRoomsOptions } from './watch-rooms.js';
import { type Delivery, type VerifyOptions, type WebhookEvent } from './webhook.js';
export interface BackendOptions {
    /** The URLs of the nodes or of their proxy: a list, or a string with commas. */
    servers: string | string[];
    /** The key that signs your users' tokens and the backend's own. For the latter, it must allow the role `server`. */
    key?: SigningKey;
    /**
     * The backend's token, or a function that returns one for a room. Use it if you sign tokens in another way. The
     * function runs for each request, in the `AsyncLocalStorage` context of its call, and for each renewal of a lock in
     * the context that has taken the lock. If it throws a `ConclaveError` with the code `forbidden`, the call, watch or
     * lock ends.
     */
    token?: string | ((room: string) => string | Promise<string>);
    /** How long a call may queue and retry, in milliseconds. Default: 15,000. */
    timeout?: number;
    /** Replaces the global `fetch`. On Node, `nodeFetch` from `@conclave/server/node` is faster. */
    fetch?: Fetch;
}
/** Your backend's access to a cluster. */
export interface Backend {
    /**
     * Returns a handle for a room, without sending a request. The options limit it to one session, or make it a
     * persistent room that opens on first use.
     */
    room<S extends object = Record<string, any>>(name: string, options?: RoomOptions): ServerRoom<S>;
    /**
     * Lists the rooms that have a live session, sorted by name. The prefix must not be empty: see {@link ALL_ROOMS}. A
     * `token` function gets the prefix followed by `*`.
     */
    rooms(prefix: RoomPrefix): Promise<ListedRoom[]>;
    /** Also reads some entries of each room, in one request for up to 1,000 rooms. */
    rooms<S = Record<string, any>>(prefix: RoomPrefix, options: RoomKeysOptions): Promise<RoomWithEntries<S>[]>;
    /**
     * Yields the state of each live room with a prefix, and then the changes of all such rooms, over one connection. Each
     * event comes once, and each room's events come in order. The prefix must not be empty: see {@link ALL_ROOMS}.
     *
     * The first connection must succeed within the backend's `timeout`. From then on, the watch resumes on any node, with
     * a fresh token, and throws only if a node refuses it. It reports each outage once, with `console.warn`. Leaving the
     * loop closes the connection.
     */
    watchRooms(prefix: RoomPrefix, options?: WatchRoomsOptions): AsyncGenerator<RoomUpdate, void, undefined>;
    /**
     * Shares the live rooms with a prefix among all replicas that call it. Each room has one handler, which runs under a
     * `passive` lock. If a replica dies or pauses, one with space takes over within the TTL and 2 s. The call never ends a
     * room: a handler does that with `held.room().end()`, and then has 30 s to finish.
     *
     * A handler's signal aborts when somebody else ends its room, its lock is lost, or the call is cancelled. A handler
     * that returns or throws before that passes the room on, and this replica waits for 1 to 30 s before it takes that
     * room again. Errors, and whatever keeps a room from being served for 10 s, go to the console.
     *
     * It runs until it is drained or cancelled, its watch throws as `watchRooms` would, or the cluster lacks the rules for
     * passive locks. In any case, all handlers have returned by then, and their locks are released.
     */
    serveRooms<S extends object = Record<string, any>>(prefix: RoomPrefix, handler: RoomHandler<S>, options: ServeRoomsOptions): Promise<void>;
    /** Signs a user's token with the backend's `key`. */
    signToken(claims: Claims): Promise<string>;
    /** Like {@link verifyWebhook}, but also fetches a state that was too large for the request (`state_url`). */
    receiveWebhook<S = Record<string, any>>(delivery: Delivery, options: VerifyOptions): Promise<WebhookEvent<S>>;
}
/** Creates a backend. It opens no connection and starts no timer, so there is nothing to close. */
export declare function createBackend(options: BackendOptions): Backend;
