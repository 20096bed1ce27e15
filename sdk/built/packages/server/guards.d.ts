/** Sets the `Content-Type` of a request that has guards. */
export declare function nameGuards(headers: Record<string, string>): void;
