/** What a backend reads of a response. The `Response` of the global `fetch` has all of it. */
export interface FetchResponse {
    readonly ok: boolean;
    readonly status: number;
    readonly headers: {
        get(name: string): string | null;
    };
    text(): Promise<string>;
    /** The bytes of a stream of events, as an async iterable. Only `watchRooms` and a long list need them. */
    readonly body?: object | null;
}
/** The global `fetch`, or a replacement such as `nodeFetch`. */
export type Fetch = (url: string, init: RequestInit) => Promise<FetchResponse>;
