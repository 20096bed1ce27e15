import type { Transport } from './transport.js';
/** A room that has a live session. */
export interface ListedRoom {
    room: string;
    session: string;
    started_at: string;
    /** How many peers it has. */
    peers: number;
    lasting?: boolean;
}
/** Reads all pages of the list of rooms, with a token for the pattern that matches them. */
export declare function listRooms(transport: Transport, prefix: string): Promise<ListedRoom[]>;
