export declare const sleep: (ms: number) => Promise<void>;
/** Like `sleep`, but the process may exit meanwhile. */
export declare const sleepInBackground: (ms: number) => Promise<void>;
/** Waits for a promise, and resolves to `undefined` if it takes longer than `ms` milliseconds. */
export declare function atMost<T>(ms: number, promise: Promise<T>): Promise<T | undefined>;
/** Waits for a promise, and rejects with the signal's reason if that aborts first. */
export declare function unlessAborted<T>(signal: AbortSignal, promise: Promise<T>): Promise<T>;
/** Returns a random pause that doubles with each failure, up to about a second. */
export declare const backoff: (failures: number) => number;
/**
 * Returns a function that gives the milliseconds since this call. The monotonic clock can stop while the machine
 * sleeps, and the wall clock can be set back, so the longer of their readings counts.
 */
export declare function stopwatch(): () => number;
