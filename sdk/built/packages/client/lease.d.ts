import type { Connection } from './connection.js';
import type { RequestOf } from './protocol.js';
/** A linearizable read that shows whether the servers still count something as this peer's. */
interface Probe {
    body: RequestOf<'validate' | 'locks'>;
    /** Called if `validate` says that the grant is over. */
    invalid?(): void;
}
/**
 * How long this peer may trust its locks and claims. The servers keep them for one grace period after they have seen
 * the connection end, which may be long before this client notices. So trust counts from the time at which the last
 * confirmed request was sent, and ends a little before the grace period does. While the peer holds something, a probe
 * renews the lease after each third of its term.
 */
export declare class Lease {
    private readonly connection;
    private readonly changed;
    private readonly isDetached;
    /** The lease has run out, and the listeners know. Others may have what this peer had. */
    private lapsed;
    private grace;
    private until;
    private confirmedAt;
    private askedAt;
    private dueAt;
    private timer?;
    private readonly probes;
    private ended;
    constructor(connection: Connection, changed: () => void, isDetached: () => boolean);
    /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
    private get term();
    /** Reports whether the peer must assume that it has lost its locks and claims. */
    get over(): boolean;
    /**
     * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
     * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
     */
    private get excused();
    /** Reports whether a request that was sent at this time says enough about the present. */
    covers(sentAt: number): boolean;
    hold(name: string, probe: Probe): void;
    drop(name: string): void;
    /** The servers have served a request of this peer, which was sent at this time or later. */
    confirm(sentAt: number): void;
    /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
    connected(helloSentAt: number, grace?: number): void;
    disconnected(): void;
    /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
    end(forGood?: boolean): void;
    /** Frames arrive on time even where timers do not. */
    tick(): void;
    private check;
    private ask;
    private setLapsed;
}
export {};
