import { ConclaveError } from './errors.js';
import { type Obj } from './json.js';
import type { Entry } from './replica.js';
import type { CallOptions } from './writer.js';
/** A key of a store. */
export interface Place {
    store: string;
    key: string;
}
export declare const placeId: (p: Place) => string;
/** How an entry is written. */
export interface SetOptions {
    /** The entry is deleted after so many milliseconds. */
    ttl?: number;
    /** The entry is deleted when this peer leaves the room, or the one with this id. */
    bind?: boolean | string;
    /** Write only if the key is absent; otherwise the call rejects with `conflict`. */
    absent?: boolean;
}
export declare const keyExists: (key: string) => ConclaveError;
/** A key within a transaction: what the functions have read of it, and what they have written. */
export declare class KeyDraft {
    readonly place: Place;
    readonly entry: Entry | undefined;
    private readonly absent;
    /** The fence of the lock under which the key is written. */
    fence?: number;
    private written?;
    private options;
    private read;
    /** A function has read the key through the room, not through its draft. */
    peeked: boolean;
    /** A function depends on the entry being there, whatever its value. */
    private foundTaken;
    private draft?;
    /** What was written, or read of a value that is not an object. */
    private value?;
    constructor(place: Place, entry: Entry | undefined, absent: unknown);
    /** The value before the transaction. */
    private get old();
    get(): unknown;
    /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
    isTaken(): boolean;
    set(value: unknown, options: SetOptions & CallOptions): void;
    /** Writes another value. An entry that exists keeps its time to live and its binding. */
    assign(value: unknown, dependOnAll?: boolean): void;
    delete(dependOnAll?: boolean): void;
    /** The function is over: see `Assigned`. */
    settle(): void;
    get exists(): boolean;
    /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
    isBoundTo(peer: string | undefined, self?: string | undefined): boolean;
    /** Reports whether a function has changed the value itself, and not written another. */
    private get changedInPlace();
    /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
    result(): unknown;
    /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
    encode(ifs: Obj[], then: Obj[], peeks: Obj[]): void;
}
export declare const maxConditions = 128;
/** What a transaction needs to know of the room. */
export interface Base {
    entry(at: Place): Entry | undefined;
    /** What an absent key reads as. */
    absent(at: Place): unknown;
}
/** Several writes that are applied together, or not at all. Their functions run in order, on the same state. */
export declare class Transaction {
    private readonly base;
    /** A function of the app runs. It may run again, so it must not write in any other way. */
    static running: boolean;
    readonly keys: Map<string, KeyDraft>;
    /** The keys that were used by the last function. */
    readonly touched: Set<string>;
    private readonly others;
    /** The values that the touched keys had before the last function. */
    private readonly before;
    /** The greatest key that this transaction creates, by store. */
    private readonly created;
    /**
     * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
     * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
     */
    reorders: boolean;
    constructor(base: Base);
    key(at: Place, fence?: number): KeyDraft;
    /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
    valueBefore(at: Place): unknown;
    /** Returns `valueBefore`, and makes the transaction depend on it. */
    peek(at: Place): unknown;
    /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
    run<T>(call: (tx: Transaction) => T): T;
    private noteCreated;
    /** Adds an operation that is not about an entry: a message, or the release of a lock. */
    add(op: Obj): void;
    /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
    expected(): Base;
    get size(): number;
    encode(): {
        if?: Obj[];
        then: Obj[];
    };
}
/** The state of a store as the function of `transact` sees it. */
export declare function stateDraft(tx: Transaction, store: string, fence: (key: string) => number | undefined): Obj;
