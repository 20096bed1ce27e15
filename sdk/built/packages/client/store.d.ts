import { Claim } from './claim.js';
import type { Core } from './core.js';
import type { HeldLock, LockOptions, Locks } from './lock.js';
import type { By } from './replica.js';
import { type SetOptions } from './transaction.js';
import type { CallOptions } from './writer.js';
/** The keys of a state that have a name, without patterns like `hand/${string}`. */
type Key<S> = keyof S & string;
/** Return this from the function of `change` to delete the key. Returning `undefined` changes nothing. */
export declare const DELETE: unique symbol;
/** What the function of `change` gets: a draft that it may change, or a value like a number that it replaces. */
export type Changer<V> = (value: V) => V | typeof DELETE | void;
/** What the function of `transact` can do besides changing its draft. */
export interface Tx<S> {
    /** Writes a value that is bound to a peer, or has a time to live. */
    set<K extends Key<S>>(key: K, value: S[K], options: Pick<SetOptions, 'bind' | 'ttl'>): void;
}
/** An entry in a list. */
export interface Item<V = unknown, K extends string = string> {
    key: K;
    value: V;
    /** Who has written it last. */
    by: By;
    /** When it was written; absent until the servers have it. */
    at?: string;
}
/** The keys of a state that begin with a prefix. */
type Under<S, P extends string> = {
    [K in Key<S>]: K extends `${P}${string}` ? K : P extends K ? K : never;
}[Key<S>];
/** The entries of a state whose keys begin with a prefix. */
type Items<S, P extends string> = readonly Item<S[Under<S, P>], Under<S, P>>[];
/** One store of a room: named values that everybody in the room shares. */
export declare class Store<S extends object> {
    protected readonly core: Core;
    protected readonly locks: Locks;
    private readonly storeName;
    private readonly defaults?;
    private state?;
    private readonly lists;
    private readonly claims;
    private at;
    /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
    get<K extends Key<S>>(key: K): S[K];
    /** Returns the whole store as an object, with the defaults. It is the same object until something changes. */
    getState(): Readonly<S>;
    /** `JSON.stringify` writes the state, for example when an app keeps this object in Redux. */
    toJSON(): Readonly<S>;
    /** Returns the entries whose keys begin with a prefix, the oldest first. It is the same list until it changes. */
    entries<P extends string>(prefix: P): Items<S, P>;
    /** Lists entries. A function of `change` or `transact` gets them as they are before its own call. */
    private list;
    /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
    private lazily;
    /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
    subscribe<K extends Key<S>>(key: K, listener: (value: S[K]) => void): () => void;
    /**
     * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
     * count as well.
     */
    subscribeAll(listener: () => void): () => void;
    private listen;
    /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
    set<K extends Key<S>>(key: K, value: S[K], options?: SetOptions & CallOptions): Promise<void>;
    /** Deletes a key. */
    delete<K extends Key<S>>(key: K, options?: CallOptions): Promise<void>;
    /**
     * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
     * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
     * To delete the key, return `DELETE`.
     */
    change<K extends Key<S>>(key: K, change: Changer<S[K]>, options?: CallOptions): Promise<void>;
    private write;
    /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
    protected attempt<T>(make: () => Promise<T>): Promise<T>;
    /**
     * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
     * changed what it has read. The promise has what it returned. `tx.set` writes with `bind` or `ttl`.
     */
    transact<T>(change: (state: S, tx: Tx<S>) => T, options?: CallOptions): Promise<T>;
    /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
    claim(key: Key<S> | (string & {})): Claim;
    /**
     * Waits for the lock of a key, runs the function, and releases the lock. Nobody else can write the key meanwhile. The
     * servers keep the lock while this peer is in the room. Do not ask for it again inside of `work`: that would wait for
     * itself.
     */
    lock<T>(key: Key<S> | (string & {}), work: (lock: HeldLock) => T | Promise<T>, options?: LockOptions): Promise<T>;
    /** Who holds the lock of a key, and how many wait. */
    lockOf(key: Key<S> | (string & {})): import("./replica.js").Lock | undefined;
}
export {};
