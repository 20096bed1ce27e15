import type { OrderedBatch } from './batch-ordered.js';
import { Fifo, type Ticket } from './queue.js';
/** What decides whether the next attempt of a write can share a batch. */
export interface Candidate {
    token?: string;
    /** The length of its path and body. It is `Infinity` if the write must go alone. */
    length: number;
    ticket?: Ticket;
}
/**
 * How a wait ends. `first`: the write takes a slot, and then calls `lead`. A batch: it has a slot, and follows the
 * first. `again`: it needs a token. `late`: its time is up. `overtaken`: a later write of the key has succeeded, so
 * this one must not be sent again.
 */
export type Turn = 'first' | OrderedBatch | 'again' | 'late' | 'overtaken';
/** The unfinished writes of one key. */
interface KeyQueue {
    /** The oldest writes, in order. */
    active: QueuedWrite[];
    /** Those behind them, including some that have given up. */
    backlog?: Fifo<QueuedWrite>;
    /** The writes whose attempts have no outcome yet. */
    inFlight: number;
    /** The last batch has handed writes back, so the first of them goes alone. */
    goesAlone: boolean;
}
/** The order of one client's writes. It holds nothing for a key without unfinished writes. */
export declare class WriteOrder {
    readonly keys: Map<string, KeyQueue>;
    /** Puts a write behind the earlier ones of its key. The caller must `end` it. */
    enter(key: string): QueuedWrite;
}
/** One write's position among those of its key. */
export declare class QueuedWrite {
    private readonly order;
    private readonly key;
    private readonly queue;
    private state;
    private isInFlight;
    private isOvertaken;
    private batch?;
    private waiting?;
    constructor(order: WriteOrder, key: string, queue: KeyQueue);
    get isInBacklog(): boolean;
    get follows(): boolean;
    /** Reports whether other writes of the key come first. Such a write must hold no slot, which they may need. */
    get mustWait(): boolean;
    /** Waits for the turn of an attempt, or without a candidate until the write has left the backlog. */
    wait(left: number, candidate?: Candidate): Turn | Promise<Turn>;
    /** Starts the attempt of the first write. Returns a batch from `open` if others follow it. */
    lead(first: Candidate, open: () => OrderedBatch | undefined): OrderedBatch | undefined;
    /** Follows each attempt. `returned` means that its batch has handed it back unsent. */
    landed(outcome: 'applied' | 'failed' | 'returned'): void;
    /** Lets the later writes go on. This one gets no further turn. */
    end(): void;
    private takeOff;
    private ownTurn;
    /** Returns the attempt with which the write waits, unless it is too old. */
    private readyCandidate;
    /** Moves writes up from the backlog. */
    private refill;
    /** Wakes the first write if its turn has come. */
    private advance;
    /** Wakes all writes whose tokens are old. If each found that out at its turn, they would go one by one. */
    private refreshTokens;
}
export {};
