import type { Status, WebSocketClass } from './connection.js';
import { type Sender, type StatusDetail } from './core.js';
import { ConclaveError } from './errors.js';
import type { Entry, Peer, RoomEvent } from './replica.js';
import { Store } from './store.js';
import type { Token } from './token.js';
import type { CallOptions } from './writer.js';
/** The keys of a state whose types do not allow `undefined`. */
type Required<S> = {
    [K in keyof S]-?: object extends Pick<S, K> ? never : undefined extends S[K] ? never : K;
}[keyof S];
/** What an absent key reads as. Keys that are never `undefined` need a default. */
export type Defaults<S> = Partial<S> & Pick<S, Required<S>>;
/** `defaults` may be left out if every key may be absent. */
export type RoomOptions<S extends object> = BaseOptions & ([Required<S>] extends [never] ? {
    defaults?: Defaults<S>;
} : {
    defaults: Defaults<S>;
});
export interface BaseOptions {
    /** Addresses of the nodes, like `https://n1.example`: a list, or a text with commas. Default: the page's origin. */
    servers?: string | string[];
    /**
     * Tells the servers who this is: a token, or a function that gets one. The function is called to join, and again when
     * the servers refuse its token. A peer that comes back after a lost connection needs none.
     */
    token?: Token;
    /** The name that others see. */
    name?: string;
    /** Your own id of this person or device. */
    ref?: string;
    /** Anything about this peer that others may see. */
    data?: unknown;
    /** Watch the room without being in it, for dashboards and bots. */
    observe?: boolean;
    /** The limits of the room, if this client is the first one in it. */
    profile?: string;
    /**
     * The room keeps its data when everybody has left, until somebody ends it or nobody has used it for 90 days. With
     * tokens this needs the right `open`, which hosts have, unless the room lasts already.
     */
    lasting?: boolean;
    /**
     * How long somebody without a connection stays in the room, in milliseconds. Default: 15 seconds, at most 10 minutes.
     * It counts if this client is the first one in the room, and then needs the right `open`.
     */
    grace?: number;
    /** Like `grace`: how long the data stays after the last person has left. Default: 5 minutes, at most 24 hours. */
    linger?: number;
    /** How long `joinRoom` tries, in milliseconds. Default: 10,000. */
    timeout?: number;
    /** Where there is no global WebSocket, as in Node 20: the class of the package `ws`. */
    WebSocket?: WebSocketClass;
}
export interface SendOptions extends CallOptions {
    /** Only for these peers. */
    to?: {
        peers?: string[];
        refs?: string[];
        roles?: string[];
        users?: string[];
    };
    /** The sender gets the message too. */
    echo?: boolean;
    /** Fast and not stored: it may be lost, and has no order with other writes. */
    ephemeral?: boolean;
}
/** A room, with its default store. */
export declare class Room<S extends object = Record<string, any>> extends Store<S> {
    readonly name: string;
    private readonly stores;
    private people?;
    private readonly presences;
    private readonly stopPage;
    /** What `hello` says of this peer. */
    private readonly own;
    /** What the app wants others to see, with the changes that have no answer yet. */
    private readonly wanted;
    /** Resolves when the first copy of the room is there, and rejects if the servers refuse this client. */
    readonly ready: Promise<this>;
    /** How the connection is. */
    get status(): Status;
    /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
    get error(): ConclaveError | undefined;
    /** The node that this client is connected to, or was last. */
    get node(): string;
    /** The newest revision of the cluster that this client knows. */
    get rev(): number;
    /** The servers' time in milliseconds: for a countdown that ends for all at once, whatever their clocks show. */
    get time(): number;
    /** Calls the listener when the status changes, and with each new reason why it is still `connecting`. */
    onStatus(listener: (status: Status, detail: StatusDetail) => void): () => void;
    /** Gets the errors of writes that nobody waits for. Without a listener they go to `console.error`. */
    onError(listener: (e: ConclaveError) => void): () => void;
    /** Looks at once whether the connection works. Call it when an app on a phone comes to the front. */
    wake(): void;
    /** Another store of the room. */
    store<T extends object = Record<string, any>>(name: string): Store<T>;
    /** Everybody in the room, in the order in which they came. It is the same list until something changes. */
    get peers(): readonly Peer[];
    /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
    get others(): readonly Peer[];
    private listPeers;
    /** This peer; `undefined` for an observer. */
    get self(): Peer | undefined;
    /** Calls the listener when somebody joins, leaves or changes. */
    onPeers(listener: () => void): () => void;
    /** Calls the listener when a lock is taken, released or waited for. */
    onLocks(listener: () => void): () => void;
    /** The id of the room's session. An observer has `null` while the room has none. */
    get session(): string | null;
    /** The entries of all stores as the servers have them, with version and author, and without unanswered writes. */
    allEntries(): Entry[];
    /** Calls the listener for each event, in the servers' order. A put or delete also has the entry `before` it. */
    onEvent(listener: (event: RoomEvent, before?: Entry) => void): () => void;
    /** Calls the listener when the room gets a whole new copy. The events that lead to it do not come. */
    onSnapshot(listener: () => void): () => void;
    /** Changes what others see of this peer. */
    setSelf(self: {
        name?: string;
        ref?: string;
        data?: unknown;
    }): Promise<void>;
    private changeSelf;
    /**
     * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
     * entries. Returns the role that it has now. Nobody needs a new token to stay.
     */
    auth(token: string): Promise<string>;
    /** Sends a request that belongs to this peer, and waits for up to 10 s. */
    private ask;
    /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
    send(topic: string, data: unknown, { to, echo, ephemeral, ...options }?: SendOptions): Promise<void>;
    /** Calls the listener for each message with this topic. */
    onMessage<T = any>(topic: string, listener: (data: T, from: Sender) => void): () => void;
    /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
    setPresence(value: unknown): void;
    /** The presence of the others, by peer. It is the same map until something changes. */
    get presence(): ReadonlyMap<string, unknown>;
    /** Calls the listener when somebody's presence changes. */
    onPresence(listener: () => void): () => void;
    /** Leaves the room, after the writes that have no answer yet. Nothing of this room runs afterwards. */
    leave(): Promise<void>;
}
/** Joins a room, and resolves when its first copy is there. */
export declare function joinRoom<S extends object = Record<string, any>>(name: string, options: RoomOptions<S>): Promise<Room<S>>;
/** Returns a room at once, while it connects. Until `ready` it is empty. */
export declare const openRoom: <S extends object = Record<string, any>>(name: string, options: RoomOptions<S>) => Room<S>;
export {};
