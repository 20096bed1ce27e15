import type { Lease } from './lease.js';
import type { Transport } from './transport.js';
/** Returns nothing where the requests that a runtime serves must share no timer. */
export declare function renewerOf(transport: Transport): Renewer | undefined;
/**
 * Renews the locks of a backend together, by the rules N1 to N4 of writing-a-client.md. It is only a shortcut: whatever
 * it does not renew, the lease renews alone. Its timer runs only while it has leases.
 */
export declare class Renewer {
    private readonly transport;
    /** The leases by the time of their turn, which counts from `start`. */
    private readonly turns;
    private readonly start;
    private timer?;
    private firesAt;
    /** Returns how long the machine has slept since the timer was started. */
    private slept;
    private readonly senders;
    private requests;
    constructor(transport: Transport);
    /** Adds a lease to the last turn before it is due. */
    add(lease: Lease): void;
    private stop;
    private arm;
    /** Renews the leases whose turn has come. After the machine has slept, that is all of them. */
    private takeTurn;
    /** Sends the leases as their tokens arrive, so that a slow token holds up only its own lease. */
    private groupByToken;
    /** Splits leases that have one token into requests. */
    private send;
    /**
     * Sends one request, and repeats it until a response decides, or all of its leases have ended. Each attempt stays
     * open for a TTL, because a late response still counts. On a slow link, the leases last only through those.
     */
    private renew;
    /** Returns the list of the locks that were not renewed, or nothing after a response that is not this route's. */
    private exchange;
}
