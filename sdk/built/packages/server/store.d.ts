import { type AddOptions, type AmountFor, type AppendOptions, DELETE, type Entry, type FieldAt, type ItemsFor, type KeyOf, type LockOf, type Path, type PathOption, type PrefixOf, type TxOperations, type UpdateFor } from '../client/index.js';
import type { RoomOptions } from './api.js';
import { type LockHolder, type LockOptions } from './lock.js';
import { type Checked } from './options.js';
import type { ServerRoom } from './room.js';
import { type RevOption, type ServerTx, type SetOptions, type StoreOption, type Under } from './transaction.js';
/** A lock, for the time that the function of `fenced` or `lock` runs. */
export interface HeldLock<S extends object> {
    /** The fencing token. It grows with each grant, so another system can reject the writes of an earlier holder. */
    readonly fence: number;
    /** Aborts when the lock is lost. */
    readonly signal: AbortSignal;
    /** The store as the lock's holder. Write through it: after a loss, that fails with `stale_fence`. */
    readonly store: ServerStore<S>;
    /** Returns the lock's room. Every change through it, such as `end` or `removePeer`, depends on the lock. */
    room<T extends object = Record<string, any>>(): ServerRoom<T>;
    /**
     * Returns another room, whose changes depend on this lock too. The token must be for both rooms. That room's
     * `no_session` says nothing about the lock.
     */
    room<T extends object = Record<string, any>>(name: string, options?: RoomOptions & {
        store?: never;
    }): ServerRoom<T>;
    /** With `store`, it returns that store of the room. */
    room<T extends object = Record<string, any>>(name: string, options?: RoomOptions & StoreOption): ServerStore<T>;
}
/** Lets `await using` release a lock. It needs no `lib` setting from a project that does not use that syntax. */
type ReleasedAtScopeEnd = SymbolConstructor extends {
    readonly asyncDispose: infer Key extends symbol;
} ? Record<Key, () => Promise<void>> : unknown;
/** A lock from `acquire`. It is renewed, and keeps the process running, until it is released or lost. */
export type AcquiredLock<S extends object> = HeldLock<S> & ReleasedAtScopeEnd & {
    /** Releases the lock. Rejects with `not_holder` if it was lost before. Further calls only wait for the first. */
    release(): Promise<void>;
};
/** One store of a room. Every read is linearizable, and every write is applied at most once. */
export declare class ServerStore<S extends object = Record<string, any>> {
    #private;
    /** Returns a value, or `undefined` if the key is absent or the room has no session. */
    get<K extends KeyOf<S>>(key: K): Promise<S[K] | undefined>;
    /** Like `get`, with the entry's version, author and time. */
    entry<K extends KeyOf<S>>(key: K): Promise<Entry<S[K]> | undefined>;
    /** Lists the entries with a prefix, oldest first. They are all of one revision. */
    entries<P extends PrefixOf<S>>(prefix: P): Promise<Entry<S[Under<S, P>]>[]>;
    /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
    set<K extends KeyOf<S>, O = unknown>(key: K, value: S[K], options?: Checked<SetOptions, O>): Promise<void>;
    /** Deletes a key, if it exists. With `ifRev`, it must have that revision. */
    delete<O = unknown>(key: KeyOf<S>, options?: Checked<RevOption, O>): Promise<void>;
    /**
     * Adds to a number without conflicts, starting from `initial` or 0. Returns the sum, or `NaN` without `read`
     * or for an integer that JavaScript would round. With `ttl`, each call restarts the entry's TTL.
     */
    add<K extends KeyOf<S>, P extends Path = [], O = unknown>(key: K, by: AmountFor<FieldAt<S[K], P>>, options?: Checked<AddOptions<P> & {
        initial?: S[K];
    } & Pick<SetOptions, 'ttl' | 'ifRev'>, O>): Promise<number>;
    /** Appends items to a list without conflicts, starting from `initial` or `[]`. */
    append<K extends KeyOf<S>, P extends Path = [], O = unknown>(key: K, items: ItemsFor<FieldAt<S[K], P>>, options?: Checked<AppendOptions<P> & {
        initial?: S[K];
    } & RevOption, O>): Promise<void>;
    /** Removes all items from a list that equal one of these. */
    remove<K extends KeyOf<S>, P extends Path = [], O = unknown>(key: K, items: ItemsFor<FieldAt<S[K], P>>, options?: Checked<PathOption<P> & {
        initial?: S[K];
    } & RevOption, O>): Promise<void>;
    /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
    update<K extends KeyOf<S>, O = unknown>(key: K, fields: UpdateFor<S[K]>, options?: Checked<{
        initial?: S[K];
    } & RevOption, O>): Promise<void>;
    /**
     * Replaces a value with the result of a function, and returns it. The function runs again if somebody else was
     * faster. It returns `DELETE` to delete the key. An existing entry keeps its binding, and its TTL unless `ttl`
     * sets a new one.
     */
    change<K extends KeyOf<S>>(key: K, change: (value: S[K] | undefined) => S[K] | typeof DELETE, options?: Pick<SetOptions, 'ttl'>): Promise<S[K] | undefined>;
    /**
     * Runs a function that reads and writes several keys, and returns its result. Its writes are applied together, and
     * only if nothing that it has read has changed. Otherwise it runs again, so it must have no other effects. If it
     * throws, nothing is written. If a second conflict or a later one comes after the timeout, the call rejects with
     * `conflict`. If the session that it has read ends, the call rejects with `session_ended`. The function can read 128
     * keys or lists, and make 128 writes.
     */
    transact<T>(work: (tx: ServerTx<S> & TxOperations<S>) => T | Promise<T>): Promise<T>;
    /**
     * Waits for the lock of a key, runs the function, and releases the lock. The function gets a store whose writes to
     * any key are applied only while the lock is held. Rejects with `lock_timeout` if the wait ends first, and with
     * `not_holder` if the lock was lost while the function ran.
     */
    fenced<T>(key: LockOf<S>, work: (lock: HeldLock<S>) => T | Promise<T>, options?: LockOptions): Promise<T>;
    /** Like `fenced`, which you should prefer. Here, the lock protects only the writes of the locked key. */
    lock<T>(key: LockOf<S>, work: (lock: HeldLock<S>) => T | Promise<T>, options?: LockOptions): Promise<T>;
    /**
     * Waits for the lock of a key as `fenced` does, and returns a handle that holds it until `release`, or to the end of
     * an `await using` block. Prefer `fenced`, unless a framework acquires and releases in separate calls.
     */
    acquire(key: LockOf<S>, options?: LockOptions): Promise<AcquiredLock<S>>;
    /** Lists who holds a lock, in the order of their grants. The list is empty if nobody does. */
    lockHolders(key: LockOf<S>): Promise<LockHolder[]>;
    /**
     * Takes a lock away from its holders, so that the next waiter gets it, and reports whether anybody held it. With the
     * `fence` of a holder from `lockHolders`, it ends only that grant, so a late call does not hit the next holder.
     */
    breakLock<O = unknown>(key: LockOf<S>, options?: Checked<{
        fence?: number;
    }, O>): Promise<boolean>;
}
export {};
