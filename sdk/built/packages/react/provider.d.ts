import { ConclaveError, type Room, type RoomOptions } from '../client/index.js';
import { type ReactNode } from 'react';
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
export declare function createProvider<S extends object>(): {
    RoomProvider: (props: RoomProviderProps<S>) => import("react").JSX.Element;
    useRoom: () => Room<S>;
};
