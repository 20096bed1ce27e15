import { ConclaveError } from '../client/index.js';
export declare const badRequest: (message: string) => ConclaveError;
export declare const hasCode: (error: unknown, ...codes: string[]) => error is ConclaveError;
/** Encodes a name as one segment of a path. `fetch` would resolve `.` and `..`, and so reach another route. */
export declare function segment(what: string, name: string): string;
/** Like `JSON.stringify`, but rejects the values that it would silently turn into `null` or `{}`. */
export declare function toJSON(value: unknown): string;
export declare const tagOf: (value: unknown) => string;
/** Returns a deep copy of a value as the servers will store it. */
export declare function copy<T>(value: T): T;
/** Reports whether a value is a generator, whose body runs only when somebody iterates over it. */
export declare const isGenerator: (value: unknown) => boolean;
/** Rejects a generator function, whose body would run only after the lock or the transaction has ended. */
export declare function refuseGenerator(work: unknown): void;
