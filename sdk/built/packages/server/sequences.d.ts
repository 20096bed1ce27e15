/**
 * Numbers the idempotency keys of one call after another. So the newest number is also the lowest unanswered one, the
 * floor, and the servers keep a single response for each sequence.
 */
export declare class Sequence {
    private readonly name;
    private next;
    usedAt: number;
    /** Gives a request the next key. The servers will refuse late copies of all earlier ones. */
    number(headers: Headers): void;
}
/** Lends a sequence to a write. With a single one, a long wait for a lock would hold the floor down. */
export declare function withSequence<T>(write: (keys: Sequence) => Promise<T>): Promise<T>;
