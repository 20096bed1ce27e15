export { DELETE } from '../client/index.js';
export type { LockState } from './lock-hooks.js';
export type { RoomProviderProps } from './provider.js';
export type { SetValue } from './state-hooks.js';
/** Makes the hooks for one kind of room. Call it once, and export what it returns. */
export declare function createRoomHooks<S extends object = Record<string, any>>(): {
    useClaim: (key: (string & {}) | (keyof S & string)) => Pick<import("../client/index.js").Claim, "mine" | "holder" | "take" | "release">;
    useLock: (key: (string & {}) | (keyof S & string)) => import("./lock-hooks.js").LockState;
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
    useValue: <K extends keyof S & string>(key: K) => [S[K], import("./state-hooks.js").SetValue<S[K]>];
    useSelect: <T>(select: (state: Readonly<S>) => T) => T;
    useEntries: <P extends string>(prefix: P) => readonly import("../client/index.js").Item<S[{ [K in keyof S & string]: K extends `${P}${string}` ? K : P extends K ? K : never; }[keyof S & string]], { [K in keyof S & string]: K extends `${P}${string}` ? K : P extends K ? K : never; }[keyof S & string]>[];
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
    RoomProvider: (props: import("./provider.js").RoomProviderProps<S>) => import("react").JSX.Element;
    useRoom: () => import("../client/index.js").Room<S>;
};
