import { ConclaveError } from '../client/index.js';
import type { Reply } from './attempt.js';
/** The servers give these refusals only after they have looked for an earlier copy of the request. */
export declare const remembered: string[];
/** The end of the session leaves no lock, whatever an earlier copy has done. */
export declare const settleLocks: string[];
/** Reports whether a node itself has refused a request for good. A proxy's own page has the code `unavailable`. */
export declare const isFinalRefusal: (error: unknown) => error is ConclaveError;
/** Reports whether an attempt has ended because its node fell silent. */
export declare const isSilence: (error: unknown) => boolean;
export declare const unknownOutcome: (message: string) => ConclaveError;
export declare const withdrawn: () => ConclaveError;
/**
 * Returns the error of a call whose last attempt has failed. It decides between "not applied" and "unknown": after an
 * attempt that may have been applied (`unsure`), only a remembered response says what became of it.
 */
export declare function verdict(last: ConclaveError, unsure: boolean, settledBy?: string[]): ConclaveError;
/** Returns the body of a success, which must have the field `returns`, or else the error. */
export declare function interpret(server: string, response: Reply, text: string, returns: string): object;
