import { ConclaveError } from '../client/index.js';
/**
 * Bounds the reads and writes of keys that are in flight, and so their connections. It is the largest backlog that a
 * node never takes for an overload. A lower bound would limit the rate of a distant backend.
 */
export declare const maxInFlight = 256;
/**
 * Bounds the calls of one `RoomQueue` that are in flight or between two attempts. Without it, an outage would let all
 * queued writes start, and the room would have to store a floor for each.
 */
export declare const maxStarted: number;
export declare const tooManyCalls: () => ConclaveError;
/** A queue whose operations take constant time, which `Array.shift` does not. */
declare class Fifo<T> {
    private incoming;
    private outgoing;
    get isEmpty(): boolean;
    push(item: T): void;
    shift(): T | undefined;
}
/** Offers a slot to a waiting call. It returns false if the call no longer wants one. */
type Offer = () => boolean;
/** One kind of calls to one room: its reads, its writes under a lock, or its other writes, such as an import. */
interface RoomQueue {
    /** The calls that have not had a slot yet. */
    waiting: Fifo<Offer>;
    /** How many calls have not ended, and how many of those have had a slot. */
    calls: number;
    started: number;
    inTurns: boolean;
}
/** Hands out the slots for requests. Retries go first. Then the rooms' queues take turns, each with its oldest call. */
export declare class CallQueue {
    inFlight: number;
    readonly retries: Fifo<Offer>;
    /** Only those with calls. */
    readonly rooms: Map<string, RoomQueue>;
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
    private hasSlot;
    private hasStarted;
    private hasEnded;
    constructor(queue: CallQueue, name: string);
    /** Waits for a slot, unless the call has one. Returns false once too few of its `left` milliseconds remain. */
    takeSlot(left: number): boolean | Promise<boolean>;
    /** Follows each attempt. */
    freeSlot(): void;
    /** Lets the other calls go on as if this one had ended. If it asks for a slot again, it counts as a retry. */
    end(): void;
}
/**
 * Returns the queue that all backends with these servers share, because an app may create one for each request. Workers
 * and other edge runtimes get none, because their requests cannot share promises.
 */
export declare function queueFor(servers: string[]): CallQueue | undefined;
export {};
