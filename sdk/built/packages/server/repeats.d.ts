/** A call that renews one lock. */
export interface Renewal {
    ttl: number;
    /** Reports whether the lock needs no more renewals. */
    isOver(): boolean;
    /** Called with the age of the attempt that has succeeded. */
    confirmed(age: () => number): void;
    /** Called if the token function fails. The lock may be lost before the call has given up. */
    noToken?(error: Error): void;
    /** Set if attempts were sent after that one. They stay open, because on a slow link the lease lasts only through them. */
    hasLaterAttempts?: boolean;
}
/** Decides when the renewals of one backend are repeated. */
export declare class Repeats {
    /** How long the latest renewal that has succeeded took, in milliseconds. */
    roundTrip: number;
    /**
     * Returns how long the latest attempt may go unanswered before the next one is sent. A frozen node leaves the others
     * fast, whereas an overload slows all responses. So repeats are no faster than the last response.
     */
    pause(ttl: number, wasRepeated: boolean): number;
    /**
     * Sends an attempt of a single renewal, and its repeats. Returns the first success or final refusal, or else the error
     * of the last attempt that was open.
     */
    untilAnswered(renewal: Renewal, send: (isRepeat: boolean) => Promise<object>): Promise<object>;
}
