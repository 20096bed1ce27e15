/** An object of JSON, not an array. */
export type Obj = Record<string, unknown>;
export declare const isObject: (v: unknown) => v is Obj;
export declare const has: (o: object, k: PropertyKey) => boolean;
/** The length of a text in UTF-8. React Native has no `TextEncoder` before 0.74. */
export declare function byteLength(text: string): number;
/** Options of the app go into a request as they are. Refuses those that would fail later, when it is written. */
export declare function checkOptions(options: object): void;
/** Sets a member, also one with the name `__proto__`. */
export declare function put(o: Obj, k: string, v: unknown): void;
export declare function getOrMake<K, V>(map: Map<K, V>, k: K, make: () => V): V;
/**
 * Copies a value as JSON would write it. Members that are `undefined` are left out. What JSON would change silently is
 * refused: `NaN`, infinity, functions, and `undefined` in an array.
 */
export declare function copy<T>(value: T, at?: string, depth?: number): T;
/** Freezes a value with all of its parts, so that nobody changes the local copy by mistake. */
export declare function freeze<T>(value: T): T;
/** The kind of a value, as JSON has it. */
export declare const kind: (v: unknown) => "string" | "number" | "bigint" | "boolean" | "symbol" | "undefined" | "object" | "function" | "null" | "array";
/**
 * Returns `next`, but with every part of `old` that is equal, also in the order of its fields. So an equal value keeps
 * its reference.
 */
export declare function reuse<T>(old: unknown, next: T): T;
export declare const equal: (a: unknown, b: unknown) => boolean;
/** Reports whether the member holds a number that was rounded; without a member, whether the value has one anywhere. */
export declare function isInexact(o: unknown, member?: string): boolean;
/**
 * Returns the digits that the servers have for a member of an object or array, if JavaScript has rounded that number.
 * Otherwise it returns `undefined`. The object must be one of a room, such as an entry, or of `parseJSON`.
 */
export declare const exactNumber: (holder: object, member: string) => string | undefined;
/** Parses an object in JSON, such as an answer over HTTP, and notes the numbers that it has to round. */
export declare function parse(text: string): Obj;
