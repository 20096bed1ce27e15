
import type { RoomOptions } from '../client/index.js';
import type { ReactNode } from 'react';
import type { ConclaveError } from '../client/index.js';
import type { JSX } from 'react';
import type { Room } from '../client/index.js';
import type { KeyOf } from '../client/index.js';
import type { WhileOption } from '../client/index.js';
import type { Changer } from '../client/index.js';
import type { PrefixOf } from '../client/index.js';
import type { Items } from '../client/index.js';
import type { TallyOptions } from '../client/index.js';
import type { Tally } from '../client/index.js';
import type { QueueOf } from '../client/index.js';
import type { PeerOf } from '../client/index.js';
import type { ClaimOf } from '../client/index.js';
import type { Claim } from '../client/index.js';
import type { LockOf } from '../client/index.js';
import type { Store } from '../client/index.js';
import type { ChangeEvent } from 'react';
import type { Action } from '../client/index.js';
import type { PresenceOf } from '../client/index.js';
import type { UntypedTopicOf } from '../client/index.js';
import type { Sender } from '../client/index.js';
import type { PeerDataOf } from '../client/index.js';
import type { TopicOf } from '../client/index.js';
import type { MessageOf } from '../client/index.js';
import type { KeptMessage } from '../client/index.js';
import type { Status } from '../client/index.js';
/**
 * Makes the hooks for one kind of room. Call it once, and export what it returns.
 *
 * @typeParam S - The type of the state, or a `RoomType`, which also describes messages, presence, peer data and roles.
 */
