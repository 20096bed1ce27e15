import { type Entry } from '../client/index.js';
import type { Call } from './call.js';
import type { Transport } from './transport.js';
/** A condition or an operation of a transaction, in the format of the protocol. */
export type Clause = Record<string, unknown>;
/** A lock that is held. */
export type Grant = {
    room: string;
    store: string;
    key: string;
    fence: number;
};
/** The locks that a handle holds. They all have one owner, because a request can name only one. */
export interface Holdings {
    owner: string;
    /** Writes of their keys carry their fences. */
    grants: Grant[];
    /** Those on which every change depends: the locks of `fenced`. */
    guards: Grant[];
    /** Runs each change of a handler of `serveRooms`. `ends` names the room that the change ends, if any. */
    around?: <T>(send: () => Promise<T>, ends?: string) => Promise<T>;
}
/** The entries with a prefix at one revision. */
export interface List<T> {
    items: T[];
    rev: number;
}
/** Which session of a room a handle uses. */
export interface RoomOptions {
    /** Only this session, such as a webhook's `data.session`. Once it has ended, calls reject with `session_ended`. */
    session?: string;
    /** `open`, a write or a lock opens a persistent session if the room has none, and makes a live one persistent. */
    lasting?: boolean;
}
/** A transaction, in the format of the protocol. */
export interface Transaction {
    conditions?: Clause[];
    operations: Clause[];
    /** The reads that run if a condition fails. */
    otherwise?: Clause[];
    /** The options of its other rooms. */
    rooms?: Record<string, RoomOptions>;
}
/** The HTTP routes of one room. Reads treat a room without a session as empty. */
export declare class RoomApi {
    readonly transport: Transport;
    readonly room: string;
    readonly options: RoomOptions;
    readonly held?: Holdings | undefined;
    private readonly order;
    private readonly sawSession?;
    private readonly path;
    constructor(transport: Transport, room: string, options?: RoomOptions, held?: Holdings | undefined, order?: import("./call.js").Ordering, sawSession?: Call['sawSession']);
    /** Returns the same routes for the holder of some locks. */
    holding(held: Holdings): RoomApi;
    /** Returns the routes of another room, for the holder of these locks, if any. */
    other(room: string, options?: RoomOptions, held?: Holdings): RoomApi;
    /** Returns the same routes with the options of `tx.room`, which add to those of the handle. */
    with({ session, lasting }: RoomOptions): RoomApi;
    /** Returns routes that stay in the session of their first read. */
    inOneSession(): RoomApi;
    /** Sends a request that depends on no fence and opens no session: a read, a renewal, a release or a clean-up. */
    call<T>(call: Call): Promise<T>;
    /**
     * Sends a change of some rooms, which is applied only while the handle's locks are held. With `opens`, it obeys
     * `lasting`.
     */
    change<T>(call: Call, { opens, rooms }?: {
        opens?: boolean | undefined;
        rooms?: string[] | undefined;
    }): Promise<T>;
    /** Returns `undefined` if the resource, or the room's session, does not exist. */
    read<T>(path: string, returns: string, query?: Call['query']): Promise<T | undefined>;
    /** Returns the items of all pages of a list, which may have different revisions. */
    list<T>(path: string, field: string): Promise<T[]>;
    entry(store: string, key: string): Promise<Entry | undefined>;
    /** Lists entries at one revision (H10 of writing-a-client.md), in the order of their creation, as the client does. */
    entries(store: string, prefix: string): Promise<List<Entry>>;
    /** Applies one operation after the earlier ones of its key or topic, and returns its result. */
    write(operation: Clause): Promise<Clause>;
    /** Sends an ephemeral message after the earlier ones of its topic. No batch can carry it. */
    sendEphemeral(message: Clause): Promise<void>;
    /** Sends a transaction. Writes to held keys get their fences. */
    txn({ conditions, operations, otherwise, rooms }: Transaction, ordered?: Call['ordered']): Promise<{
        applied: boolean;
        results: Clause[];
    }>;
    private orderedBy;
    private fenced;
}
/** Combines what a transaction has asked of one room. Two different sessions cannot both be live. */
export declare function mergeOptions(room: string, a: RoomOptions, b: RoomOptions): RoomOptions;
