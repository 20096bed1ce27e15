/**
 * Starts handlers one at a time, and rests for as long as each has blocked the event loop. Otherwise handlers that
 * begin with synchronous work, such as loading a model, would crowd out the renewals (O5 of writing-a-client.md).
 */
export declare class Starts {
    /** The starts that have not happened yet. */
    queued: number;
    private last;
    /** Calls `start` in its turn, and returns its result. It must not throw. */
    run<T>(start: () => T | Promise<T>): Promise<T>;
}
