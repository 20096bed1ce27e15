import type { RoomApi } from './api.js';
export interface LockOptions {
    /** How long the lock outlives a process that dies, in milliseconds. It is renewed meanwhile. Default: 15,000. */
    ttl?: number;
    /** How many milliseconds to wait, or `Infinity`. With 0, a held lock rejects with `locked`. Default: 30,000. */
    wait?: number;
    /** Any number of callers can hold a shared lock at once. They exclude only those who want it in another mode. */
    shared?: boolean;
    /** How many callers can hold the lock at once, as in a semaphore. Default: 1. */
    permits?: number;
    /** A small JSON value that `lockHolders` shows while the lock is held, such as this process's address. */
    data?: unknown;
    /** If the lock expires, nobody gets it for this many milliseconds, so that the holder's last work can end. */
    delay?: number;
}
/** Somebody who holds a lock. */
export interface LockHolder {
    /** The fencing token of this grant. */
    fence: number;
    /** When the lock was granted, as an ISO 8601 time. */
    since: string;
    /** What the holder has passed as `data`. */
    data?: unknown;
}
export declare const lockPath: (store: string, key: string) => string;
type Work<T> = (api: RoomApi, fence: number, signal: AbortSignal) => T | Promise<T>;
/**
 * Acquires a lock, renews it while `work` runs, and releases it. `work` gets routes whose writes to the key carry the
 * fence. With `guardsAll`, their writes to other keys depend on it too.
 */
export declare function withLock<T>(api: RoomApi, { store, key, guardsAll }: {
    store: string;
    key: string;
    guardsAll: boolean;
}, work: Work<T>, options: LockOptions): Promise<T>;
export {};
