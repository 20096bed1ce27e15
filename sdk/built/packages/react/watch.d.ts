import type { ConclaveError, Room } from '../client/index.js';
/** Returns something of the room, and renders again when it changes. */
export declare function useWatched<S extends object, T>(room: Room<S>, subscribe: (changed: () => void) => () => void, get: () => T, by?: unknown): T;
/** Everybody in the room. */
export declare const usePeers: <S extends object>(room: Room<S>) => readonly import("../client/index.js").Peer<unknown>[];
/** Why a room has no connection. With `warn`, the page cannot show it, so it goes to the console if it lasts. */
export declare function useReason(room: Pick<Room, 'onStatus' | 'error'> | undefined, warn: boolean): ConclaveError | undefined;
