import { ConclaveError } from '../client/index.js';
import type { Room } from 'livekit-client';
import { type TokenProps } from './source.js';
/** LiveKit has moved the participant to another room, so the app's token is for the wrong one. */
export interface Move {
    room: string;
    /** A token for the new room, once there is one. */
    token?: string;
    /** Why there is none. */
    error?: ConclaveError;
    /** Gets a fresh token for the new room. */
    next(): Promise<string>;
}
/** Returns the move that is in effect. It ends with the next call, or when the app's token is for another room. */
export declare function useMove(call: Room | undefined, props: TokenProps, own: string | undefined): Move | undefined;
