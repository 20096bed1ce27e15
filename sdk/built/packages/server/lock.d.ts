import type { RoomApi } from './api.js';
export interface LockOptions {
    /** How long the lock outlives a process that dies, in milliseconds. It is renewed meanwhile. Default: 15,000. */
    ttl?: number;
    /** How many milliseconds to wait, or `Infinity`. With 0, a held lock rejects with `locked`. Default: 30,000. */
    wait?: number;
}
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
