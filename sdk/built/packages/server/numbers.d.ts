/** Reports whether a number, at any depth, has lost more than a part of its fraction. */
export declare const hasRoundedInteger: (holder: object) => boolean;
/** A copy of an entry's value for the function of `change`. A rounded number that stays in place keeps its digits. */
export declare class WatchedValue {
    readonly holder: {
        value: unknown;
    };
    private readonly cleanUps;
    private isEncoding;
    constructor(entry: {
        value?: unknown;
    });
    /** Uses accessors, because the function could not pass a proxy to `structuredClone`. */
    private watch;
    /** Returns the function's result for `withDigits`, and ends the watching. */
    encode(result: unknown): unknown;
}
/** Copies a value that came from the servers for `withDigits`, with the digits of all its rounded numbers. */
export declare const exactCopy: (value: unknown) => unknown;
/** Replaces the marks of rounded numbers in a JSON text with the digits that the servers have. */
export declare const withDigits: (json: string) => string;
