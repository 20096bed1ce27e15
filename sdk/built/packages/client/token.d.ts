import { ConclaveError } from './errors.js';
/** A token, or a function that gets a fresh one. It is called when the servers need a token, not on each reconnect. */
export type Token = string | (() => string | Promise<string>);
/** Decides when the app is asked for a token, and whether a refused token ends the room. */
export declare class Tokens {
    source?: Token | undefined;
    /** A peer resumes by its key alone, but not in a page that was loaded again: another user may sit there now. */
    private needed;
    /** The servers have refused a token of the app's function. It gets one more chance. */
    private refusedOnce;
    /** The function may never return anything: this is a mistake in the app, and no passing failure. */
    private returned;
    /** The calls that have not finished. The result of a slow one still serves a later attempt. */
    private pending?;
    constructor(source?: Token | undefined);
    /** Returns the token for a `hello`. It rejects with the retry `safe` if the function should be called again. */
    get(resumes: boolean): Promise<string | undefined>;
    accepted(): void;
    /** Returns what a refusal as `unauthenticated` means, or `undefined` if a fresh token should be tried at once. */
    refused(e: ConclaveError): ConclaveError | undefined;
}
/** Returns the user that a token names, or `undefined`. Only the servers check whether the token is genuine. */
export declare function tokenUser(token?: string): string | undefined;
