import { type Entry, type KeyOf, type MessageOf, type PrefixOf, type SendOptions, type TopicOf, type TxOperations } from '../client/index.js';
import { type Clause, type List, type RoomApi, type RoomOptions } from './api.js';
/** The condition of a write to one key. */
export interface RevOption {
    /**
     * Write only if the entry has this `rev`, or with 0 only if it is absent. Otherwise reject with `conflict`.
     * Pass `entry?.rev ?? 0`, because `undefined` is refused.
     */
    ifRev?: number;
}
/** How an entry is written. */
export interface SetOptions extends RevOption {
    /** The entry is deleted after this many milliseconds. */
    ttl?: number;
    /** Write only if the key is absent. Otherwise the call rejects with `conflict`. */
    absent?: boolean;
}
/** Which store of a room a handle uses. */
export interface StoreOption {
    /** Default: `default`. */
    store?: string;
}
export declare function storeOf(options: StoreOption): string;
/** The keys of a state that begin with a prefix. */
export type Under<S, P extends string> = keyof {
    [K in keyof S as K extends `${P}${string}` ? K : P extends K ? K : never]: unknown;
} & KeyOf<S>;
/** What the function of `transact` reads and writes through. Its reads include its own earlier writes. */
export interface ServerTx<S> {
    /** Reads a value. The transaction commits only if the key is still unchanged. */
    get<K extends KeyOf<S>>(key: K): Promise<S[K] | undefined>;
    /** Lists entries, oldest first. The transaction commits only if none was added, changed or deleted since. */
    entries<P extends PrefixOf<S>>(prefix: P): Promise<{
        key: Under<S, P>;
        value: S[Under<S, P>];
    }[]>;
    set<K extends KeyOf<S>>(key: K, value: S[K], options?: Pick<SetOptions, 'ttl'>): void;
    delete(key: KeyOf<S>): void;
    /** Deletes all keys that have the prefix when the transaction commits. */
    deletePrefix(prefix: PrefixOf<S>): void;
    /** Sends a message if the transaction commits: to everybody, or with `to` to some of them. */
    send<T extends TopicOf<S>>(topic: T, data: MessageOf<S, T>, options?: Pick<SendOptions, 'to'>): void;
    /**
     * Returns the same transaction for another room or store. All reads and writes are committed together. A room without
     * a session reads as empty. The token must be for all of the rooms, of which there can be 64.
     *
     * With `lasting`, a write opens the room or makes it persistent. With `session`, the transaction rejects with
     * `session_ended` if that session has ended, even if it only reads the room. Both hold for the rest of the run.
     */
    room<T extends object = Record<string, any>>(name: string, options?: RoomOptions & StoreOption): ServerTx<T> & TxOperations<T>;
}
/** Returns the condition for the option `ifRev`, if there is one. */
export declare function revCondition({ ifRev }?: RevOption): Clause | undefined;
export declare function putOperation(store: string, key: string, value: unknown, options?: SetOptions): Clause;
declare const atomics: {
    readonly add: readonly ['by', 'path', 'min', 'max', 'ttl'];
    readonly append: readonly ['values', 'path', 'unique', 'maxLength'];
    readonly remove: readonly ['values', 'path'];
    readonly update: readonly ['value'];
};
export declare function atomicOperation(verb: keyof typeof atomics, store: string, key: string, operand: unknown, options?: RevOption, moreOptions?: string[]): Clause;
/** What the servers have shown at one revision, by `idOf`. An absent key has `undefined`. */
declare class Known {
    readonly entries: Map<string, Entry<unknown> | undefined>;
    readonly lists: Map<string, List<Entry<unknown>>>;
}
/** One run of a transaction's function. The first of its attempts is for the store of the transaction. */
declare class Run {
    readonly api: RoomApi;
    readonly known: Known;
    readonly attempts: Attempt[];
    readonly operations: Clause[];
    /** The options of `tx.room`, by room. */
    readonly rooms: Map<string, RoomOptions>;
    /** Where its reads have come from: a request each, or `known` for any number of keys. */
    readonly sources: Set<object>;
    over: boolean;
    constructor(api: RoomApi, known: Known);
    /**
     * Checks that the reads form a consistent snapshot, and with `write` also applies the writes. After a conflict, it
     * returns what was read, as it is now (W13 of writing-a-client.md).
     */
    commit(write: boolean): Promise<Known | undefined>;
}
/** What a run has read in one store, and what it wants to write there. */
export declare class Attempt implements ServerTx<Record<string, any>>, TxOperations<Record<string, any>> {
    private readonly routes;
    private readonly store;
    private readonly run;
    private readonly keys;
    private readonly lists;
    private readonly operations;
    /** The field `room` of its conditions and operations, which is absent in the room of the transaction. */
    private readonly otherRoom?;
    constructor(routes: RoomApi, store: string, run: Run);
    private get api();
    room(name: string, options?: RoomOptions & StoreOption): any;
    /** Returns an entry as the servers had it, without this transaction's writes. */
    stored(key: string): Promise<Entry | undefined>;
    private fetch;
    private fetchList;
    /** Adds the lists that were read to what is known, once the servers have confirmed them. */
    copyLists(known: Known): Promise<void>;
    get(key: string): Promise<any>;
    entries(prefix: string): Promise<any[]>;
    set(key: string, value: unknown, options?: SetOptions): void;
    delete(key: string, options?: unknown): void;
    deletePrefix(prefix: string, options?: unknown): void;
    add(key: string, by: unknown, options?: object): void;
    append(key: string, items: unknown, options?: object): void;
    remove(key: string, items: unknown, options?: object): void;
    update(key: string, fields: unknown, options?: object): void;
    send(topic: string, data: unknown, options?: Pick<SendOptions, 'to'>): void;
    /** Adds an operation in the format of the protocol. */
    push(operation: Clause): void;
    /** Returns the conditions that what was read is unchanged. */
    conditions(): Promise<Clause[]>;
}
/** Runs a function until its reads are still current at its commit, or the backend's timeout has passed. */
export declare function transact<T>(api: RoomApi, store: string, work: (tx: Attempt) => T | Promise<T>): Promise<T>;
export {};
