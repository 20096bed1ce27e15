import type { RoomApi } from './api.js';
/** The options of a lock that say how it is acquired. */
interface Timing {
    ttl: number;
    wait: number;
    signal?: AbortSignal;
}
/** The other fields of an acquire's body. */
type Terms = Record<string, unknown>;
/**
 * Returns a grant. The first request does not wait, so it can queue and share a connection as any write does. Only if
 * the lock is taken does the call open a waiting request.
 */
export declare function acquire(api: RoomApi, path: string, owner: string, timing: Timing, terms: Terms): Promise<Grant>;
declare class Grant {
    private readonly api;
    private readonly path;
    private readonly owner;
    private readonly ttl;
    readonly fence: number;
    /** How long ago the last request was sent that has shown the lock to be held. */
    age: () => number;
    constructor(api: RoomApi, path: string, owner: string, ttl: number, fence: number, 
    /** How long ago the last request was sent that has shown the lock to be held. */
    age: () => number);
    /** It gives up after a TTL, or when `isOver` says that the lock has ended. */
    readonly renew: (isOver?: () => boolean, noToken?: (error: Error) => void) => Promise<void>;
    /** Returns the error of a release that fails. The lock then expires by itself. */
    release(): Promise<unknown>;
}
export {};
