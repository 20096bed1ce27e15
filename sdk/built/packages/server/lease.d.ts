import { ConclaveError } from '../client/index.js';
import type { Renewer } from './renewer.js';
import { type InContext } from './runtime.js';
export declare const sessionOver = "the room's session has ended";
/** Returns the error of a lost lock. Its `cause` is the servers' refusal, if there was one. */
export declare function lockLost(key: string, reason: string, cause?: unknown): ConclaveError;
/** What a lease needs of its grant. */
interface Renewable {
    /** How long ago the last request was sent that has shown the lock to be held. */
    age: () => number;
    renew: (isOver: () => boolean, noToken: (error: Error) => void) => Promise<void>;
}
/** Names a lock, in the format of `POST /v1/renewals`. */
type Name = {
    room: string;
    store: string;
    key: string;
    fence: number;
    owner: string;
};
/**
 * Renews a lock. Its signal aborts before the servers can grant the lock to somebody else after its TTL. While the
 * backend's renewer has it, it needs no timers of its own.
 */
export declare class Lease {
    private readonly name;
    readonly ttl: number;
    private readonly grant;
    private readonly renewer?;
    private readonly lost;
    readonly signal: AbortSignal;
    readonly room: string;
    /** The context of the call that has taken the lock, from which a token function may take its tenant. */
    readonly inContext: InContext;
    ended: boolean;
    /** Tells the renewer, while that has the lease. */
    onEnd?: () => void;
    private renewal?;
    private expiry?;
    private whyUnrenewed;
    private encoded?;
    constructor(name: Name, ttl: number, grant: Renewable, renewer?: Renewer | undefined);
    /** The lock's item in a request for many. */
    get item(): {
        text: string;
        bytes: number;
    };
    age(): number;
    untilDue(): number;
    /** Notes that a request of this age has renewed the lock. One that has run out meanwhile stays lost. */
    extend(age: () => number): void;
    /** Follows a confirmation. */
    carryOn(): void;
    /** Renews the lock with its own requests, from when it is due until one of them succeeds. */
    renewAlone(): void;
    private renewIn;
    private renew;
    private failed;
    /** A tenth of the TTL is a margin for late timers. */
    private left;
    /** Aborts the signal if the last confirmation is too old, and otherwise watches for that until the next one. */
    check(): void;
    lose(reason: string, cause?: unknown): void;
    end(): void;
    private stopTimers;
}
export {};
