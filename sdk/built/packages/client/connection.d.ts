import { ConclaveError } from './errors.js';
import { type Obj } from './json.js';
import type { RequestOf, ResultOf, Verb } from './protocol.js';
import { type RequestOptions } from './requests.js';
import { type Token, Tokens } from './token.js';
import type { Frame, Welcome } from './wire.js';
/** `reconnecting`: the connection is lost, and the room comes back by itself. `closed`: it does not. */
export type Status = 'connecting' | 'connected' | 'reconnecting' | 'closed';
/** What the SDK uses of a WebSocket. Node 20 has none: pass that of the package `ws`. */
export interface WebSocketLike {
    onopen: ((e: any) => void) | null;
    onmessage: ((e: any) => void) | null;
    onclose: ((e: any) => void) | null;
    onerror: ((e: any) => void) | null;
    send(text: string): void;
    close(code?: number, reason?: string): void;
}
export type WebSocketClass = new (url: string) => WebSocketLike;
export interface ConnectionOptions {
    room: string;
    servers: string[];
    token?: Token;
    WebSocket: WebSocketClass;
    /** The members of `hello` that belong to the app. */
    hello: () => Obj;
    /** Returns the peer to go on as. It is called once, with the first token. */
    recall?: (token?: string) => Connection['resume'];
}
/** What the connection tells the room. */
export interface Handler {
    /** `anew`: this is another peer or another session than before, or the first. */
    welcome(answer: Welcome, anew: boolean): void;
    frame(frame: Frame): void;
    /** A frame has arrived, and is about to be read. */
    tick(): void;
    status(status: Status, error?: ConclaveError): void;
    /** The session of the room is over, while this client was away. It joins the next one. */
    sessionLost(e: ConclaveError): void;
    /** The revision up to which the room has received everything; `undefined` asks for a snapshot. */
    rev(): number | undefined;
    /** An error that nobody waits for. */
    report(e: ConclaveError): void;
}
/** One client of a room over all its connections: `connecting → connected → reconnecting → connected | closed`. */
export declare class Connection {
    readonly options: ConnectionOptions;
    private readonly handler;
    status: Status;
    resume?: {
        session: string;
        peer?: string;
        key?: string;
    };
    private readonly client;
    readonly tokens: Tokens;
    private readonly requests;
    /** When the last `hello` was sent. */
    helloSentAt: number;
    /** How far the servers' clock is ahead of `now`. */
    ahead: number;
    private socket?;
    /** The `hello` without an answer. It is sent again under its id, so that it joins only once. */
    private hello?;
    private server;
    private failures;
    /** The attempts since a socket has last opened. */
    private unopened;
    /** Aborts when the present attempt to connect is given up. */
    private attempt?;
    /** False if ordinary requests are blocked here, so that their failure says nothing about sockets. */
    trustsProbe: boolean;
    private pingEvery;
    private heardAt;
    private checkedAt;
    private ping?;
    private readonly timers;
    private stepTimer?;
    private leaving;
    /** Why there is no connection. */
    lastError?: ConclaveError;
    private readonly ticker;
    constructor(options: ConnectionOptions, handler: Handler);
    /** Sends a request. If the connection breaks before the answer, the next one sends it again under its id. */
    request<V extends Verb>(body: {
        do: V;
    } & RequestOf, options?: RequestOptions): Promise<ResultOf<V>>;
    /** Sends something that is lost if there is no connection. */
    cast(body: RequestOf): void;
    /** Reports whether frames have kept arriving. The servers send one at least once per ping interval. */
    get isLively(): boolean;
    private send;
    private connect;
    /** Opens a socket and says hello. `failure` is the error if it does not open. */
    private open;
    /** Sets the timer for the present step of connecting: its time limit, or the pause before the next attempt. */
    private after;
    private greeted;
    private turnedAway;
    /** The browser says that the network is gone. The socket would stay silent for a long time. */
    offline: () => void;
    /** The connection is lost, or could not be made. Codes from 4100 on say that it would be again. */
    private lost;
    private retry;
    /** Tells the room that the connection is lost, or a new reason why there has been none yet. */
    private tell;
    private drop;
    private reconnect;
    /** Looks whether the connection still works, now: after a sleep, or when the network is back. */
    wake: () => void;
    /** One attempt to connect has failed, and the next has not begun. */
    private get isPausing();
    private check;
    /** Calls a function later, unless the connection is closed before. */
    private later;
    /** Leaves the room. The servers remove the peer at once. */
    leave(): Promise<void>;
    /** Ends the connection for good. Without an error, the app has left. */
    close(error?: ConclaveError): void;
}
