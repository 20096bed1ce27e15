import type { RoomApi, RoomOptions } from './api.js';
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
    /**
     * The lock is no use of its room. It opens none, and neither restarts nor suspends the room's idle timeout or linger.
     * It is lost when the room ends. It cannot be combined with `delay`.
     */
    passive?: boolean;
    /** Ends the wait, which then rejects with the signal's reason. It has no effect once the lock is held. */
    signal?: AbortSignal;
}
/** Somebody who holds a lock. */
export interface LockHolder {
    /** The fencing token of this grant. */
    fence: number;
    /** When the lock was granted, as an ISO 8601 time. */
    since: string;
    /** What the holder has passed as `data`. */
    data?: unknown;
    /** Present if the grant does not keep its room alive. */
    passive?: true;
}
export declare const lockPath: (store: string, key: string) => string;
/** Which lock to acquire. With `guardsAll`, the holder's writes to other keys depend on it too. */
interface Target {
    store: string;
    key: string;
    guardsAll: boolean;
}
/** A lock that is renewed until its release. */
export interface Holding {
    /** Routes whose writes to the key carry the fence. */
    api: RoomApi;
    /** Returns the routes of a room, by default the lock's own, all of whose changes depend on the lock. */
    inRoom(room?: string, options?: RoomOptions): RoomApi;
    fence: number;
    signal: AbortSignal;
    /** Aborts the signal if the lock was lost before. It never rejects, and must be called once. */
    release(): Promise<void>;
}
/** Acquires a lock, renews it while `work` runs, and releases it. */
export declare function withLock<T>(api: RoomApi, target: Target, work: (holding: Holding) => T | Promise<T>, options: LockOptions): Promise<T>;
/** Acquires a lock, and begins to renew it. */
export declare function hold(api: RoomApi, { store, key, guardsAll }: Target, options: LockOptions): Promise<Holding>;
export {};