export declare function createRoomHooks<S extends object = Record<string, any>>(): RoomHooks<S>;
/** The provider and the hooks that {@link createRoomHooks} returns. The hooks work only inside of that provider. */
export interface RoomHooks<S extends object> {
    /**
     * Joins a room for its children, and leaves it one second after it unmounts. It renders `fallback` until the state
     * has loaded. If the servers refuse the client, it throws the error to the nearest error boundary.
     *
     * Waiting writes keep a former room open. They fail if the app supplies another user's token, or `token={undefined}`
     * without a change of `room`. If a provider joins the same room anew, as after a change of `watch`, its writes wait for
     * those of the old room, up to their deadline.
     */
    RoomProvider: (props: RoomProviderProps<S>) => JSX.Element;
    /** Returns the room itself, for everything that has no hook, such as `add`, `append`, `transact` and `send`. */
    useRoom: () => Room<S>;
    /**
     * Returns a shared value and its setter, like `useState`. An absent key reads as its default. With
     * `{ while: { round } }`, the setter writes only while `round` has the value that this render shows.
     */
    useValue: {
        <K extends KeyOf<S>>(key: K, options: SetterOptions<S> & {
            store?: undefined;
        }): [S[K], SetValue<S[K]>];
        <K extends KeyOf<S>>(key: K, options: SetterOptions<S> & StoreOption): [S[K] | undefined, SetValue<S[K]>];
        <K extends KeyOf<S>>(key: K): [S[K], SetValue<S[K]>];
    };
    /**
     * Returns a value that is derived from the state. The component renders only when that value changes. It needs the
     * whole state, so it throws if `watch.keys` selects a part of it.
     */
    useSelect: <T>(select: (state: Readonly<S>) => T, options?: StoreOption) => T;
    /** Returns the entries whose keys begin with a prefix, in the order of their creation. */
    useEntries: <P extends PrefixOf<S>>(prefix: P, options?: StoreOption) => Items<S, P>;
    /**
     * Returns the counts by value of the keys that begin with a prefix, such as `{ pizza: 6120, soup: 3880 }`. The
     * servers count, so the keys need not be watched. The result is `undefined` until the first counts arrive, and while
     * the policy hides them. A refusal goes to the room's `onError`, or to the console. With `{ by: 'item' }`, keys
     * such as `up/USER/ITEM` are counted by item instead.
     */
    useTally: (prefix: PrefixOf<S>, options?: TallyOptions & StoreOption) => Tally | undefined;
    /** Returns a queue of people, such as raised hands, which is stored under the keys `name/PEER`. */
    useQueue: <D = true>(name: QueueOf<S>, options?: StoreOption) => Queue<S, D>;
    /**
     * Returns something that only one person has at a time, such as a seat. The claim survives unmounting and a reload.
     * It ends with `release`, or when the person leaves the room.
     */
    useClaim: (key: ClaimOf<S>, options?: StoreOption) => Pick<Claim<S>, 'mine' | 'holder' | 'take' | 'release'>;
    /** Returns the lock of a key. It is released when the component unmounts. */
    useLock: (key: LockOf<S>, options?: UseLockOptions) => LockState<S> & LockAccess<S>;
    /**
     * Returns a text field that one person edits at a time. The field acquires the key's lock when it gets the focus. It
     * releases the lock when it loses the focus or after a minute without input, but only once the text is saved.
     */
    useEditLock: (key: KeyOf<S>, options?: StoreOption) => EditLock<S>;
    /**
     * Returns whether the policy allows this person an action, as in `useCan('create', 'buzzer')`, and renders again when
     * that changes. Use it to disable buttons. It is a hint, and the servers still decide.
     */
    useCan: (action: Action, name?: string, options?: StoreOption) => boolean;
    /** Returns this peer, and a function that changes what others see of it. An observer has no peer. */
    useSelf: () => [PeerOf<S> | undefined, Room<S>['setSelf']];
    /** Returns everybody else in the room, in the order in which they joined. */
    useOthers: () => readonly PeerOf<S>[];
    /** Returns the number of peers, including this one. It also works with `watch={{ peers: 'count' }}`. */
    usePeerCount: () => number;
    /** Returns the presence of the others by peer id, and a function that sets this peer's presence. */
    usePresence: <T extends PresenceOf<S> = PresenceOf<S>>() => [ReadonlyMap<string, T>, (value: T) => void];
    /**
     * Calls a function for each message with a topic that arrives while the component is mounted. A component of the
     * provider's first render also gets the messages since the join.
     */
    useMessage: {
        <T = any>(topic: UntypedTopicOf<S>, listener: (data: T, from: Sender<PeerDataOf<S>>) => void): void;
        <T extends TopicOf<S>>(topic: T, listener: (data: MessageOf<S, T>, from: Sender<PeerDataOf<S>>) => void): void;
    };
    /**
     * Returns the kept messages of a topic, such as a chat, including those from before this client joined. The policy or
     * the provider's `keep` must name the topic.
     */
    useMessages: <T extends TopicOf<S>>(topic: T) => Messages<MessageOf<S, T>>;
    /**
     * Returns the milliseconds until a deadline on the servers' clock, so the countdown ends for everybody at once,
     * whatever their devices' clocks show. The result is 0 after the deadline, without one, and during server rendering.
     *
     * @param endsAt - The deadline in milliseconds since 1970, such as a shared value set to `room.time + 30_000`.
     * @param step - The result is rounded up to a multiple of this many milliseconds, and the component renders once per
     * step. Default: 1,000.
     */
    useCountdown: (endsAt: number | null | undefined, step?: number) => number;
    /** Returns the state of the connection. During server rendering it is always `connecting`. */
    useStatus: () => Status;
    /**
     * Returns true while one of the app's writes has no outcome: it has neither been applied nor failed. Text in a field
     * of `useEditLock` counts until it is saved or rejected.
     */
    useSaving: () => boolean;
    /** Returns the reason why there is no connection, or `undefined`. */
    useConnectionError: () => ConclaveError | undefined;
}
/**
 * The props of `RoomProvider`.
 *
 * ### Without `tokenUser`
 *
 * The provider then infers the user from `tokenKey`, which should be the user id, or begin with that id and a space.
 * That lets a provider that is mounted again offline show its earlier room. It also lets an `optional` provider save
 * its writes if it unmounts before its first token. **If people share a device, also pass the id as React's `key`.**
 *
 * - After a change of `tokenKey`, children keep the previous room until the token arrives. While that room is
 *   connected, their writes are saved as its user. Otherwise they wait, and fail if the token is another user's.
 * - Once a token has matched `tokenKey`, that user's waiting writes fail rather than go out as the next user's. To
 *   recognize users after a reload, a provider with `deadline` or `optional` keeps hashes of the last 100 ids in
 *   `localStorage`, under `conclave-users`.
 * - An unrecognized `tokenKey` may be a placeholder such as "loading", so its writes count as those of the room's user,
 *   with a warning in the console. Do not use a real id as a placeholder.
 */
