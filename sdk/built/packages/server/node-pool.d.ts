import type http from 'node:http';
/**
 * The connections of `nodeFetch`. Idle ones never keep the process alive. There is no limit on sockets, because a
 * release must not queue behind the waits for its lock.
 *
 * A NAT gateway can forget all connections at once, and trying them one by one would outlast a lock's lease. So when
 * one seems dead, all that have been idle for longer than `shortIdle` are closed.
 */
export declare class Pool {
    readonly agent: http.Agent;
    private readonly lastResponses;
    /** When the unanswered requests on reused connections were sent, oldest first. Waits for locks are omitted. */
    private readonly unanswered;
    constructor(Agent: typeof http.Agent);
    /** Calls `open`, which must begin a request with this pool's agent. */
    start(open: () => http.ClientRequest, mayWait?: boolean): http.ClientRequest;
    private closeStale;
}
