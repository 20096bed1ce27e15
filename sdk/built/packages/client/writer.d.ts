import { Answer } from './answer.js';
import { ConclaveError } from './errors.js';
import type { Obj } from './json.js';
import { type Base, Transaction } from './transaction.js';
export interface CallOptions {
    /** How long the write may take, in milliseconds. Default: 10,000. */
    deadline?: number;
    /** `false`: the local copy shows the write only when the servers have applied it. */
    optimistic?: boolean;
}
export interface Link {
    /** Sends a transaction. It is sent again after a reconnect, under the same id. */
    send(body: Obj): Promise<Obj>;
    isReady(): boolean;
    report(e: ConclaveError): void;
    /** The local copy shows other values for these places. */
    changed(places: Iterable<string>): void;
    /** The transaction under way was answered. Frames that waited for the answer can be applied. */
    answered(): void;
}
/**
 * The queue of a room's writes. One transaction is under way at a time. What waits is run in order on the newest state,
 * and sent as the next transaction. So nothing overtakes anything, and only the last of several values is sent.
 * Only a page that goes cannot wait for answers: see `hurry`.
 */
export declare class Writer {
    private readonly base;
    private readonly link;
    private waiting;
    /** They end together, when the last answer is there. */
    private flights;
    private hurried;
    /** The unanswered writes, run on the newest state of the servers: what the local copy shows above it. */
    private shown;
    private busy;
    /** So many calls are sent one by one, because one of them was refused. */
    private alone;
    private attempts;
    private splits;
    /** The transaction in which a function of the app runs at this moment. */
    running?: Transaction;
    private pause?;
    private idlers;
    /** Why no more writes are accepted. */
    ended?: ConclaveError;
    constructor(base: Base, link: Link);
    /** Reports whether a transaction has been sent and has no answer yet. */
    get underWay(): boolean;
    /** Reports whether any write has no answer yet. */
    get pending(): boolean;
    private get sent();
    /** Returns the key with the unanswered writes, if one of them concerns it. */
    overlay(place: string): import("./transaction.js").KeyDraft | undefined;
    call<T>(run: (tx: Transaction) => T, { deadline, optimistic }?: CallOptions): Answer<T>;
    private run;
    /** Shows one more call. Only the keys that it uses can have changed. */
    private show;
    /** Runs the unanswered writes again, because the state below them has changed. */
    refresh(): void;
    /**
     * Runs calls in order, until there are enough operations, and leaves these in the list. If one throws, the others run
     * again without it. It is rejected, unless it has been sent: then it may be applied.
     */
    private runAll;
    /** Sends what waits, if nothing is under way. */
    flush(): void;
    /**
     * While the page goes, writes are sent at once, each on the state that those before it will leave. They are requests
     * like all others. So a page that comes back sends them again under their ids, and they are applied once.
     */
    hurry(on: boolean): void;
    private sendNext;
    /** Ends the transactions under way: what the servers have said before is applied first. */
    private done;
    private refused;
    private settle;
    private fail;
    /** Rejects the calls whose time is over, all at once: without a connection, many can wait. */
    private expire;
    /** Rejects the writes that were not sent. */
    drop(e: ConclaveError): void;
    /** Rejects everything that has no answer, also in the future. */
    end(e: ConclaveError): void;
    /** Resolves when nothing waits for an answer any more, or, while the page goes, when everything is sent. */
    idle(): Promise<void>;
    private checkIdle;
}
