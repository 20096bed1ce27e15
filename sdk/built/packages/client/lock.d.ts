import type { Core } from './core.js';
import { type Place } from './transaction.js';
/** A lock that is held. */
export interface HeldLock {
    /** Grows with each grant of this lock. Other systems can refuse a smaller one than they have seen. */
    readonly fence: number;
    /** Aborts if the lock is lost before it was released. */
    readonly signal: AbortSignal;
}
export interface LockOptions {
    /** How long to wait, in ms. Default: until it is granted. With 0, a lock that is held rejects with `locked`. */
    wait?: number;
    /** Ends the wait. */
    signal?: AbortSignal;
}
/** The locks of a room handle. The servers see one owner, so the callers of this handle queue here first. */
export declare class Locks {
    private readonly core;
    private readonly turns;
    private readonly held;
    constructor(core: Core);
    private shows;
    private loseAll;
    /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
    private releaseStray;
    private keepTurn;
    private release;
    use<T>(at: Place, work: (lock: HeldLock) => T | Promise<T>, { wait, signal }: LockOptions): Promise<T>;
    /** Asks for a lock. Returns `undefined` if the grant had already ended when it arrived. */
    private acquire;
    /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
    private hold;
}
