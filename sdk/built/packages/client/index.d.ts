/**
 * Shared state for the people in a room. Everybody has a local copy that is always consistent, and nobody's update is
 * lost. Begin with {@link joinRoom}.
 *
 * @packageDocumentation
 */
/** The options of `add`. Beyond a bound, the call rejects with `conflict` and the reason `bound`. */
export interface AddOptions<P extends Path = Path> extends PathOption<P> {
    /** The least sum that is accepted. */
    min?: number;
    /** The greatest sum that is accepted. */
    max?: number;
}
/** The field names that lead into nested objects, such as `['votes', 'pizza']`. */
export type Path = readonly string[];
/** The options of `remove`, which `add` and `append` have too. */
export interface PathOption<P extends Path = Path> {
    /** Works on this field of an object, instead of the whole value. It needs the `read` permission. */
    path?: readonly [...P];
}
/** What can be added to a value: a number if it is one, and otherwise nothing. */
export type AmountFor<V> = unknown extends V ? number : V extends number ? number : never;
/** The options of `append`. Beyond `maxLength`, the call rejects with `conflict` and the reason `bound`. */
export interface AppendOptions<P extends Path = Path> extends PathOption<P> {
    /** Leaves out the items that the list already has. */
    unique?: boolean;
    /** The most items that the list may have afterwards. */
    maxLength?: number;
}
/** The type of the field at a path, or `never` if there is no such field. */
export type FieldAt<V, P extends Path> = P extends readonly [infer Name, ...infer Rest extends Path] ? unknown extends V ? V : Name extends keyof NonNullable<V> ? FieldAt<NonNullable<V>[Name], Rest> : never : V;
/** The items that can be appended to a value, or removed from it. */
export type ItemsFor<V> = unknown extends V ? readonly unknown[] : V extends readonly (infer I)[] ? readonly I[] : never;
/**
 * The atomic operations of a transaction. They make it depend on nothing. Only the servers know their results, so the
 * function cannot use such a key in another way afterwards. Beyond a bound, the whole transaction is refused.
 */
export interface TxOperations<S> {
    /** Adds to a number. */
    add<K extends KeyOf<S>, P extends Path = []>(key: K, by: AmountFor<FieldAt<S[K], P>>, options?: AddOptions<P>): void;
    /** Appends items to a list. */
    append<K extends KeyOf<S>, P extends Path = []>(key: K, items: ItemsFor<FieldAt<S[K], P>>, options?: AppendOptions<P>): void;
    /** Removes all items from a list that equal one of these. */
    remove<K extends KeyOf<S>, P extends Path = []>(key: K, items: ItemsFor<FieldAt<S[K], P>>, options?: PathOption<P>): void;
    /** Sets some fields of an object. */
    update<K extends KeyOf<S>>(key: K, fields: UpdateFor<S[K]>): void;
}
/** The keys of a room's state, including its key families. */
export type KeyOf<S> = keyof S & string;
/** What `update` takes for a value: some fields of an object, and otherwise a whole value. */
export type UpdateFor<V> = V extends readonly unknown[] ? V : V extends object ? Partial<V> : NonNullable<V>;
/**
 * A key that only one person has at a time: a seat, a turn, a role. It is an entry that is bound to its holder. So it
 * stays through a reload, and is free when the holder has left the room or its deadline has passed. To make it
 * permanent, as for a paid seat, `set` the key: `change` and `transact` keep the binding and the deadline.
 */
declare class Claim<S = object> implements ClaimState<S> {
    get mine(): boolean;
    get holder(): Partial<PeerOf<S>> | undefined;
    /** Returns `mine` and `holder`. It is the same object until one of them changes. */
    getState: () => ClaimState<S>;
    /**
     * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
     * no error. `value` is stored under the key. Default: the token's user, or `true`.
     *
     * With `ttl`, the claim ends after so many milliseconds. Taking it again keeps its deadline, or starts a new
     * hold if the old one is just ending.
     */
    take: (value?: unknown, options?: {
        ttl?: number;
    }) => Promise<ClaimState<S>>;
    /** Gives the claim back, if this client has it. `mine` ends when the request is sent. */
    release: () => Promise<void>;
    /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
    subscribe: (listener: (state: ClaimState<S>) => void) => (() => void);
}
/** Who has a claim, as the servers have confirmed it. */
export interface ClaimState<S = object> {
    /** This client has the claim. */
    readonly mine: boolean;
    /**
     * Who has it; `undefined` while it is free. Without the `peers` permission it has only ids. It is empty if the key was
     * written without a peer, for example by a backend that blocks a seat.
     */
    readonly holder: Partial<PeerOf<S>> | undefined;
}
/** A peer with the data and the roles of a room's type. */
export type PeerOf<S> = Peer<PeerDataOf<S>, RoleOf<S>>;
/** Somebody in the room. */
export interface Peer<D = unknown, R extends string = string> {
    peer: string;
    user?: string;
    ref?: string;
    role: R;
    name?: string;
    data?: D;
    /** `detached`: the connection is lost, and the peer may come back within its grace. */
    state: 'attached' | 'detached';
    joined_at: string;
    joined_rev: number;
}
/** The `data` of a room's peers. */
export type PeerDataOf<S> = RoomParts<S>['peerData'];
/**
 * The source of {@link TopicOf} and its relatives, which you should use instead. Because they are fields of one
 * distributive type, code that is generic in `S` can pass any topic or prefix, as it can for a plain state type.
 */
