/** What a backend reads of a response. The `Response` of the global `fetch` has all of it. */
export interface FetchResponse {
    readonly ok: boolean;
    readonly status: number;
    readonly headers: {
        get(name: string): string | null;
    };
    text(): Promise<string>;
}
/** The global `fetch`, or a replacement such as `nodeFetch`. */
export type Fetch = (url: string, init: RequestInit) => Promise<FetchResponse>;
