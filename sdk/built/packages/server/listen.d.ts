import type { By } from '../client/index.js';
import type { Transport } from './transport.js';
/** The settings of `listen`. */
export interface ListenOptions {
    /** Skips the kept messages up to the one with this id, such as the last one that an earlier handler has answered. */
    after?: string;
}
/** A message that `listen` yields. */
export interface RoomMessage<T = unknown> {
    /** Only kept messages have one. */
    id?: string;
    data: T;
    from: By & {
        name?: string;
    };
    at: string;
}
interface Listener {
    room: string;
    session: string;
    /** Aborts when the handler must stop. */
    signal: AbortSignal;
    /** Aborts when the handler has returned. */
    returned: AbortSignal;
    onEnd(): void;
}
/** Checks the arguments at once, and connects when the loop begins (O7 of writing-a-client.md). */
export declare function listen(transport: Transport, listener: Listener, topic: string, options?: ListenOptions): AsyncGenerator<RoomMessage<any>, void, unknown>;
export {};
