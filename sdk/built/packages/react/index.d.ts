
import type { PeerOf } from '../client/index.js';
import type { Changer } from '../client/index.js';
import type { RoomOptions } from '../client/index.js';
import type { ReactNode } from 'react';
import type { ConclaveError } from '../client/index.js';
/**
 * Makes the hooks for one kind of room. Call it once, and export what it returns.
 *
 * @typeParam S - The type of the state, or a `RoomType`, which also describes messages, presence, peer data and roles.
 */
export declare function createRoomHooks<S extends object = Record<string, any>>(): {
    useCountdown: (endsAt: number | null | undefined, step?: number) => number;
    useClaim: (key: import("../client/index.js").ClaimOf<S>) => Pick<import("../client/index.js").Claim<S>, "mine" | "holder" | "take" | "release">;
    useLock: (key: import("../client/index.js").LockOf<S>) => LockState<S>;
    useEditLock: (key: import("../client/index.js").KeyOf<S>) => {
        mine: boolean;
        editor: import("../client/index.js").PeerOf<S> | undefined;
        rejected: string | undefined;
        dismiss: () => void;
        field: {
            value: string;
            readOnly: boolean;
            onFocus: () => void;
            onChange: (e: import("react").ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => void;
            onBlur: () => void;
        };
    };
    useSelf: () => [import("../client/index.js").PeerOf<S> | undefined, (self: {
        name?: string;
        ref?: string;
        data?: import("../client/index.js").PeerDataOf<S> | undefined;
    }) => Promise<void>];
    useOthers: () => readonly import("../client/index.js").PeerOf<S>[];
    usePresence: <T extends import("../client/index.js").PresenceOf<S> = import("../client/index.js").PresenceOf<S>>() => [ReadonlyMap<string, T>, (value: T) => void];
    useMessage: {
        <T = any>(topic: import("../client/index.js").UntypedTopicOf<S>, listener: (data: T, from: import("../client/index.js").Sender<import("../client/index.js").PeerDataOf<S>>) => void): void;
        <T extends import("../client/index.js").TopicOf<S>>(topic: T, listener: (data: import("../client/index.js").MessageOf<S, T>, from: import("../client/index.js").Sender<import("../client/index.js").PeerDataOf<S>>) => void): void;
    };
    useStatus: () => import("../client/index.js").Status;
    useConnectionError: () => import("../client/index.js").ConclaveError | undefined;
    useValue: <K extends import("../client/index.js").KeyOf<S>>(key: K) => [S[K], SetValue<S[K]>];
    useSelect: <T>(select: (state: Readonly<S>) => T) => T;
    useEntries: <P extends import("../client/index.js").PrefixOf<S>>(prefix: P) => import("../client/index.js").Items<S, P>;
    useQueue: <D = true>(name: import("../client/index.js").QueueOf<S>) => {
        list: {
            peer: string;
            data: D;
            person: import("../client/index.js").PeerOf<S> | undefined;
        }[];
        place: number;
        join: (data?: D | undefined) => Promise<void>;
        leave: (peer?: string | undefined) => Promise<void>;
    };
    RoomProvider: (props: RoomProviderProps<S>) => import("react").JSX.Element;
    useRoom: () => import("../client/index.js").Room<S>;
};
/** What `useLock` returns. */
export interface LockState<S = object> {
    /** This client holds the lock. */
    mine: boolean;
    /** This client waits for the lock. */
    waiting: boolean;
    /** Who holds it, if that is a peer. */
    holder: PeerOf<S> | undefined;
    /** Waits for the lock. Resolves to whether it was granted. */
    take(options?: {
        wait?: number;
    }): Promise<boolean>;
    /** Releases the lock, or ends the wait. */
    release(): void;
}
/**
 * Writes a value, or changes it by a function that gets a draft. Passing `undefined` deletes the key. A function that
 * returns `undefined` keeps its draft; to delete the key, it returns `DELETE`.
 */
export type SetValue<V> = (value: V | undefined | Changer<V>) => Promise<void>;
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
     * If `token` is a function, it is called again whenever this value changes. Pass something that changes with the
     * user or the role. A new function alone has no effect, because an inline function is new in each render.
     */
    tokenKey?: string | number | boolean | null;
    ref?: never;
    children?: ReactNode;
};
export { DELETE, type RoomType } from '../client/index.js';
export {  };
