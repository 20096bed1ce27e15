import type { Schemas } from './protocol.js';
import type { WireEvent } from './wire.js';
/** Who has written something. */
export interface By {
    kind: 'peer' | 'server' | 'system';
    peer?: string;
    ref?: string;
    user?: string;
    /** The author's role at that time. Servers of earlier releases do not tell it. */
    role?: string;
}
/** A key with its value. */
export interface Entry<V = unknown> {
    store: string;
    key: string;
    value: V;
    version: number;
    rev: number;
    created_rev: number;
    by: By;
    at: string;
    expires_at?: string;
    bound_to?: string;
}
/** Somebody in the room. */
export interface Peer<D = unknown> {
    peer: string;
    user?: string;
    ref?: string;
    role: string;
    name?: string;
    data?: D;
    /** `detached`: the connection is lost, and the peer may come back within its grace. */
    state: 'attached' | 'detached';
    joined_at: string;
    joined_rev: number;
}
/** A lock that is held or waited for. */
export interface Lock {
    holders: {
        owner: string;
        fence: number;
    }[];
    /** How many wait for it. */
    waiting: number;
    /** The first of those, if the server tells them. */
    next: string[];
}
/** Something that has happened in a room. The servers' documentation has all members. */
export type RoomEvent = {
    rev: number;
} & (({
    type: 'put';
} & Entry) | {
    type: 'delete';
    store: string;
    key: string;
    by: By;
    at: string;
    reason: string;
} | {
    type: 'lock';
    store: string;
    key: string;
    state: string;
    waiting: number;
    owner?: string;
    next?: string[];
} | {
    type: 'peer';
    state: string;
    peer: Peer;
    reason?: string;
} | {
    type: 'message';
    topic: string;
    data: unknown;
    from: By;
    at: string;
} | {
    type: 'session';
    state: 'started' | 'ended';
    session: string;
    reason?: string;
});
/** Reports whether two peers are one person. A token's user says who somebody is. Without tokens, `ref` does. */
export declare const isSamePerson: (a: Partial<Peer> | undefined, b: Partial<Peer> | undefined) => boolean;
/** The room as the servers have it at one revision. */
export declare class Replica {
    session: string | null;
    readonly entries: Map<string, Entry<unknown>>;
    readonly peers: Map<string, Peer<unknown>>;
    readonly locks: Map<string, Lock>;
    /**
     * Orders places by the creation of their entries. A snapshot does not tell the order within one revision, so there
     * the name decides, for everybody. Places without an entry come last, and keep their order.
     */
    readonly byAge: (a: string, b: string) => number;
    /** Adds a page of a snapshot. */
    add(page: Schemas['Snapshot']): void;
    apply(e: WireEvent): void;
    private applyLock;
}
