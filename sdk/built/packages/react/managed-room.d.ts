import { type Room } from '../client/index.js';
import { type RoomRequest } from './request.js';
/**
 * A room that follows the props of a provider. It opens no socket before the first `update`, so a render may create
 * it. When it can no longer serve those props, it leaves, and the provider opens another one.
 */
export declare class ManagedRoom {
    request: RoomRequest;
    readonly room: Room;
    /** The first snapshot has arrived. */
    ready: boolean;
    /** Why the servers have refused the join. */
    refusal?: unknown;
    /** `leave` was called. Children must not get this room any more. */
    left: boolean;
    /** The room was taken over from another provider, and the token function has not yet confirmed the user. */
    unverified: boolean;
    /** While the token is loading: an observer without a token, which finds out whether the servers need one. */
    probe?: Room;
    /** Called when one of the fields above changes. */
    onChange: () => void;
    private started;
    private probed;
    private joinsWithoutToken;
    /** The newest token of the app, and the newest that the servers were given. */
    private token?;
    private presented?;
    /** The `name` and `data` props that the servers were given. */
    private self;
    private syncing;
    private tokenChecks;
    private checkingToken;
    /** Resumes the latest call of the room's token function, which waits for `update`. Earlier calls have timed out. */
    private resume?;
    constructor(request: RoomRequest);
    /** Reports whether this is the room that a request asks for, joined as the user that it asks for. */
    serves(request: RoomRequest): boolean;
    /** The room has no token yet, and connects when it gets one. */
    get waitsForToken(): boolean;
    /** Applies the props of a committed render, which `serves` has accepted. */
    update(request: RoomRequest): void;
    /** Applies the props of a provider that takes this room over. Its token function may be for another user. */
    takeOver(request: RoomRequest): void;
    leave(): void;
    private refuse;
    /** A peer can switch to another token of its user. An observer has to connect again to change its rights. */
    private accepts;
    /** The servers may ask for a token after hours, when the first one has expired. */
    private nextToken;
    private unblock;
    /** `token={undefined}` also comes from apps whose servers check no tokens. They must not wait for one. */
    private probeServers;
    /** Calls the token function again, and follows its result as if it were a new `token` prop. */
    private checkToken;
    /** Sends what has changed in the props. The token goes first, because it may determine the name. */
    private sync;
    /** Sends a request until it has a final response. During an outage, each attempt times out. */
    private send;
}
