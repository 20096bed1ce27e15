import type { RoomCondition } from './room-condition.js';
import { type Tenure } from './tenure.js';
import type { RoomUpdate } from './watch-rooms.js';
/**
 * How a replica's turn in a room has ended: it has not got the lock or the condition no longer holds; the handler was
 * told to stop or has not started; the handler has returned by itself; or the room has ended.
 */
export type TurnOutcome = 'refused' | 'stopped' | 'passed' | 'ended';
type Timer = ReturnType<typeof setTimeout>;
export declare class SharedRoom {
    readonly name: string;
    readonly session: string;
    /** See `RoomCondition.unmetIn`. */
    unmet: number;
    /** The watch shows no holder. */
    isFree: boolean;
    hasEnded: boolean;
    turn?: Tenure;
    /** When the turn's handler has started. */
    startedAt?: number;
    /** Its place among the rooms that the replica may ask for. */
    pool?: SharedRoom[];
    index: number;
    /** When a replica without load asks for it. */
    askAt: number;
    /** It needs a handler, and has none. */
    waits: boolean;
    isOverdue: boolean;
    /** Makes it overdue. */
    deadline?: Timer;
    pause?: Timer;
    /** The failed requests since the lock has last changed. */
    refusals: number;
    /** Why the last turn had no handler. */
    refusal?: unknown;
    /** How often the handler has returned by itself. */
    passes: number;
    /** The obstacles that were logged since the last healthy run. */
    readonly logged: Set<string>;
    constructor(name: string, session: string, 
    /** See `RoomCondition.unmetIn`. */
    unmet: number);
    /** Records news of the lock, which ends the pause after a refusal. */
    setFree(isFree: boolean): void;
    endPause(): void;
}
/**
 * Knows which rooms a replica may ask for, from a watch of the lock and the condition. No step takes longer with more
 * rooms.
 */
export declare class Vacancies {
    private readonly key;
    private readonly when;
    private readonly onPauseEnd;
    private readonly onOverdue;
    /** How many rooms wait for a handler, and how many of those are overdue. */
    waiting: number;
    waitingLong: number;
    private readonly sessions;
    /** The rooms that wait, and have neither a turn nor a pause. */
    private readonly recent;
    private readonly overdue;
    constructor(key: string, when: RoomCondition, onPauseEnd: () => void, onOverdue: (room: SharedRoom) => void);
    note(update: RoomUpdate): void;
    /**
     * Returns a random room among those whose wait is over, for a replica that uses this share of its capacity. Without
     * one, it returns how long the shortest wait lasts, which is `Infinity` if no room is vacant.
     */
    choose(share: number): SharedRoom | number;
    /** Begins a turn. */
    take(room: SharedRoom, turn: Tenure): void;
    /** Notes that the handler of a turn runs. */
    start(room: SharedRoom): void;
    /** Ends a turn. */
    giveBack(room: SharedRoom, outcome: TurnOutcome, refusal: unknown): void;
    stopTimers(): void;
    private pause;
    /** Puts a room into the pool that its state calls for. */
    private file;
    private setWaiting;
}
export {};
