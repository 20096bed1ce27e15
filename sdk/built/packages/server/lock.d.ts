import { RoomApi } from './api.js';
export interface LockOptions {
    /** How long the lock outlives a process that dies, in milliseconds. It is renewed meanwhile. Default: 15,000. */
    ttl?: number;
    /** How long to wait for the lock, in milliseconds. With 0, a held lock rejects with `locked`. Default: 30,000. */
    wait?: number;
}
type Work<T> = (api: RoomApi, fence: number, signal: AbortSignal) => T | Promise<T>;
/** Acquires a lock, renews it while `work` runs, and releases it. `work` gets routes whose writes carry the fence. */
export declare function withLock<T>(api: RoomApi, store: string, key: string, work: Work<T>, options: LockOptions): Promise<T>;
export {};
