/** A key from the nodes' keys file: its `id`, and its secret of at least 32 bytes. */
export interface SigningKey {
    id: string;
    secret: string;
}
/** What a token says about its user. */
export interface Claims {
    /** Your app's id of the user. It is `$user` in a policy. */
    user: string;
    /** A room, a prefix followed by `*`, or a list of up to 16 of these. */
    room: string | string[];
    /** A role of the room's policy. */
    role: string;
    /** The name that the other peers see. */
    name?: string;
    /** Your app's own id for the peer. */
    ref?: string;
    /** Variables for the policy, such as `{ group: 'red' }`. */
    vars?: Record<string, string>;
    /** The limits profile for a session that this user starts. */
    profile?: string;
    /** The key's `audience`, if it has one. */
    audience?: string;
    /** How long the token can be used to join, in milliseconds. Default: 10 minutes, at most 24 hours. */
    ttl?: number;
}
export declare const utf8: (text: string) => Uint8Array<ArrayBuffer>;
export declare const hmacKey: (secret: BufferSource) => Promise<CryptoKey>;
/** Returns a key's secret without the whitespace around it, such as the line break at the end of a file. */
export declare function secretOf(key: SigningKey): string;
/** Signs a token (a JWT with HS256) that lets a user join a room. A peer stays in the room after its token expires. */
export declare function signToken(key: SigningKey, claims: Claims): Promise<string>;
/**
 * Returns a function that gives a backend its own token. It is for all rooms of the key, because a batch has only one.
 * A token is reused only during the second of its `iat`, when signing again would produce the same token. The cache
 * therefore does not prolong the effect of a revocation.
 */
export declare function backendTokens(key: SigningKey): () => string | Promise<string>;
