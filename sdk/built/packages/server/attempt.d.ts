import type { Fetch, FetchResponse } from './fetch.js';
/** A batch holds one kind, because its response waits for its slowest part. */
export type BatchKind = 'reads' | 'writes' | 'renewals' | 'releases';
/** A response. That of a batch's part has its body in `parsed`, and no text. */
export type Reply = FetchResponse & {
    readonly parsed?: object;
};
/** A request to one server. The caller may change its headers once `Send` has returned. */
export interface Outgoing {
    method: string;
    path: string;
    headers: Record<string, string>;
    body?: string;
    /** The server may hold the request until a lock is free. */
    mayWait?: boolean;
    /** The request may share a batch with others of this kind. */
    batch?: BatchKind;
    /** If this has aborted before the request is sent, the attempt fails unsent. */
    withdraw?: AbortSignal;
}
/** A request on its way. */
export interface Attempt {
    readonly response: Promise<Reply>;
    abort(): void;
    /** Reports whether the request, which has failed with this error, is known not to have left this process. */
    isUnsent(error: unknown): boolean;
    /** When the DNS lookup ended, by `performance.now()`. It is `Infinity` until then, and absent with `fetch`. */
    readonly resolvedAt?: number;
}
export type Send = (request: Outgoing) => Attempt;
/** A property of `nodeFetch`. A backend sends through it, to avoid building the costly arguments of `fetch`. */
export declare const direct: unique symbol;
export type DirectFetch = Fetch & {
    [direct]?: (server: string) => Send;
};
/** The options of each `fetch`. Without `cache`, Next.js may serve a read from its own cache. */
export declare const fetchOptions: ({ method, headers, body }: Outgoing) => RequestInit;
/** Returns the function that sends requests to a server. */
export declare function senderFor(fetch: DirectFetch, server: string): Send;
/** Returns advice for a timeout. Over HTTP/2, Node's `fetch` sends each retry on the connection that has failed. */
export declare function timeoutHint(fetch: DirectFetch, server: string): string;
/** Next.js throws errors with a digest to learn that a page is dynamic. They must reach it unchanged. */
export declare const isForFramework: (error: unknown) => boolean;
/** Reports whether the process has run out of files. */
export declare const lacksFiles: (error: unknown) => boolean;
/** Reports whether an error of `fetch` comes from looking up the name, connecting, or verifying the certificate. */
export declare function failedToConnect(error: unknown): boolean;
