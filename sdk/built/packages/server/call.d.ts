import type { WriteOrder } from './order.js';
import type { Kind } from './queue.js';
import type { Renewal } from './repeats.js';
import type { Seals } from './seals.js';
/** The servers remember a response for ten minutes. A later retry could be applied again. */
export declare const longestTimeout = 300000;
/** A node gives up on a request after 4 s. One that takes longer than this is unreachable or frozen. */
export declare const responseTimeout = 6000;
/** What keeps a client's writes in order. On edge runtimes, each handle has its own. */
export interface Ordering {
    writes: WriteOrder;
    seals: Seals;
}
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
    /** The call writes one key or topic, and keeps its place among the other such writes. */
    ordered?: {
        order: WriteOrder;
        key: string;
    };
    /** The call writes these rooms. It waits for their seals, and gets one itself if it is abandoned. */
    sealed?: {
        seals: Seals;
        rooms: string[];
    };
    /** Called with the session that a read has found, even if it has no such key. */
    sawSession?: (session: string) => void;
}
