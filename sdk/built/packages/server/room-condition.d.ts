import type { ServerRoom } from './room.js';
/** The option `when` of `serveRooms`. Without keys, it holds in every room. */
export declare class RoomCondition {
    readonly keys: string[];
    private readonly values;
    constructor(when?: unknown);
    /** Returns a bit for each key that has another value among these entries. */
    unmetIn(entries: {
        key: string;
        value: unknown;
    }[]): number;
    /** Applies a key's new value, which is left out if the key is absent. */
    after(unmet: number, key: string, value?: unknown): number;
    /** Reads the keys at one revision, because the watch may be behind. */
    holdsNow(room: ServerRoom): Promise<boolean>;
}
