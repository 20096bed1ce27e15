import type { Peer, Room, Sender, Status } from '../client/index.js';
/** The hooks for the people in a room, their messages, and this client's connection. */
export declare function createPeerHooks<S extends object>(useRoom: () => Room<S>): {
    useSelf: () => [Peer | undefined, Room<S>["setSelf"]];
    useOthers: () => readonly Peer[];
    usePresence: <T = unknown>() => [ReadonlyMap<string, T>, (value: T) => void];
    useMessage: <T = any>(topic: string, listener: (data: T, from: Sender) => void) => void;
    useStatus: () => Status;
    useConnectionError: () => import("../client/index.js").ConclaveError | undefined;
};
