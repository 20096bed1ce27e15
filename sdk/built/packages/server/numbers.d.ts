/** Reports whether a rounded number has lost more than a part of its fraction, or is in an array, whose items move. */
export declare const hasFragileNumber: (holder: object, inArray?: boolean) => boolean;
/** A copy of an entry's value for the function of `change`. It notes which rounded numbers are read and assigned. */
export declare class WatchedValue {
    private readonly entry;
    readonly holder: {
        value: unknown;
    };
    private readonly reads;
    /** By stored object: the rounded fields that were read, and not assigned the same double since. */
    private readonly copied;
    private readonly cleanUps;
    private isEncoding;
    constructor(entry: {
        value?: unknown;
    });
    /** Uses accessors, because the function could not pass a proxy to `structuredClone`. */
    private watch;
    /** Returns the function's result for `withDigits`, and ends the watching. Refuses a copy of a rounded number. */
    encode(result: unknown): unknown;
    /** In a new place, a copy would lose its digits. In its own, it cannot be told from an assignment of that double. */
    private refuseCopies;
}
/** Replaces the marks of `WatchedValue` in a JSON text with the digits that the servers have. */
export declare const withDigits: (json: string) => string;
