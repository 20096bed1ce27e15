import { ConclaveError } from './errors.js';
import { type Obj } from './json.js';
import type { RequestOf } from './protocol.js';
import type { Reply } from './wire.js';
export interface RequestOptions {
    /** The request ends with its peer: the next peer of this client does not repeat it. */
    ofPeer?: boolean;
    /** The request is neither repeated nor retried. It fails if it gets an error, or if the connection is lost. */
    once?: boolean;
    /** Called when an `acquire` has to wait. */
    waiting?: () => void;
    /** Ends the wait for the answer with this error. The signals of React Native cannot carry a reason. */
    stop?: {
        signal: AbortSignal;
        error: ConclaveError;
    };
}
/** What the requests need of their connection. */
export interface Line {
    isConnected(): boolean;
    send(text: string): void;
    /** Gives up the socket, and opens another one after a pause. */
    redial(e: ConclaveError, pause: number): void;
    later(f: () => void, ms: number): void;
    report(e: ConclaveError): void;
}
/** The requests that have no response yet. Each takes effect at most once, over any number of sockets. */
export declare class Requests {
    private readonly line;
    private lastId;
    private readonly open;
    constructor(line: Line);
    nextId(): number;
    /** Sends a request. If the connection breaks before the response, the next one repeats it under its id. */
    add(body: RequestOf, options?: RequestOptions): Promise<Obj | undefined>;
    /** Sends something that is lost if there is no connection. */
    cast(body: RequestOf): void;
    /** Sends all open requests over a new socket. */
    resend(): void;
    private transmit;
    /** Sends a frame, unless it is so large that the servers would end the connection. */
    private write;
    /** Takes a frame that has an id. */
    answer(frame: Reply): void;
    private refused;
    /** Reports whether a request that was sent before this time still waits for its response. */
    waitsSince(time: number): boolean;
    drop(which: (r: RequestOptions) => unknown, e: ConclaveError): void;
}
/** The same error, for a write that the servers may have applied before. */
export declare const mayBeApplied: (e: ConclaveError) => ConclaveError;
