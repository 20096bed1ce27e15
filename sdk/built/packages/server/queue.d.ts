import { ConclaveError } from '../client/index.js';
/** The kinds of calls that queue. `locked` are the writes under a lock, and `acquires` those that do not wait. */
export type Kind = 'reads' | 'writes' | 'locked' | 'acquires' | 'renewals' | 'releases';
/**
 * Bounds the calls of one `CallQueue` that are in flight, and so their connections. It is the largest backlog that a
 * node never takes for an overload. A lower bound would limit the rate of a distant backend.
 */
export declare const maxInFlight = 256;
/**
 * Bounds the calls of one `RoomQueue` that are in flight or between two attempts. Without it, an outage would let all
 * queued writes start, and the cluster would have to keep a record for each.
 */
export declare const maxStarted: number;
/** Bounds the calls that wait for locks that others hold. Each has a connection of its own. */
export declare const maxWaits = 4096;
/** Returns how many of its `left` milliseconds a call may spend in a queue. */
export declare const patienceFor: (left: number) => number;
export declare const tooManyCalls: () => ConclaveError;
/** A queue whose operations take constant time, which `Array.shift` does not. */
export declare class Fifo<T> {
    private incoming;
    private outgoing;
    get isEmpty(): boolean;
    push(item: T): void;
    shift(): T | undefined;
}
/** Offers a slot to a waiting call. It returns false if the call no longer wants one. */
type Offer = () => boolean;
/** One `Kind` of calls to one room. */
interface RoomQueue {
    /** The calls that have not had a slot yet. */
    waiting: Fifo<Offer>;
    /** How many calls have not ended, and how many of those have had a slot. */
    calls: number;
    started: number;
    inTurns: boolean;
    isUrgent: boolean;
}
/**
 * Hands out the slots for requests. Urgent calls go first, and then retries. Then the other queues of the rooms take
 * turns, each with its oldest call.
 */
declare class CallQueue {
    inFlight: number;
    readonly retries: Fifo<Offer>;
    /** Only those with calls. */
    readonly rooms: Map<string, RoomQueue>;
    private readonly urgentTurns;
    private readonly turns;
    /** Hands out the free slots, after a change to this room's calls. */
    grant(changed: RoomQueue): void;
    private offerTurn;
}
/** One call's claim to slots. */
export declare class Ticket {
    private readonly queue;
    private readonly name;
    private readonly room;
    hasSlot: boolean;
    private hasStarted;
    private hasEnded;
    constructor(queue: CallQueue, name: string, isUrgent: boolean);
    /** Takes a slot if the call need not queue. While one is free, only the calls of a full room wait. */
    takeFreeSlot(): boolean;
    /**
     * Waits for a slot, unless the call has one. Returns false once too few of its `left` milliseconds remain, or when
     * the signal aborts.
     */
    takeSlot(left: number, signal?: AbortSignal): boolean | Promise<boolean>;
    /**
     * Takes a slot without waiting, to fill a batch whose first call has one. The bounds allow one batch more for this,
     * or a full queue would make the writes of a key go one by one.
     */
    takeSpareSlot(): boolean;
    private occupy;
    /** Follows each attempt. */
    freeSlot(): void;
    /** Lets the other calls go on as if this one had ended. If it asks for a slot again, it counts as a retry. */
    end(): void;
}
/** The bounds that all backends with the same servers share, because an app may create one for each request. */
export declare class Queues {
    private readonly calls;
    /** Renewals bypass the log, so they get through while stalled writes have all other slots. */
    private readonly renewals;
    private waits;
    ticket(room: string, kind: Kind): Ticket;
    /** Runs a wait for a lock, unless too many are running. */
    admitWait<T>(wait: () => Promise<T>): Promise<T>;
}
/** Returns the queues for these servers. Edge runtimes get none. */
export declare function queuesFor(servers: string[]): Queues | undefined;
export {};