export type RoomProviderProps<S extends object> = RoomOptions<S> & {
    /** The name of the room. */
    room: string;
    /**
     * Shown until the first copy of the room is there, and on the server. A function gets the reason if no server
     * answers. The room goes on trying.
     */
    fallback?: ReactNode | ((error?: ConclaveError) => ReactNode);
    /** Render the children at once, also on the server. Until the room is there, they see defaults and writes wait. */
    optional?: boolean;
    /** Your own id of this person or device: the option `ref` of `joinRoom`. React keeps that name for itself. */
    peerRef?: string;
    /**
     * The id of the user who is logged in, as your tokens have it: their `user_id` claim, or else `sub`. Writes are saved
     * as that user, or not at all. Ids are compared as strings.
     *
     * Another user's token counts as a failed call of the token function. When this prop changes, the provider rejoins,
     * and the writes that wait for a connection fail. While it is present but `null` or `undefined`, the provider does
     * not connect or call the token function, and every write fails.
     */
    tokenUser?: string | number | null | undefined;
    /**
     * If `token` is a function, it is called again whenever this value changes, for example with the user's role. A new
     * function alone has no effect, because an inline function is new in each render.
     *
     * Without `tokenUser`, the provider also infers from this value who has made a write: see `RoomProviderProps`.
     */
    tokenKey?: string | number | boolean | null;
    ref?: never;
    children?: ReactNode;
};
/** The options of `useValue` that apply to each call of its setter. */
export interface SetterOptions<S> extends WhileOption<S> {
    /** With `false`, the page shows a new value only when the servers have applied it. */
    optimistic?: boolean;
    /** Like the provider's `deadline`, which it replaces for this setter. It may be `Infinity`. */
    deadline?: number;
}
/**
 * Writes a value, or changes it by a function that gets a draft. Passing `undefined` deletes the key. A function that
 * returns `undefined` keeps its draft; to delete the key, it returns `DELETE`.
 */
export type SetValue<V> = (value: V | undefined | Changer<V>) => Promise<void>;
/** The option of the hooks that take a key or a prefix. */
export interface StoreOption {
    /** Another store than `default`. The room's type describes its keys too, but `defaults` do not apply to it. */
    store?: string;
}
/** What `useQueue` returns. */
export interface Queue<S = object, D = true> {
    /** The people in the queue, first in line first. Everybody sees the same order. */
    list: {
        peer: string;
        data: D;
        person: PeerOf<S> | undefined;
    }[];
    /** This client's position, starting at 1, or 0 if it is not in the queue. */
    place: number;
    /** Joins the queue, unless this client is in it already. Like `leave`, it waits until the room has loaded. */
    join: (data?: D) => Promise<void>;
    /** Leaves the queue, or removes another peer from it. */
    leave: (peer?: string) => Promise<void>;
}
/** The options of `useLock`. */
export interface UseLockOptions extends StoreOption {
    /** Take the lock as `room.fenced` does: only `held()` can write the locked key. */
    fenced?: boolean;
}
/** What `useLock` returns. */
export interface LockState<S = object> {
    /** This client holds the lock. */
    mine: boolean;
    /** This client waits for the lock. */
    waiting: boolean;
    /** Who holds it, if that is a peer. */
    holder: PeerOf<S> | undefined;
    /** Like `held()`, but `undefined` without the lock. A variable with this value is out of date after `await take()`. */
    handle?: Store<S & object>;
    /** Waits for the lock. Resolves to whether it was granted. */
    take(options?: {
        wait?: number;
    }): Promise<boolean>;
    /** Releases the lock, or ends the wait. */
    release(): void;
}
/** What `useLock` returns for writing under the lock. */
export interface LockAccess<S = object> {
    /**
     * With `fenced`: returns a store whose writes to any key are applied only under the lock. It works at once after
     * `await take()`, and throws `stale_fence` if the lock is not held.
     */
    held(): Store<S & object>;
}
/** What `useEditLock` returns. */
export interface EditLock<S = object> {
    /** This client is editing the field. */
    mine: boolean;
    /** Who else is editing the field. */
    editor: PeerOf<S> | undefined;
    /** Text that could not be saved, because somebody else was editing or the servers refused it. */
    rejected: string | undefined;
    /** Discards the rejected text. */
    dismiss: () => void;
    /** The props to spread into an `input` or `textarea`. */
    field: {
        value: string;
        readOnly: boolean;
        onFocus: () => void;
        onChange: (e: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => void;
        onBlur: () => void;
    };
}
/** What `useMessages` returns. */
export interface Messages<D = unknown> {
    /** The kept messages, oldest first. Everybody sees the same order. */
    messages: readonly KeptMessage<D>[];
    /** Sends a message to everybody. It appears in `messages` once the servers have accepted it. */
    send: (data: D) => Promise<void>;
    /** Deletes a message for everybody. It needs the `delete_message` permission, which hosts have. */
    remove: (id: string) => Promise<void>;
    /** The servers may keep older messages, which the provider's `watch.messages` has left out. */
    hasOlder: boolean;
    /** Adds the previous page to the start of `messages`. */
    loadOlder: () => Promise<void>;
}
export { DELETE, type RoomType } from '../client/index.js';
export {  };
