/**
 * Shared state for apps that use LiveKit: everybody in the call has a live copy. Begin with {@link createLiveKitHooks}.
 *
 * @packageDocumentation
 */
import { type Peer, type PeerOf } from '../client/index.js';
import { type RoomHooks, type RoomProviderProps } from '../react/index.js';
import type { Participant } from 'livekit-client';
import { type JSX } from 'react';
import type { TokenProps } from './source.js';
export { DELETE, type RoomType } from '../client/index.js';
export type ConclaveRoomProps<S extends object> = TokenProps & Omit<RoomProviderProps<S>, 'room' | 'token' | 'tokenUser' | 'name' | 'peerRef' | 'observe'>;
/** The hooks of `createRoomHooks`, with a provider that follows a LiveKit call. */
export interface LiveKitHooks<S extends object> extends Omit<RoomHooks<S>, 'RoomProvider'> {
    /** Joins the room that the token names, for its children. It belongs inside of `LiveKitRoom`. */
    ConclaveRoom: (props: ConclaveRoomProps<S>) => JSX.Element;
    /** Maps the room's peers to the call's participants, and back. */
    useLiveKit: () => {
        /** Returns the participant of a peer or of its id, or `undefined` if this person is not in the call. */
        participantOf: (peer: Peer | string | undefined) => Participant | undefined;
        /** Returns the peer of a participant, or `undefined` if this person is not in the room. */
        peerOf: (participant: Pick<Participant, 'identity'> | undefined) => PeerOf<S> | undefined;
    };
}
/** Makes the hooks for one kind of room. Call it once, and export what it returns. */
export declare function createLiveKitHooks<S extends object = Record<string, any>>(): LiveKitHooks<S>;
