/**
 * Numbers idempotency keys. Within a room, only one call uses it at a time. The newest number that a room has seen is
 * therefore also the lowest unanswered one (the floor), so the room keeps one response per sequence.
 */
export declare class Sequence {
    private name;
    private next;
    private usedAt;
    /** Gives a request the next key. Its room will refuse late copies of all earlier ones. */
    number(headers: Record<string, string>): void;
}
/** A sequence that one write uses until it has ended. */
export interface Loan {
    keys: Sequence;
    giveBack(): void;
}
/**
 * Gives a write the first sequence that no other write in flight to the same room is using. A room stores a floor for
 * every sequence that it has seen, so it should see no more sequences than it has concurrent writes. One shared
 * sequence would not do, because a long wait for a lock would keep its floor from advancing. All
 * transactions that write other rooms count as one more room, whose name is empty.
 */
export declare function borrowSequence(name: string): Loan;
