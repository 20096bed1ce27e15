import type { Fetch } from './fetch.js';
import { WriteOrder } from './order.js';
import { type Kind, type Queues } from './queue.js';
import { type Renewal, Repeats } from './repeats.js';
/** One request to the HTTP API. */
export interface Call {
    method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
    /** The path below the room's own. */
    path?: string;
    query?: Record<string, string | number | boolean | undefined>;
    body?: object;
    /** A field that every success of this call has. Default: `rev`. */
    returns?: string;
    /** The refusals that also hold for the earlier attempts. Default: those that the servers remember. */
    settledBy?: string[];
    /** Applying the request twice does no harm, so it needs no `Idempotency-Key`. */
    repeatable?: boolean;
    /** The servers remember no response, so an attempt that may have been applied is the last one. */
    once?: boolean;
    /** A transaction writes other rooms. No room remembers its response. */
    spansRooms?: boolean;
    /** How the call queues. Without it, the call is sent at once. */
    kind?: Kind;
    /** The call is never part of a batch, because its response is likely to be large. */
    goesAlone?: boolean;
    /** How long an acquire waits. The transport sets the `wait_ms` of each request. */
    wait?: number;
    /** The response is a whole list, which may take `wholeListTime` longer than the timeout. */
    isLarge?: boolean;
    /** Replaces the backend's timeout. */
    timeout?: number;
    /** The call renews a lock, so an attempt that goes unanswered is repeated at the next node. */
    renewal?: Renewal;
    /** Ends the call with its reason, whatever has become of the request. */
    signal?: AbortSignal;
    /** Ends the call before its next request. One that is on its way still gets its response. */
    withdraw?: AbortSignal;
    /** The request applies only to this session. */
    session?: string;
    /** The request applies only while these locks are held: the header `Conclave-Fences`. */
    fences?: string;
    /** The call writes one key, and keeps its place among the other such writes. */
    ordered?: {
        order: WriteOrder;
        key: string;
        isAdd: boolean;
    };
    /** Called with the session that a read has found, even if it has no such key. */
    sawSession?: (session: string) => void;
}
export interface TransportOptions {
    servers: string | string[];
    token: (room: string) => string | undefined | Promise<string | undefined>;
    timeout: number;
    fetch: Fetch;
}
/** The servers remember a response for ten minutes. A later retry could be applied again. */
export declare const longestTimeout = 300000;
/** Reports whether an attempt has ended because its node fell silent. */
export declare const isSilence: (error: unknown) => boolean;
/** Sends requests, and retries them on the other nodes. All copies of a write carry the same `Idempotency-Key`. */
export declare class Transport {
    readonly options: TransportOptions;
    readonly servers: string[];
    /** The index of the node in use. It moves on when that node fails. */
    current: number;
    private readonly liveness;
    readonly queues?: Queues;
    private readonly order;
    readonly repeats: Repeats;
    private readonly senders;
    /** When each node has last served a request. */
    private readonly servedAt;
    /** When the present turn of a retry on each node ends. See `takeTurn`. */
    private readonly turnEnds;
    /** The locks that are held. One whose session this backend ends itself does not count as lost. */
    readonly grants: Set<{
        room: string;
        endedHere: boolean;
    }>;
    constructor(options: TransportOptions);
    /** Returns the order of a new handle's writes. On edge runtimes, one request must not wait for another's write. */
    orderOfHandle(): WriteOrder;
    /** Repeats a request until it has a final response or its time is up, by the rules H1 to H5 of writing-a-client.md. */
    request<T>(room: string, roomPath: string, call: Call): Promise<T>;
    /** Waits for the call's first slot. A write behind others of its key gets one only with its turn. */
    private start;
    private repeat;
    /** Returns the batch in which a write's attempt travels with others of its key, if there is one. */
    private batchFor;
    private senderTo;
    /** Returns the token for an attempt. If that takes long, the call gives its slot to the others. */
    private token;
    /** Sends an attempt of a single renewal, and each of its repeats to the next node. They share the call's slot. */
    private renew;
    /**
     * Waits for the result of an attempt. With `oneRound`, it returns nothing when the round is over. The request then
     * stays open, and if it still gets the lock, so does the next one.
     */
    private follow;
    /**
     * Lets retries go to a node one at a time, so that each finds an idle connection. Otherwise `fetch` would open new
     * ones, with a slow lookup for each. It waits for at most `patience` milliseconds, and returns a function that ends
     * the turn. It polls, because Workers let requests share no promise.
     */
    private takeTurn;
    leave(node: number): void;
    /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
    private exchange;
    /**
     * Returns when to give up an attempt. The time of a DNS lookup does not count, because a retry would only start
     * another lookup. `fetch` does not report when a lookup ends, so we assume that it lasts until any node responds.
     */
    private dueAt;
}
/** Returns the value of `Authorization`. Its error does not quote the token, as that of `Headers` would. */
export declare function bearer(token: string): string;
