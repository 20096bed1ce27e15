import { Connection, type ConnectionOptions, type Handler, type Status } from './connection.js';
import { Emitter } from './emitter.js';
import { type ConclaveError } from './errors.js';
import { Lease } from './lease.js';
import { type By, type Entry, type Peer, Replica } from './replica.js';
import { type Base, type Place } from './transaction.js';
import type { Frame, Welcome } from './wire.js';
import { Writer } from './writer.js';
/** Who has sent a message. */
export interface Sender<D = unknown> extends By {
    name?: string;
    data?: D;
}
/** What has happened to the connection. */
export interface StatusDetail {
    /** Why the connection was lost or closed, or cannot be made. */
    error?: ConclaveError;
    /**
     * This client is another peer than before, because it was away for too long. Its locks and bound entries are gone.
     */
    newPeer?: boolean;
    /** The session has ended while this client was away. The room begins anew. */
    newSession?: boolean;
}
/** The parts of a room together: the copy of the servers' state, the queue of writes, and the connection. */
export declare class Core extends Emitter implements Base, Handler {
    readonly absent: (at: Place) => unknown;
    readonly connection: Connection;
    readonly writer: Writer;
    readonly lease: Lease;
    replica: Replica;
    self?: string;
    /** The fences of the locks that are held, by place. */
    readonly fences: Map<string, number>;
    /** Counts the changes of each store, so that lists of it can be kept until the next one. */
    readonly versions: Map<string, number>;
    /** The node that serves this client. */
    node: string;
    features: string[];
    /** Counts the changes of the peers, like `versions`. */
    peersVersion: number;
    /** What the unanswered writes show. */
    readonly shown: Map<string, unknown>;
    /** Places that have changed in this update, with the value and the entry that were published before. */
    private readonly dirty;
    private updating;
    /** Frames that wait for the answer of the transaction under way. */
    private inbox;
    private holdAll;
    private snapshot?;
    receivedRev?: number;
    /** Reports whether the last page of the snapshot has arrived. */
    private complete;
    private detail;
    constructor(options: ConnectionOptions, absent: (at: Place) => unknown);
    entry(at: Place): Entry | undefined;
    /** The value that the app sees: the servers' state with the unanswered writes. */
    value(place: string): unknown;
    /** Reports whether a peer is somebody else. The peer of a tab that this person has closed is not. */
    isOther(peer: Peer | undefined): boolean;
    private show;
    /** Notes the published value of a place, before it changes. */
    private touch;
    private outdate;
    /** Runs changes of the state, and tells the listeners once, when the outermost one is over. */
    private update;
    private publish;
    /** Waits for something that only comes with a connection. */
    whileConnected(what: Promise<unknown>): Promise<unknown>;
    report(e: ConclaveError): void;
    rev(): number | undefined;
    welcome(ok: Welcome, anew: boolean): void;
    tick(): void;
    sessionLost(e: ConclaveError): void;
    status(status: Status, error?: ConclaveError): void;
    frame(frame: Frame): void;
    /** The event of a write arrives just before its answer, and both are applied together. */
    private mustWait;
    private applyFrames;
    /** Applies a frame, and reports whether it has changed something below an unanswered write. */
    private apply;
    private message;
}
