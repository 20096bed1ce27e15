import { type Room, type WebSocketClass } from '../client/index.js';
/** Where the shared state of all calls is. */
export interface Options {
    /** Addresses of the nodes, like `https://n1.example`. */
    servers: string | string[];
    /** A token, or a function that gets one for a room. */
    token?: string | ((room: string) => string | Promise<string>);
    /** The name of the room, if it is not the one that the call has at the vendor. */
    room?: string | ((call: string) => string);
    /**
     * The profile of the room, if this client is the first one in it: its limits, and how long it lasts. Default: that of
     * the vendor, which is in every server.
     */
    profile?: string;
    /** Replaces the global WebSocket, for example with the class of the package `ws`. */
    WebSocket?: WebSocketClass;
}
/** Says where the shared state is. Call it once, before everything else of this package. */
export declare function configure(o: Options): void;
/** Returns the room of a call, for what the vendor has no function for: `change`, `transact`, `lock` and others. */
export declare function roomOf<S extends object = Record<string, any>>(call: object): Room<S>;
