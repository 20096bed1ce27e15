import { ConclaveError } from '../client/index.js';
/** What a token function has given: a token, none, or the error of an attempt that may be retried. */
export type TokenOutcome = string | undefined | ConclaveError;
/** Calls a token function, and waits for at most `patience` milliseconds. It throws only what must end the call. */
export declare function askForToken(ask: () => string | undefined | Promise<string | undefined>, patience: number): TokenOutcome | Promise<TokenOutcome>;
