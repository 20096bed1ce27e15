import type { RoomUpdate } from './watch-rooms.js';
/**
 * How a replica's turn in a room has ended: it has not got the lock, the handler was told to stop or has not started,
 * or the handler has returned by itself.
 */
export type TurnOutcome = 'refused' | 'stopped' | 'passed';
export interface SharedRoom {
    readonly name: string;
    readonly session: string;
    /** The watch shows no holder. */
    isFree: boolean;
    /** Its index among the vacant rooms. */
    index?: number;
    /** Ends this replica's turn, while it has one. */
    turn?: AbortController;
    pause?: ReturnType<typeof setTimeout>;
    /** The failed requests since the lock has last changed. */
    refusals: number;
    /** How often the handler has returned by itself. */
    passes: number;
}
/** Knows which rooms a replica may ask for, from a watch of one key. No step takes longer with more rooms. */
export declare class Vacancies {
    private readonly onPauseEnd;
    private readonly sessions;
    /** The rooms that are free, and have neither a turn nor a pause. */
    private readonly vacant;
    constructor(onPauseEnd: () => void);
    get size(): number;
    note(update: RoomUpdate): void;
    /** Begins a turn in a random vacant room, so that replicas seldom ask for the same one. */
    take(turn: AbortController): SharedRoom;
    /** Ends a turn. */
    giveBack(room: SharedRoom, outcome: TurnOutcome): void;
    stopTurns(reason: unknown): void;
    endPauses(): void;
    private pause;
    /** Adds a room to the vacant ones, or removes it, according to its state. */
    private file;
}
