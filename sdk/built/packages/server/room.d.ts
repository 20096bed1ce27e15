import type { By, MessageOf, PeerOf, RoleOf, SendOptions, TopicOf } from '../client/index.js';
import { type Checked } from './options.js';
import { ServerStore } from './store.js';
/** The settings of a new session. Durations are in milliseconds. */
export interface OpenOptions<S> {
    /** The first content of the default store. It is ignored if the room already has a session. */
    state?: Partial<S>;
    /**
     * Makes the room persistent: it keeps its data when everybody has left. This also applies to a live session. Default:
     * the handle's `lasting`. A handle that has it refuses `false`, `linger` and `idleTimeout`.
     */
    lasting?: boolean;
    /** With `lasting`: the inactivity that ends the session; 0 means never. Default: the profile's, or never. */
    silence?: number;
    /** How long the data stays after the last peer has left. Default: 5 minutes. */
    linger?: number;
    /** How long a peer without a connection stays in the room. Default: 15 seconds. */
    grace?: number;
    /** Until the first peer joins, the session ends after this long without a write. Default: 5 minutes. */
    idleTimeout?: number;
    /** The name of the limits profile. */
    profile?: string;
    /** How many messages each topic keeps for late joiners, unless the policy says so. */
    keep?: Record<string, number | {
        messages: number;
        bytes?: number;
    }>;
}
/** A room's live session. */
export interface RoomInfo {
    room: string;
    session: string;
    started_at: string;
    rev: number;
    profile: string;
    lasting?: boolean;
    limits: Record<string, number>;
    counts: {
        peers: number;
        stores: number;
        keys: number;
        bytes: number;
        locks: number;
    };
}
/** A room, with its default store. It holds no connection, so it is cheap to create one for each request. */
export declare class ServerRoom<S extends object = Record<string, any>> extends ServerStore<S> {
    #private;
    readonly name: string;
    /** Returns another store of the room. */
    store<T extends object = Record<string, any>>(name: string): ServerStore<T>;
    /** Starts a session unless the room has one, and returns its id. Writes to a room without one fail (`no_session`). */
    open(options?: OpenOptions<S>): Promise<{
        session: string;
    }>;
    /** Describes the live session, or returns `undefined` if there is none. */
    info(): Promise<RoomInfo | undefined>;
    /**
     * Ends the session, which disconnects its peers and deletes its data. Reports whether there was one. With `session`,
     * it ends only that session and never a later one.
     */
    end<O = unknown>(options?: Checked<{
        session?: string;
    }, O>): Promise<boolean>;
    /**
     * Sends a message to everybody in the room, or with `to` to some of them. An `ephemeral` one bypasses the log, opens
     * no room, and is never repeated after an unknown outcome. Those of one topic are sent one at a time, in order.
     */
    send<T extends TopicOf<S>>(topic: T, data: MessageOf<S, T>, options?: Pick<SendOptions, 'to' | 'ephemeral'>): Promise<void>;
    /** Lists the messages that a topic keeps, oldest first. */
    messages<T extends TopicOf<S>>(topic: T): Promise<{
        id: string;
        data: MessageOf<S, T>;
        from: By & {
            name?: string;
        };
        at: string;
    }[]>;
    /** Deletes a kept message, if it still exists. */
    deleteMessage(topic: TopicOf<S>, id: string): Promise<void>;
    /** Lists everybody in the room. */
    peers(): Promise<PeerOf<S>[]>;
    /** Changes what others see of a peer. Fields that you leave out stay as they are. */
    setPeer(peer: string, fields: Partial<Pick<PeerOf<S>, 'name' | 'ref' | 'data'>>): Promise<void>;
    /** Gives a peer's user another role until the session ends. */
    setRole(peer: string, role: RoleOf<S>): Promise<void>;
    /** Removes a peer, and bans its user unless `bar` is false. */
    removePeer(peer: string, options?: {
        bar?: boolean;
    }): Promise<void>;
    /**
     * Bans a user, who need not be in the room, and removes the user's peers. The ban lasts until the session ends, or for
     * 24 hours in a persistent room.
     */
    ban(user: string): Promise<void>;
    /** Lets a user who was banned or removed come back. */
    unban(user: string): Promise<void>;
}
