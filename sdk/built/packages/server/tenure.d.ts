import { type MessageOf, type TopicOf } from '../client/index.js';
import { type ListenOptions, type RoomMessage } from './listen.js';
import type { LockOptions } from './lock.js';
import { ServerRoom } from './room.js';
import type { RoomHandler } from './serve-rooms.js';
import type { HeldLock } from './store.js';
import type { Transport } from './transport.js';
/** The handle of a handler of `serveRooms`. */
export interface ServedRoom<S extends object = Record<string, any>> extends HeldLock<S> {
    /**
     * Yields the messages of a topic, once each and in order, over a connection of its own. It begins with those that
     * the topic keeps. Without kept messages, whatever was sent before the call is missed. Ephemeral ones are left out.
     *
     * It throws the signal's reason when the handler must stop, and ends if the handler has ended its room.
     */
    listen<T extends TopicOf<S>>(topic: T, options?: ListenOptions): AsyncGenerator<RoomMessage<MessageOf<S, T>>, void, undefined>;
}
/** When a room without a handler goes first, and when an obstacle is logged, in milliseconds. */
export declare const overdueAfter = 10000;
export declare const saysRoomEnded: (error: unknown) => boolean;
/**
 * A replica's turn in one room, from the request for its lock to the release. It decides when the handler must stop
 * (O2 of writing-a-client.md).
 */
export declare class Tenure {
    private readonly transport;
    private readonly name;
    private readonly session;
    private readonly stopped;
    readonly signal: AbortSignal;
    /** The room's session, for reads. */
    readonly room: ServerRoom;
    private readonly api;
    private key;
    private lock?;
    private state;
    /** The handler's own requests to end the room that are in flight, and whether the room has ended meanwhile. */
    private ending;
    private sawEnd;
    private isRunning;
    /** From now on, a change that the handler has left behind gets `stale_fence` without any loss. */
    private isReleasing;
    private timer?;
    private failure?;
    constructor(transport: Transport, name: string, session: string);
    get isGranted(): boolean;
    get hasRoomEnded(): boolean;
    acquire(key: string, terms: LockOptions): Promise<void>;
    /** Calls the handler. It never rejects. */
    run(handler: RoomHandler<any>): Promise<void>;
    /**
     * Releases the lock, and logs the handler's failure. Only the release may show that a read has failed because the
     * room had ended.
     */
    finish(): Promise<void>;
    stop(reason: unknown): void;
    /** Stops the handler, unless the end may be its own. */
    roomEnded(): void;
    private lose;
    /** Sends a change of the handler. If it shows that the lock is gone, the handler is told before the change rejects. */
    private change;
    private endRoom;
    private stopAfterOwnEnd;
    private noteStaleFence;
    /** Replaces the timer of a handler that is running. */
    private setTimer;
    private warn;
}
