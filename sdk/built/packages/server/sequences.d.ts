/** Numbers idempotency keys. Only one call uses it at a time, so the cluster keeps only its latest response. */
export declare class Sequence {
    private name;
    private number;
    private usedAt;
    /** Returns a sequence that no call is using. */
    static borrow(): Sequence;
    /** Returns the key of a new request. Once it has arrived, the cluster refuses late copies of all earlier ones. */
    nextKey(): string;
    /** Returns the key after the latest one. It has the same name, however old that is. */
    sealKey(): string;
    /** One for which the cluster has no memory is lent last, so that the next calls use those that have a record. */
    giveBack(lacksMemory?: boolean): void;
}
