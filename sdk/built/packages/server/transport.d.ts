/** One request to the HTTP API. */
export interface Call {
    method: 'GET' | 'PUT' | 'POST' | 'PATCH' | 'DELETE';
    /** The path below the room's own. */
    path?: string;
    query?: Record<string, string | number | boolean | undefined>;
    body?: object;
    /** Applying the request twice does no harm, so it needs no `Idempotency-Key`. */
    repeatable?: boolean;
    /** The `wait_ms` of an acquire. A retry asks for the rest of it. */
    wait?: number;
    /** Replaces the backend's timeout. */
    timeout?: number;
    /** If this many milliseconds pass without a response, later requests go to the next node. This one keeps waiting. */
    moveOnAfter?: number;
    /** The request applies only to this session. */
    session?: string;
    /** Called with the session that a read has found, even if it has no such key. */
    sawSession?: (session: string) => void;
}
export interface TransportOptions {
    servers: string | string[];
    token: (room: string) => string | undefined | Promise<string | undefined>;
    timeout: number;
    fetch: (url: string, init: RequestInit) => Promise<Response>;
}
export declare const sleep: (ms: number) => Promise<void>;
/** Returns a random pause that doubles with each failure, up to about a second. */
export declare const backoff: (failures: number) => number;
/** Reports whether an attempt has ended because its node fell silent. */
export declare const isSilence: (error: unknown) => boolean;
/** Sends requests, and retries them on the other nodes. All copies of a write carry the same `Idempotency-Key`. */
export declare class Transport {
    readonly options: TransportOptions;
    private readonly servers;
    /** The index of the node in use. It moves on when that node fails. */
    private current;
    private readonly liveness;
    /** The locks that are held. One whose session this backend ends itself does not count as lost. */
    readonly grants: Set<{
        room: string;
        endedHere: boolean;
    }>;
    constructor(options: TransportOptions);
    /** Repeats a request until it has a final response or its time is up. */
    request<T>(room: string, roomPath: string, call: Call): Promise<T>;
    /** Only a write has `keys`. */
    private repeat;
    private leave;
    /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
    private exchange;
}
