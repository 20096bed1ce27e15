import type { FetchResponse } from './fetch.js';
export declare const isEventStream: (contentType?: string | null) => boolean;
/** Yields the complete lines of each chunk of a stream. Leaving the loop hangs up. */
export declare function linesOf({ body }: FetchResponse): AsyncGenerator<string[], void, undefined>;
