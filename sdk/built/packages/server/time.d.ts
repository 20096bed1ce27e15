export declare const sleep: (ms: number) => Promise<void>;
/** Returns a random pause that doubles with each failure, up to about a second. */
export declare const backoff: (failures: number) => number;
/**
 * Returns a function that gives the milliseconds since this call. The monotonic clock can stop while the machine
 * sleeps, and the wall clock can be set back, so the longer of their readings counts.
 */
export declare function stopwatch(): () => number;
