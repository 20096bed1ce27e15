import { ConclaveError } from '../client/index.js';
import { type Attempt, type Outgoing, type Send } from './attempt.js';
import { OrderedBatch } from './batch-ordered.js';
import { type Call, type Ordering } from './call.js';
import type { Fetch } from './fetch.js';
import { Liveness } from './liveness.js';
import { type QueuedWrite } from './order.js';
import { type Queues } from './queue.js';
import { type Renewal, Repeats } from './repeats.js';
export interface TransportOptions {
    servers: string | string[];
    token: (room: string) => string | undefined | Promise<string | undefined>;
    /** Asking for the token again would not help. */
    isTokenFixed?: boolean;
    timeout: number;
    fetch: Fetch;
}
/** How many milliseconds an attempt gets for its response. */
interface Patience {
    usual: number;
    /** The limit while the attempt may still be waiting for a DNS lookup. */
    most: number;
}
/** Sends the attempts of a backend's calls, and chooses their nodes. */
export declare class Transport {
    readonly options: TransportOptions;
    readonly servers: string[];
    /** The index of the node in use. It moves on when that node fails. */
    current: number;
    readonly liveness: Liveness;
    readonly queues?: Queues;
    private readonly ordering?;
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
    orderOfHandle(): Ordering;
    /** Repeats a request until it has a final response or its time is up. */
    request<T>(room: string, roomPath: string, call: Call): Promise<T>;
    /** Sends a request that needs no slot to the node in use, and returns what `exchange` does. */
    attemptOnce(request: Outgoing, patience: number, returns: string): Promise<object>;
    /** Returns a batch for the writes of one key, unless they must go one by one. */
    orderedBatch(first: QueuedWrite, authorization?: string): OrderedBatch | undefined;
    private senderTo;
    /** Sends an attempt of a single renewal, and each of its repeats to the next node. They share the call's slot. */
    renew(renewal: Renewal, first: number, send: (node: number) => Promise<object>): Promise<object>;
    /**
     * Lets retries go to a node one at a time, so that each finds an idle connection. Otherwise `fetch` would open new
     * ones, with a slow lookup for each. It waits for at most `patience` milliseconds, and returns a function that ends
     * the turn. It polls, because Workers let requests share no promise.
     */
    takeTurn(node: number, patience: number): Promise<(() => void) | undefined>;
    leaveAfter(error: ConclaveError, node: number): void;
    leave(node: number): void;
    /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
    exchange(node: number, request: Outgoing, patience: Patience, call: Pick<Call, 'returns' | 'sawSession'>, open: Set<Attempt>, inBatch?: Send): Promise<object>;
    /**
     * Returns when to give up an attempt. The time of a DNS lookup does not count, because a retry would only start
     * another lookup. `fetch` does not report when a lookup ends, so we assume that it lasts until any node responds.
     */
    private dueAt;
}
export {};
