import type { Core } from './core.js';
/** The values that peers show each other without storing them. Nodes send the last ones to whoever connects. */
export declare class Presence {
    private readonly core;
    private readonly values;
    private list?;
    private own?;
    private timer?;
    private sentAt;
    /** Who needs the own value: everybody, or only these peers. */
    private audience;
    /** The servers have refused the last value. The app is told once, since cursors move all the time. */
    private forbidden;
    constructor(core: Core);
    /** The values of the others, by peer. It is the same map until something changes. */
    get others(): ReadonlyMap<string, unknown>;
    private shown;
    private changed;
    set(value: unknown): void;
    private retry;
    private send;
    private transmit;
    private stop;
}