export type RoomParts<S, T = string> = S extends unknown ? symbol extends keyof S ? Unchecked<string> : typeof description extends keyof S ? Checked<KeyOf<S>, NonNullable<S[typeof description]>, T> : Unchecked<KeyOf<S>> : never;
interface Unchecked<K> {
    claim: K | (string & {});
    lock: K | (string & {});
    prefix: string;
    queue: string;
    topic: string;
    untypedTopic: string;
    message: any;
    presence: unknown;
    peerData: unknown;
    role: string;
}
declare const description: unique symbol;
interface Checked<K, D, T> {
    claim: K;
    lock: K | (D extends {
        locks: infer L extends string;
    } ? L : never);
    prefix: '' | Prefixes<K>;
    queue: string extends K ? string : Families<K>;
    topic: D extends {
        messages: infer M;
    } ? keyof M : string;
    untypedTopic: D extends {
        messages: object;
    } ? never : string;
    message: D extends {
        messages: infer M;
    } ? M[T & keyof M] : any;
    presence: D extends {
        presence: infer P;
    } ? P : unknown;
    peerData: D extends {
        peerData: infer P;
    } ? P : unknown;
    role: D extends {
        roles: infer R;
    } ? R : string;
}
type Prefixes<K> = K | `${Families<K>}/`;
/** Everything before one of the slashes in a key. */
type Families<K> = K extends `${infer Head}/${infer Rest}` ? Head | `${Head}/${Families<Rest>}` : never;
/** The roles of a room's peers. */
export type RoleOf<S> = RoomParts<S>['role'] & string;
/** `reconnecting`: the connection is lost, and the room comes back by itself. `closed`: it does not. */
export type Status = 'connecting' | 'connected' | 'reconnecting' | 'closed';
export type WebSocketClass = new (url: string) => WebSocketLike;
/** What the SDK uses of a WebSocket. */
export interface WebSocketLike {
    onopen: ((e: any) => void) | null;
    onmessage: ((e: any) => void) | null;
    onclose: ((e: any) => void) | null;
    onerror: ((e: any) => void) | null;
    send(text: string): void;
    close(code?: number, reason?: string): void;
}
/** Who has sent a message. */
export interface Sender<D = unknown> extends By {
    name?: string;
    data?: D;
}
/** Who has written something. */
export interface By {
    kind: 'peer' | 'server' | 'system';
    peer?: string;
    ref?: string;
    user?: string;
    /** The author's role at that time. */
    role?: string;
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
/** The only class of errors that this package rejects with. */
export declare class ConclaveError extends Error {
    readonly code: ErrorCode;
    readonly retry: Retry;
    /**
     * More about the error, for example `{ limit, max, actual }`. If a rule of the policy refuses, `reason` names it,
     * such as `exists`, `value`, `own`, or `every` with `retry_after_ms`.
     */
    readonly details: Readonly<Record<string, unknown>>;
    readonly name = "ConclaveError";
    constructor(code: ErrorCode, message: string, retry?: Retry, 
    /**
     * More about the error, for example `{ limit, max, actual }`. If a rule of the policy refuses, `reason` names it,
     * such as `exists`, `value`, `own`, or `every` with `retry_after_ms`.
     */
    details?: Readonly<Record<string, unknown>>);
}
/** What went wrong, for programs. The server's documentation lists when each is used. */
export type ErrorCode = 'bad_request' | 'unauthenticated' | 'forbidden' | 'not_found' | 'no_session' | 'conflict' | 'locked' | 'stale_fence' | 'not_holder' | 'lock_timeout' | 'wrong_type' | 'limit_exceeded' | 'rate_limited' | 'session_ended' | 'unavailable' | 'unknown_outcome' | 'internal';
/** `never`: the same request gets the same error. `safe`: it was not applied. `unknown`: it may have been applied. */
export type Retry = 'never' | 'safe' | 'unknown';
/** An entry in a list. */
export interface Item<V = unknown, K extends string = string> {
    key: K;
    value: V;
    /** Who has written it last. */
    by: By;
    /** When it was written; absent until the servers have it. */
    at?: string;
    /** When its time to live ends, on the servers' clock; absent without one. It is estimated for a pending write. */
    expires_at?: string;
}
/** The entries of a state whose keys begin with a prefix. */
export type Items<S, P extends string> = readonly Item<S[Under<S, P>], Under<S, P>>[];
/** The keys of a state that begin with a prefix. */
type Under<S, P extends string> = {
    [K in KeyOf<S>]: K extends `${P}${string}` ? K : P extends K ? K : never;
}[KeyOf<S>];
/**
 * Returns the digits that the servers have for a member of an object or array, if JavaScript has rounded that number.
 * Otherwise it returns `undefined`. The object must be one of a room, such as an entry, or of `parseJSON`.
 *
 * `change` keeps those digits while you edit other fields of the draft. A fraction that you copy, as in `{ ...value }`,
 * is written as the double that you saw. `change` refuses to read a rounded integer, and `add` returns `NaN` for one.
 */
export declare const exactNumber: (holder: object, member: string) => string | undefined;
/** Parses an object in JSON, such as an HTTP response, and notes the numbers that it has to round. */
declare function parse(text: string): Obj;
/** An object of JSON, not an array. */
type Obj = Record<string, unknown>;
/** How an entry is written. */
export interface SetOptions {
    /** The entry is deleted after so many milliseconds. */
    ttl?: number;
    /** The entry is deleted when this peer leaves the room, or the one with this id. */
    bind?: boolean | string;
    /** Write only if the key is absent; otherwise the call rejects with `conflict`. */
    absent?: boolean;
}
/** A lock that is held. */
export interface HeldLock {
    /** Grows with each grant of this lock. Other systems can refuse a smaller one than they have seen. */
    readonly fence: number;
    /** Aborts if the lock is lost before it was released. */
    readonly signal: AbortSignal;
}
export interface LockOptions {
    /** How long to wait, in ms. Default: until it is granted. With 0, a lock that is held rejects with `locked`. */
    wait?: number;
    /** Ends the wait, which then rejects with `lock_timeout`. Check `signal.aborted` before you try again. */
    signal?: AbortSignal;
}
/** The options of `joinRoom` and `openRoom`, except for `defaults`. {@link RoomOptions} fills in the type arguments. */
export interface BaseOptions<Data = unknown, Key extends string = string, Topic extends string = string> {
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
    data?: Data;
    /** Watch the room without being in it, for dashboards and bots. */
    observe?: boolean;
    /** The limits of the room, if this client is the first one in it. */
    profile?: string;
    /**
     * The room keeps its data when everybody has left, until somebody ends it. With
     * tokens this needs the `open` permission, which hosts have, unless the room is already persistent.
     */
    lasting?: boolean;
    /**
     * How long somebody without a connection stays in the room, in milliseconds. Default: 15 seconds, at most 10 minutes.
     * It applies if this client starts the session, and then needs the `open` permission.
     */
    grace?: number;
    /** Like `grace`: how long the data stays after the last person has left. Default: 5 minutes, at most 24 hours. */
    linger?: number;
    /**
     * The topics whose last messages the servers keep for people who join later, such as `{ chat: 100 }`. A name may be a
     * prefix followed by `*`. `bytes` also limits their size. With tokens this needs the `open` permission, which hosts
     * have, unless the room has the same setting already. The policy's `keep` takes precedence.
     */
    keep?: {
        [T in Topic | `${string}*`]?: number | {
            messages: number;
            bytes?: number;
        };
    };
    /** Limits what this client receives. Default: everything that it is allowed to see. */
    watch?: WatchOptions<Key, Topic>;
    /**
     * How long each of the app's writes may take unless it has its own `deadline`, in milliseconds. With `Infinity`,
     * writes wait through an outage of any length. Default: 10,000. If this option is set, a write still fails with
     * `conflict` after 10 s of contention, and with `limit_exceeded` if 10,000 are waiting. It does not apply to claims.
     */
    deadline?: number;
    /**
     * After how many milliseconds of silence the node treats this client's connection as broken, so that the grace period
     * begins. The node clamps it to between 6,000 and its own limit, which is the default: a minute, unless the operator
     * has changed it. Set it to free a service's locks sooner if its machine dies.
     */
    heartbeatTimeout?: number;
    /** How long `joinRoom` tries, in milliseconds. Default: 10,000. */
    timeout?: number;
    /** Replaces the global WebSocket, for example with the class of the package `ws`. */
    WebSocket?: WebSocketClass;
}
/**
 * A token, or a function that gets a fresh one. It is called when the servers need a token, not on each reconnect. If
 * it throws a `ConclaveError` with the code `forbidden`, the room ends with that error. Other failures are retried.
 */
export type Token = string | (() => string | Promise<string>);
/**
 * Limits what a client receives, for rooms with many people or much data. Whatever you leave out is watched in full.
 * A pattern is an exact name, or a prefix followed by `*`.
 */
export interface WatchOptions<Key extends string = string, Topic extends string = string> {
    /**
     * The patterns of the keys to watch in the default store. Reading another key from the local copy throws, and so does
     * `change`, a claim or a lock on it. `set`, `delete` and `read` work for every key.
     */
    keys?: readonly Key[];
    /** The patterns to watch in other stores, by store. With `keys` or `stores`, no other store is watched. */
    stores?: Record<string, readonly string[]>;
    /** The patterns of the topics to receive. Listening to another topic throws. Presence uses the topic `~presence`. */
    topics?: readonly (Topic | `${string}*` | '~presence')[];
    /** Receive only the last so many kept messages of each topic when joining. `loadOlder` fetches earlier ones. */
    messages?: number;
    /** `count`: receive only `peerCount`. Then `peers` has only this peer, and `others` and `presence` throw. */
    peers?: 'count';
    /** `own`: receive only this peer's own locks. Then `lockOf` does not show other holders. */
    locks?: 'own';
    /**
     * Receive at most one update per this many milliseconds, from 10 to 10,000. Each update is a consistent state with
     * the newest value of every changed key. Messages are not skipped, and this client's own writes show immediately.
     */
    interval?: number;
}
/** What an absent key reads as. Keys that are never `undefined` need a default. */
export type Defaults<S> = Partial<S> & Pick<S, RequiredKeys<S>>;
/** The keys of a state whose types do not allow `undefined`. */
type RequiredKeys<S> = {
    [K in keyof S]-?: Record<never, never> extends Pick<S, K> ? never : undefined extends S[K] ? never : K;
}[keyof S];
/** `defaults` may be left out if every key may be absent. */
export type RoomOptions<S extends object> = BaseOptions<PeerDataOf<S>, LockOf<S> | `${PrefixOf<S>}*`, TopicOf<S>> & ([RequiredKeys<S>] extends [never] ? {
    defaults?: Defaults<S>;
} : {
    defaults: Defaults<S>;
});
/** The keys that can be locked: those of the state and `locks` for a {@link RoomType}, and otherwise any string. */
export type LockOf<S> = RoomParts<S>['lock'] & string;
/** The prefixes that can be listed. For a {@link RoomType}: `''`, a key, or a key up to one of its slashes. */
export type PrefixOf<S> = RoomParts<S>['prefix'] & string;
/** The topics of a room's messages. */
export type TopicOf<S> = RoomParts<S>['topic'] & string;
/** The options of `send`. */
export interface SendOptions<Role extends string = string> extends CallOptions {
    /** Only for these peers. */
    to?: {
        peers?: string[];
        refs?: string[];
        roles?: Role[];
        users?: string[];
    };
    /** The sender gets the message too. */
    echo?: boolean;
    /** Fast and not stored: it may be lost, and has no order with other writes. */
    ephemeral?: boolean;
}
export interface CallOptions {
    /**
     * How long the write may take, in milliseconds. After conflicts, it can take 2 s more. Default: the room's
     * `deadline`, or else 10,000.
     */
    deadline?: number;
    /** `false`: the local copy shows the write only when the servers have applied it. */
    optimistic?: boolean;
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
/** A message that the servers keep, so that people who join later see it too. */
export interface KeptMessage<D = unknown> {
    /** Identifies the message within its room. Use it for `deleteMessage`, and as a key in lists. */
    id: string;
    data: D;
    /** Who sent it. `name` is the name that the peer had at that time. */
    from: By & {
        name?: string;
    };
    /** When it was sent, on the servers' clock, in ISO 8601 format. */
    at: string;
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
    id?: string;
} | {
    type: 'session';
    state: 'started' | 'ended';
    session: string;
    reason?: string;
});
/**
 * An action of a policy. `write` asks whether the key can be set now: it stands for `change` if the key exists, and
 * otherwise for `create`.
 */
export type Action = ('read' | 'create' | 'change' | 'write' | 'delete' | 'claim' | 'lock' | 'break' | 'tally') | ('send' | 'receive' | 'delete_message') | ('join' | 'observe' | 'peers' | 'open' | 'end' | 'remove_peer' | 'set_role');
/** Joins a room, and resolves when its first copy is there. */
export declare function joinRoom<S extends object = Record<string, any>>(name: string, options: RoomOptions<S>): Promise<Room<S>>;
/** A room, with its default store. */
declare class Room<S extends object = Record<string, any>> extends Store<S> {
    readonly name: string;
    /** Resolves when the first copy of the room is there, and rejects if the servers refuse this client. */
    readonly ready: Promise<this>;
    /** How the connection is. */
    get status(): Status;
    /** Why there is no connection; `undefined` if there is one, during the first attempt, and after `leave`. */
    get error(): ConclaveError | undefined;
    /**
     * True while one of the app's writes has no outcome: it has neither been applied nor failed.
     *
     * When the user follows a link, reloads or closes the page, a connected client sends all waiting writes at once. If
     * the navigation is cancelled or the user comes back, a conflicting write is retried, possibly after later writes. It
     * fails with `conflict` instead if their order matters: they share a key, one uses a prefix, or the later one releases
     * a lock. Messages and atomic operations that went with it are never applied after later writes either.
     */
    get saving(): boolean;
    /** Calls the listener when `saving` changes. Returns a function that ends this. */
    onSaving(listener: (saving: boolean) => void): () => void;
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
    get peers(): readonly PeerOf<S>[];
    /** Everybody else in the room. A disconnected peer of this same person, such as a closed tab, is left out. */
    get others(): readonly PeerOf<S>[];
    /** The number of peers in the room, including this one. It is also available with `watch: { peers: 'count' }`. */
    get peerCount(): number;
    /** This peer; `undefined` for an observer. */
    get self(): PeerOf<S> | undefined;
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
        data?: PeerDataOf<S>;
    }): Promise<void>;
    /**
     * Gives the servers a new token of the same user, for one whose rights have changed. This peer keeps its locks and
     * entries. Returns the role that it has now. Nobody needs a new token to stay. Without a connection, the call
     * rejects after 10 s. If the option `token` is a string, the room still uses the new token when it rejoins.
     */
    auth(token: string): Promise<RoleOf<S>>;
    /**
     * Ends the room's session for everybody, and deletes its data. Earlier writes of this client are applied first.
     * Afterwards the status of every peer is `closed`, with the error `session_ended`. It needs the `end` permission,
     * which hosts have.
     */
    end(): Promise<void>;
    /**
     * Removes a peer from the room. It needs the `remove_peer` permission, which hosts have. If the servers check tokens,
     * the peer's user is banned until the session ends, or for 24 hours in a persistent room, and all of that user's
     * peers are removed.
     *
     * @param peer - The peer's id, such as `room.others[0].peer`.
     * @param options - Pass `{ bar: false }` to disconnect only this peer, without a ban.
     */
    removePeer(peer: string, options?: {
        bar?: boolean;
    }): Promise<void>;
    /**
     * Gives a peer another role, which applies immediately. It needs the `set_role` permission, which hosts have.
     *
     * @param peer - The peer's id, such as `room.others[0].peer`.
     */
    setRole(peer: string, role: RoleOf<S>): Promise<void>;
    /** Sends a message to everybody in the room, or to some. Messages have one order with all writes. */
    send<T extends TopicOf<S>>(topic: T, data: MessageOf<S, T>, options?: SendOptions<RoleOf<S>> & WhileOption<S>): Promise<void>;
    /**
     * Calls the listener for each message with this topic. One that is added right after the join, before the app awaits
     * anything else, first gets the messages since the join, unless the topic keeps them.
     */
    onMessage<T = any>(topic: UntypedTopicOf<S>, listener: (data: T, from: Sender<PeerDataOf<S>>) => void): () => void;
    /** Calls the listener for each message with this topic. The room's type determines the type of `data`. */
    onMessage<T extends TopicOf<S>>(topic: T, listener: (data: MessageOf<S, T>, from: Sender<PeerDataOf<S>>) => void): () => void;
    /**
     * Returns the kept messages of a topic, oldest first, including this client's own and those from before it joined.
     * The list is empty unless the policy or the option `keep` names the topic. It is the same list until it changes.
     */
    messages<T extends TopicOf<S>>(topic: T): readonly KeptMessage<MessageOf<S, T>>[];
    /** The topics for which `messages` has at least one message. */
    keptTopics(): string[];
    /** Reports whether the servers may keep older messages than `messages(topic)` has, because of `watch.messages`. */
    hasOlder(topic: TopicOf<S>): boolean;
    /**
     * Adds older messages to the start of `messages(topic)`, if there are any. After a long outage, the list has only the
     * last messages again.
     *
     * @param limit - How many to fetch, at most 1,000. Default: `watch.messages`.
     */
    loadOlder(topic: TopicOf<S>, limit?: number): Promise<void>;
    /** Calls the listener when the result of `messages(topic)` may have changed. Returns a function that ends this. */
    onMessages(topic: TopicOf<S>, listener: () => void): () => void;
    /**
     * Deletes a kept message for everybody. It succeeds if the message is gone already. It needs the right
     * `delete_message` for the topic, which hosts have, and others may have for their own messages.
     */
    deleteMessage(topic: TopicOf<S>, id: string, options?: CallOptions): Promise<void>;
    /** Shows others a value that changes often, like a cursor. It is not stored, and goes with this peer. */
    setPresence(value: PresenceOf<S>): void;
    /** The presence of the others, by peer. It is the same map until something changes. */
    get presence(): ReadonlyMap<string, PresenceOf<S>>;
    /** Calls the listener when somebody's presence changes. */
    onPresence(listener: () => void): () => void;
    /** Leaves the room, after the writes that are still pending. Nothing of this room runs afterwards. */
    leave(): Promise<void>;
}
/** One store of a room: named values that everybody in the room shares. */
declare class Store<S extends object> {
    /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
    get<K extends KeyOf<S>>(key: K): S[K];
    /**
     * Reports whether the policy allows this client an action, as in `can('create', 'buzzer')` or `can('end')`. It is a
     * hint for the page, and the servers still decide. It follows the role, the token, the policy and the keys of a
     * rule's `while`, but does not judge values or quotas. Whatever the local copy cannot know counts as allowed.
     *
     * @param name - The key, topic or role that the action is about. Without it, any one is enough.
     */
    can(action: Action, name?: string): boolean;
    /** Calls the listener whenever a result of `can` may have changed. Returns a function that ends this. */
    onRights(listener: () => void): () => void;
    /**
     * Fetches the current value of a key from the servers, or returns its default if the key is absent. The result
     * includes every write that was acknowledged before the call. Unlike `get`, it also works for unwatched keys.
     */
    read<K extends KeyOf<S>>(key: K): Promise<S[K]>;
    /**
     * Returns the whole store as an object, with the defaults. It is the same object until something changes. It throws
     * if the option `watch` selects only a part of the store.
     */
    getState(): Readonly<S>;
    /** `JSON.stringify` writes the state, for example when an app keeps this object in Redux. */
    toJSON(): Readonly<S>;
    /**
     * Returns the entries whose keys begin with a prefix, the oldest first. It is the same list until it changes.
     *
     * Keys that are created in the same revision are sorted by name. That applies to one `transact`, and can apply to a
     * burst of more than ten new keys, or more than 200 with `deadline: Infinity`.
     */
    entries<P extends PrefixOf<S>>(prefix: P): Items<S, P>;
    /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
    subscribe<K extends KeyOf<S>>(key: K, listener: (value: S[K]) => void): () => void;
    /**
     * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
     * count as well.
     */
    subscribeAll(listener: () => void): () => void;
    /**
     * Subscribes to the counts by value of the keys that begin with a prefix, such as `{ pizza: 6120, soup: 3880 }`. The
     * servers count, so the keys need not be watched. It needs the `read` permission for the whole prefix, or
     * `tally` for exactly this prefix. A refusal goes to `onError`.
     *
     * @param listener - Gets the first counts and then updates, at most a few per second. It gets `undefined` while the
     * policy hides the counts.
     * @param options - With `{ by: 'item' }`, keys such as `up/USER/ITEM` are counted by item instead.
     * @returns A function that ends the subscription.
     */
    onTally(prefix: PrefixOf<S>, listener: (tally: Tally | undefined) => void, options?: TallyOptions): () => void;
    /**
     * Writes a value, whatever is there. Use `change` if the new value depends on the old one.
     *
     * If several waiting calls set the same key, the client may send only the last value. If that is accepted, they all
     * succeed, and the policy never sees the earlier values.
     */
    set<K extends KeyOf<S>>(key: K, value: S[K], options?: SetOptions & CallOptions & WhileOption<S>): Promise<void>;
    /** Deletes a key. */
    delete<K extends KeyOf<S>>(key: K, options?: CallOptions & WhileOption<S>): Promise<void>;
    /**
     * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
     * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
     * To delete the key, return `DELETE`. If many people change one value at once, use `add` or `append` instead.
     */
    change<K extends KeyOf<S>>(key: K, change: Changer<S[K]>, options?: CallOptions & WhileOption<S>): Promise<void>;
    /**
     * Adds to a number, starting from the key's default or 0. The servers compute it, so any number of people can add at
     * once without a conflict. Resolves to this call's own sum. That is `NaN` if the caller may not read the key, or if
     * it is an integer that JavaScript would round.
     */
    add<K extends KeyOf<S>, P extends Path = []>(key: K, by: AmountFor<FieldAt<S[K], P>>, options?: AddOptions<P> & CallOptions & WhileOption<S>): Promise<number>;
    /** Appends items to a list, starting from the key's default or `[]`. Like `add`, it is computed by the servers. */
    append<K extends KeyOf<S>, P extends Path = []>(key: K, items: ItemsFor<FieldAt<S[K], P>>, options?: AppendOptions<P> & CallOptions & WhileOption<S>): Promise<void>;
    /** Removes all items from a list that equal one of these. Like `add`, it is computed by the servers. */
    remove<K extends KeyOf<S>, P extends Path = []>(key: K, items: ItemsFor<FieldAt<S[K], P>>, options?: PathOption<P> & CallOptions & WhileOption<S>): Promise<void>;
    /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
    update<K extends KeyOf<S>>(key: K, fields: UpdateFor<S[K]>, options?: CallOptions & WhileOption<S>): Promise<void>;
    /**
     * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
     * changed what it has read. The promise has what it returned. `Object.keys(state)` makes the transaction depend on
     * the whole store. The second argument has the atomic operations, lists and deletes prefixes, and writes with `bind`
     * or `ttl`. If the function throws, the call rejects with that error once the servers have confirmed what it read.
     */
    transact<T>(change: (state: S, tx: Readonly<Tx<S> & TxOperations<S>>) => T, options?: CallOptions & WhileOption<S>): Promise<T>;
    /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
    claim(key: ClaimOf<S>): Claim<S>;
    /**
     * Waits for the lock of a key, runs the function, and releases the lock. The function gets a store whose writes to
     * any key are applied only while the lock is held. Nothing else can write the locked key, not even this room. If the
     * lock is lost, `signal` aborts and the call rejects with `stale_fence`.
     *
     * If Chromium freezes a background tab that holds a lock or waits for one, the client disconnects, so that nobody
     * waits for it. A waiter asks again when it wakes.
     *
     * The servers keep the lock while this peer is in the room. Locks are not reentrant: take further ones through the
     * handle, which refuses a key that it already holds.
     */
    fenced<T>(key: LockOf<S>, work: (lock: FencedLock<S>) => T | Promise<T>, options?: LockOptions): Promise<T>;
    /**
     * Like `fenced`, which you should prefer. Here, all writes of the locked key through this room carry the fence, even
     * those of unrelated code, and writes of other keys do not. It also rejects with `stale_fence` if the lock is lost.
     */
    lock<T>(key: LockOf<S>, work: (lock: HeldLock) => T | Promise<T>, options?: LockOptions): Promise<T>;
    /**
     * Takes a lock away from its holders, which needs the `break` permission. Reports whether anybody held it. With the
     * `fence` of a holder from `lockOf`, it ends only that grant, so a late call does not hit the next holder.
     * A `fence` of `undefined` is refused, so check first that there is a holder.
     */
    breakLock(key: LockOf<S>, options?: {
        fence: number;
    }): Promise<boolean>;
    /** Who holds the lock of a key, and how many wait. */
    lockOf(key: LockOf<S>): Lock | undefined;
}
/** How often each value or item occurs among the keys under a prefix. The servers count, and the result is exact at `rev`. */
export interface Tally {
    /**
     * The number of keys with each value. Strings appear as they are; numbers, booleans and `null` as their JSON. A value
     * that no key has is absent.
     */
    counts: Readonly<Record<string, number>>;
    /**
     * The number of keys not in `counts`: objects, arrays, values over 256 bytes, and all but the 64 most frequent. A
     * tally by item lists about 1,000 short items.
     */
    other: number;
    /** The number of keys under the prefix. */
    total: number;
    /** Only by item: the number of different people who have written these keys, for percentages. */
    users?: number;
    /** The revision at which the servers counted. */
    rev: number;
}
/** How a tally counts. */
export interface TallyOptions {
    /** `item`: count by what follows the prefix and one segment, so that under `up/`, `up/ada/q7` counts for `q7`. */
    by?: 'item';
}
/** The option with which a write says what the user saw. */
export interface WhileOption<S = Record<string, any>> {
    /**
     * The write is applied only while these keys of the same store have these values, such as `{ round: 3 }`. Otherwise
     * it rejects with `conflict`, whose `details` have the `key` and the reason `while`. An absent key matches its
     * default, `null` and `undefined`. The keys must be watched and readable. The compiler does not check the values of
     * key families, because it forgets to which family a computed key belongs.
     */
    while?: {
        readonly [K in KeyOf<S>]?: Record<never, never> extends Record<K, true> ? unknown : S[K] | null | undefined;
    };
}
/** What the function of `change` gets: a draft that it may change, or a value like a number that it replaces. */
export type Changer<V> = (value: V) => V | typeof DELETE | void;
/** Return this from the function of `change` to delete the key. Returning `undefined` changes nothing. */
export declare const DELETE: unique symbol;
/** What the function of `transact` can do besides changing its draft. */
export interface Tx<S> {
    /** Writes a value that is bound to a peer, or has a time to live. */
    set<K extends KeyOf<S>>(key: K, value: S[K], options: Pick<SetOptions, 'bind' | 'ttl'>): void;
    /**
     * Returns the entries whose keys begin with a prefix, oldest first, including the function's own writes so far. The
     * servers apply the transaction only if no key under the prefix was created, changed or deleted in the meantime.
     * Otherwise the function runs again, so under a steady stream of writes the call ends with `conflict`.
     *
     * It needs the `read` permission for the whole prefix. The values are read-only; change them through the draft.
     */
    entries<P extends PrefixOf<S>>(prefix: P): Items<S, P>;
    /**
     * Deletes all keys that begin with a prefix, however many there are, including those that this client has not
     * received yet. Keys that the function writes afterwards are kept.
     */
    deletePrefix(prefix: PrefixOf<S>): void;
}
/** The keys that can be claimed: those of the state for a {@link RoomType}, and any string for a plain state type. */
export type ClaimOf<S> = RoomParts<S>['claim'] & string;
/** What the function of `fenced` gets. */
export interface FencedLock<S extends object> extends HeldLock {
    /** The store as the lock's holder. It has no claims. After a loss, all its writes reject with `stale_fence`. */
    readonly store: Store<S>;
    /** Returns another store of the room, whose writes also carry the fence. */
    storeNamed<T extends object = Record<string, any>>(name: string): Store<T>;
}
/** The data of the messages with a topic. */
export type MessageOf<S, T> = RoomParts<S, T>['message'];
/** Any string if the room's type does not describe its messages, and otherwise `never`. */
export type UntypedTopicOf<S> = RoomParts<S>['untypedTopic'] & string;
/** The value that peers share with `setPresence`. */
export type PresenceOf<S> = RoomParts<S>['presence'];
/** Returns a room at once, while it connects. Until `ready` it is empty. */
export declare const openRoom: <S extends object = Record<string, any>>(name: string, options: RoomOptions<S>) => Room<S>;
/** Attaches a description to a state type. The field exists only for the compiler. */
export interface Described<D> {
    readonly [description]?: D;
}
/** The names of the key families of the form `name/${string}`, which can hold a queue of people. */
export type QueueOf<S> = RoomParts<S>['queue'] & string;
/** The parts of a {@link RoomType}. Only `state` is required. A part that you leave out is not checked. */
export interface RoomDescription {
    /** The keys and their values. An index signature such as ``[key: `vote/${string}`]: string`` is a key family. */
    state: object;
    /** The value that each peer shares with `setPresence`, such as a cursor position. */
    presence?: unknown;
    /** The data of messages, by topic. */
    messages?: object;
    /** The `data` of each peer. */
    peerData?: unknown;
    /** The names of the roles, as a union of strings. */
    roles?: string;
    /** The names of locks that are not keys of the state, as a union of strings. */
    locks?: string;
}
/**
 * One type for a whole room. Pass it wherever a state type is accepted. The compiler then also checks claims, locks,
 * prefixes, messages, presence, peer data and roles. The servers do not check these types at run time.
 *
 * @example
 * ```ts
 * type Poker = RoomType<{
 *   state: { open: boolean; [vote: `vote/${string}`]: number; [seat: `seat/${number}`]: string }
 *   presence: { x: number; y: number }
 *   messages: { chat: { text: string } }
 *   peerData: { color: string }
 *   roles: 'host' | 'guest'
 * }>
 *
 * const room = await joinRoom<Poker>('table-1', { servers, defaults: { open: true } })
 * ```
 */
export type RoomType<D extends RoomDescription & Record<Exclude<keyof D, keyof RoomDescription>, never>> = D['state'] & Described<D>;
/** Returns the user that a token names, or `undefined`. Only the servers check whether the token is genuine. */
export declare function tokenUser(token?: string): string | undefined;
export { type Claim, parse as parseJSON, type Room, type Store };
