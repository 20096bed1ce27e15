/**
 * Milliseconds on a clock that never goes back and also runs while the device sleeps. On some systems
 * `performance.now` stands still during sleep, so time that only the wall clock has seen is added to it.
 */
export declare function now(): number;
