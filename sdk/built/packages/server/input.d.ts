import { ConclaveError } from '../client/index.js';
export declare const badRequest: (message: string) => ConclaveError;
export declare const hasCode: (error: unknown, ...codes: string[]) => error is ConclaveError;
/** Encodes a name as one segment of a path. `fetch` would resolve `.` and `..`, and so reach another route. */
export declare function segment(what: string, name: string): string;
/** Like `JSON.stringify`, but rejects the values that it would silently turn into `null` or `{}`. */
export declare function toJSON(value: unknown): string;
/** Returns a deep copy of a value as the servers will store it. */
export declare function copy<T>(value: T): T;
/** Rejects a misspelt option, which would otherwise be ignored. */
export declare function checkOptions(options: object, known: string[]): void;
/** Rejects a generator, whose body would run only after the lock or the transaction has ended. */
export declare function refuseGenerator(work: unknown): void;
/** Rejects the client's option `while` in a call without options, which would otherwise write regardless. */
export declare function refuseWhile(options: unknown): void;
export declare function warnOnce(message: string): void;
/** Warns of the options that a method ignores. Refusing them would break programs that work today. */
export declare function warnOfIgnored(method: string, options: unknown, known?: string): void;
