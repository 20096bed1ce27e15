import { ConclaveError } from '../client/index.js';
import type { Attempt, Outgoing } from './attempt.js';
import type { Batcher } from './batch.js';
/** Ends the attempt of a write that was not applied in its batch. Sent alone at once, it could overtake the others. */
export declare const returned: ConclaveError;
/** Collects the attempts of several writes of one key, so that they travel in one batch and in order. */
export declare class OrderedBatch {
    private readonly batcher;
    /** The index of the batcher's node. */
    readonly node: number;
    /** That of the first write. A part with another token carries its own. */
    private readonly authorization?;
    /** By their writes, in order. A write that has not made its attempt yet has none. */
    private readonly parts;
    private missing;
    constructor(batcher: Batcher, 
    /** The index of the batcher's node. */
    node: number, first: object, 
    /** That of the first write. A part with another token carries its own. */
    authorization?: string | undefined);
    expect(write: object): void;
    send(write: object, request: Outgoing): Attempt;
    /** Stops waiting for a write, unless it has made its attempt. */
    leave(write: object): void;
    private arrived;
}
