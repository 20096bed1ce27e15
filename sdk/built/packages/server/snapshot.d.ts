import type { FetchResponse } from './fetch.js';
export declare const isEventStream: (contentType?: string | null) => boolean;
/** Reads the snapshot with which a stream of events begins, and hangs up. Returns its frames as `{"frames":[…]}`. */
export declare function readSnapshot({ body }: FetchResponse): Promise<string>;
