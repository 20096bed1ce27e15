/**
 * Shared state for apps that use LiveKit: everybody in the call has a live copy. Begin with {@link createLiveKitHooks}.
 *
 * @packageDocumentation
 */
import type { Peer } from '../client/index.js';
import { type RoomProviderProps } from '../react/index.js';
import type { Participant } from 'livekit-client';
import type { TokenProps } from './source.js';
export { DELETE } from '../client/index.js';
export type ConclaveRoomProps<S extends object> = TokenProps & Omit<RoomProviderProps<S>, 'room' | 'token' | 'name' | 'peerRef' | 'observe'>;
/** Makes the hooks for one kind of room. Call it once, and export what it returns. */
export declare function createLiveKitHooks<S extends object = Record<string, any>>(): {
    useClaim: (key: (string & {}) | (keyof S & string)) => Pick<import("../client/index.js").Claim, "mine" | "holder" | "take" | "release">;
    useLock: (key: (string & {}) | (keyof S & string)) => import("../react/index.js").LockState;
    useEditLock: (key: keyof S & string) => {
        mine: boolean;
        editor: import("../client/index.js").Peer<unknown> | undefined;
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
    useSelf: () => [import("../client/index.js").Peer | undefined, (self: {
        name?: string;
        ref?: string;
        data?: unknown;
    }) => Promise<void>];
    useOthers: () => readonly import("../client/index.js").Peer[];
    usePresence: <T = unknown>() => [ReadonlyMap<string, T>, (value: T) => void];
    useMessage: <T = any>(topic: string, listener: (data: T, from: import("../client/index.js").Sender) => void) => void;
    useStatus: () => import("../client/index.js").Status;
    useConnectionError: () => import("../client/index.js").ConclaveError | undefined;
    useValue: <K extends keyof S & string>(key: K) => [S[K], import("../react/index.js").SetValue<S[K]>];
    useSelect: <T>(select: (state: Readonly<S>) => T) => T;
    useEntries: <P extends string>(prefix: P) => readonly import("../client/index.js").Item<S[{ [K in keyof S & string]: K extends `${P}${string}` ? K : P extends K ? K : never; }[keyof S & string]], { [K_1 in keyof S & string]: K_1 extends `${P}${string}` ? K_1 : P extends K_1 ? K_1 : never; }[keyof S & string]>[];
    useQueue: <D = true>(name: string) => {
        list: {
            peer: string;
            data: D;
            person: import("../client/index.js").Peer<unknown> | undefined;
        }[];
        place: number;
        join: (data?: D | undefined) => Promise<void>;
        leave: (peer?: string | undefined) => Promise<void>;
    };
    useRoom: () => import("../client/index.js").Room<S>;
    ConclaveRoom: (props: ConclaveRoomProps<S>) => import("react").JSX.Element;
    useLiveKit: () => {
        /** The participant of a peer or of its id; `undefined` if this person is not in the call. */
        participantOf: (peer: Peer | string | undefined) => Participant | undefined;
        /** The peer of a participant; `undefined` if this person is not in the room. */
        peerOf: (participant: Pick<Participant, "identity"> | undefined) => Peer | undefined;
    };
};
