import type { Attempt, Outgoing, Reply, Send } from './attempt.js';
/** The attempt of a request that has joined a batch. It ends by itself, and may still be sent alone. */
export declare class Part implements Attempt {
    readonly request: Outgoing;
    readonly json: string;
    readonly response: Promise<Reply>;
    /** Without a reply, it sends the request alone. Only its first call, or that of `fail`, has an effect. */
    private settle;
    fail: (error: unknown) => void;
    /** The batch that has carried the request, unless it is known not to have run there. */
    private batch?;
    private alone?;
    private isAborted;
    constructor(request: Outgoing, json: string, sendAlone: Send);
    static sentIn(attempt: Attempt, parts: Part[]): void;
    get resolvedAt(): number | undefined;
    /** Reports whether to send the request. If it was withdrawn, the attempt fails. */
    isWanted(): boolean;
    answer(reply: Reply): void;
    goAlone(): void;
    abort(): void;
    isUnsent(error: unknown): boolean;
}
