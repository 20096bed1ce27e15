import type { Entry } from '../client/index.js';
import type { Transport } from './transport.js';
/** In place of a prefix, it selects all rooms that the token is for. */
export declare const ALL_ROOMS: unique symbol;
/** The beginning of the rooms' names, which must not be empty. */
export type RoomPrefix = string | typeof ALL_ROOMS;
/** A room that has a live session. */
export interface ListedRoom {
    room: string;
    session: string;
    started_at: string;
    /** How many peers it has. */
    peers: number;
    lasting?: boolean;
}
/** Which entries to read of each room. */
export interface RoomKeysOptions {
    /** Keys, or prefixes followed by `*`. */
    keys?: string[];
    /** The store of `keys`, instead of `default`. Without `keys`, all of its keys. */
    store?: string;
}
/** A room with those of the chosen entries that exist. */
export interface RoomWithEntries<S = Record<string, any>> extends ListedRoom {
    entries: Entry[];
    /** The values of `entries`, by key. */
    values: Partial<S>;
}
/** Returns the query for some rooms and a filter, and the pattern that their token needs. */
export declare function selection(prefix: RoomPrefix, filter: object): {
    pattern: string;
    query: URLSearchParams;
};
/** Reads all pages of the list of rooms, with a token for the pattern that matches them. */
export declare function listRooms(transport: Transport, prefix: RoomPrefix, options?: RoomKeysOptions): Promise<RoomWithEntries<Record<string, any>>[]>;
