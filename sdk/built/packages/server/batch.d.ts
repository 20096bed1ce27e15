import { type Attempt, type BatchKind, type Outgoing, type Send } from './attempt.js';
import { Part } from './batch-part.js';
import type { Fetch } from './fetch.js';
import type { Kind } from './queue.js';
/** For the writes of one key, whose batches cannot overlap. */
export declare const maxOrderedParts = 64;
export declare const maxBatchLength: number;
export declare const batchKinds: Record<Kind, BatchKind>;
/** Returns the length of a request in a batch, or `Infinity` if it is too large for one. */
export declare function partLength(path: string, body?: string): number;
/** Returns what sends requests to a server. Backends share it, because an app may create many of them. */
export declare function batchingSender(fetch: Fetch, server: string): Batcher | {
    send: Send;
};
/**
 * Batches the requests to one server. It does not ask for the feature `batch`, because a proxy may refuse the route, or
 * spread requests over old and new nodes. Instead, it follows the rule H8 of writing-a-client.md.
 */
export declare class Batcher {
    private readonly sendAlone;
    /** By kind and token. Only groups with open requests are here. */
    private readonly groups;
    /** The last pause of each kind, until one of its batches succeeds. */
    private readonly pauses;
    constructor(sendAlone: Send);
    send(request: Outgoing): Attempt;
    /** Sends some parts in the same batch, and in this order. They were encoded for a batch with this `Authorization`. */
    sendTogether(parts: Part[], authorization?: string): void;
    private groupOf;
    private track;
    private join;
    private flush;
    /** Gives each part its outcome. */
    private sendBatch;
    private distribute;
    isPaused(kind: BatchKind): boolean;
    private pause;
}
