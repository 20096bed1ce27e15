import { ConclaveError } from '../client/index.js';
/** What a token function has given: a token, none, or the error of an attempt that may be retried. */
export type TokenOutcome = string | undefined | ConclaveError;
/** A revocation covers the tokens of its whole second, so only one that is signed this much later is accepted (C15). */
export declare const revokedFor = 1000;
export declare const isRevoked: ({ code, details }: ConclaveError) => boolean;
/** Returns the value of `Authorization`. Its error does not quote the token, as that of `Headers` would. */
export declare function bearer(token: string): string;
/** Calls a token function, and waits for at most `patience` milliseconds. It throws only what must end the call. */
export declare function askForToken(ask: () => string | undefined | Promise<string | undefined>, patience: number): TokenOutcome | Promise<TokenOutcome>;
