/**
 * Numbers idempotency keys. In each room it serves one call after another. So a room's newest number is also its lowest
 * unanswered one, the floor, and the room keeps a single response for each sequence.
 */
export declare class Sequence {
    private name;
    private next;
    private usedAt;
    /** Gives a request the next key. Its room will refuse late copies of all earlier ones. */
    number(headers: Record<string, string>): void;
}
/**
 * Lends a write the first sequence that no running write to its room uses. A room keeps a floor for each name that it
 * has seen, so it should see only as many as it has concurrent writes. With a single sequence, a long wait for a lock
 * would hold the floor down.
 */
export declare function withSequence<T>(name: string, write: (keys: Sequence) => Promise<T>): Promise<T>;
