import type { Attempt } from './attempt.js';
import { type Call } from './call.js';
import type { Transport } from './transport.js';
/** A call that has not ended. */
export declare class RunningCall {
    private readonly transport;
    private readonly room;
    private readonly call;
    /** The attempts that have no response yet. */
    readonly open: Set<Attempt>;
    /** Returns the milliseconds since the call began, including its time in the queue. */
    private readonly age;
    private readonly timeout;
    private readonly wait;
    /** The age after which no retry begins. */
    private readonly retryFor;
    private readonly needsKey;
    private readonly path;
    private readonly headers;
    private body?;
    /** Absent if the call does not queue. */
    private readonly ticket?;
    /** Absent if the call has no order. */
    private readonly write?;
    /** It is borrowed for the first attempt, so that calls in a queue need none. */
    private sequence?;
    /** The `Authorization` of the latest attempt that was sent. */
    private sentWith?;
    /** The node of the present attempt, and the batch that it shares with other writes of its key. */
    private node;
    private together?;
    private failures;
    private previous?;
    /** An earlier attempt may have been applied. */
    private unsure;
    /** A round of the wait has passed. */
    private queued;
    /** The age by which the token function must succeed. */
    private tokenDue?;
    /** How much longer the call waits for a token that a revocation does not cover. */
    private revocationLeft;
    constructor(transport: Transport, room: string, roomPath: string, call: Call);
    /** Repeats the request until it has a final response or its time is up. */
    run(): Promise<object>;
    private encode;
    /** Returns a response's body, an error, or nothing if the next attempt follows at once. */
    private attempt;
    /** Gives the attempt its token. Returns the failure of the token function, if that may be retried. */
    private authorize;
    /** A lock may wait for ever, but not for its token function. */
    private get tokenTime();
    /** Calls the token function. If that takes long, the call gives its slot to the others. */
    private token;
    /**
     * Waits for the earlier writes of the key, for a slot, and for the seals of the call's rooms. Returns false if the
     * attempt must begin again, with a new token.
     */
    private awaitTurn;
    private awaitSeals;
    private takeSlot;
    /** Returns the error of a write that gets no turn. */
    private missed;
    /** Sends an attempt whose turn has come, and returns what `attempt` does. */
    private send;
    private checkWanted;
    /** Returns the request of an attempt that waits for a lock for `asked` milliseconds. */
    private nextRequest;
    private exchange;
    /** Follows a failed attempt: it throws the call's error, or waits until the next attempt is due. */
    private backOff;
    /** Returns nothing unless a token that is signed later may help. A renewal pauses in steps that its lease outlasts. */
    private pauseAfterRevocation;
    /** Returns the pause before a retry, or throws if there is none. */
    private pauseAfter;
    private throwIfFinal;
    private hasTimeAfter;
    /** Hands the sequence of an abandoned write to its seal. */
    private seal;
}
