import type { Room } from '../client/index.js';
export interface EditorState {
    /** `waiting`: the lock is requested, or there is no connection to request it over. */
    phase: 'idle' | 'waiting' | 'editing';
    /** What was typed and is not confirmed by the servers yet. */
    draft?: string;
    /** What was typed and cannot be saved. */
    rejected?: string;
}
/** How a text field shows a shared value. */
export declare const asText: (value: unknown) => string;
/**
 * Edits the text of one key under its lock. A draft outlives the focus, the component and outages. It ends in one of
 * two ways: the servers confirm it, or it becomes `rejected`.
 */
export declare class Editor {
    private readonly room;
    private readonly key;
    private state;
    private readonly listeners;
    /** The person is in the field, so the lock is kept also without a draft. */
    private active;
    private idleTimer?;
    /** The texts that the draft may overwrite: the one it started from, and those that this editor has sent since. */
    private replaceable;
    /** While the lock is held: sends a text, and releases the lock if nothing is left to do. */
    private held?;
    private lastWrite?;
    constructor(room: Room<any>, key: string);
    getState: () => EditorState;
    subscribe: (listener: () => void) => () => undefined;
    focus: () => void;
    type(text: string): void;
    blur: () => void;
    dismiss: () => void;
    private set;
    private reject;
    private get hasWork();
    /** Acquires the lock, again after each outage, until the person has left the field and the draft is settled. */
    private run;
    /** A wait for the lock also ends when the connection is slow or lost. That is no reason to give up the draft. */
    private isFinal;
    /** Runs while the lock is held. The lock is released when the promise resolves. */
    private edit;
    private write;
}
