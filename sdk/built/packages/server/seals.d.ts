import type { Fetch } from './fetch.js';
import type { Sequence } from './sequences.js';
import { type TokenOutcome } from './token-function.js';
import type { Transport } from './transport.js';
export declare const maxSeals = 4096;
/** A write that has ended with an unknown outcome. */
export interface AbandonedWrite {
    rooms: string[];
    sequence: Sequence;
    transport: Transport;
    /** That of its last attempt. A sequence belongs to the subject of the token. */
    authorization?: string;
    /** Calls the token function in the context of the write. Absent if the token is fixed. */
    askForToken?: (patience: number) => TokenOutcome | Promise<TokenOutcome>;
}
/** The pending seals of a client. It sends them in rounds, and keeps no process alive between two of those. */
export declare class Seals {
    /** Oldest first. */
    private readonly pending;
    /** Only the rooms with pending seals: how many those are, and the writes that wait for them. */
    private readonly rooms;
    private isSending;
    add(write: AbandonedWrite): void;
    /** Returns one of these rooms that has a pending seal. */
    blockedRoom(rooms: string[]): string | undefined;
    /** Waits until a blocked room has no pending seal. Returns false after `patience` milliseconds. */
    wait(room: string, patience: number): Promise<boolean>;
    /** Lets the writes go ahead. Returns false if the seal had ended already. */
    private end;
    private sendAll;
    /** Returns the seals for each request. Those that have failed most often come last, so that they starve no others. */
    private nextRound;
    /** Makes one attempt, and returns the pause that it needs before the next one. */
    private send;
}
/** Returns the seals for these servers. Backends share them, because an app may create one for each request. */
export declare function sealsFor(fetch: Fetch, servers: string[]): Seals;
