import { type Link, type LinkOptions } from './link.js';
/** The options of {@link startConclave}. */
export interface StartOptions {
    /** The policy of all rooms: a file's path, YAML text, or an object. Default: the built-in roles. */
    policy?: string | object;
    /** With `false`, clients need no tokens and may do everything. Default: `true`. */
    auth?: boolean;
    /** The number of nodes. Three take a few seconds to start, and survive the loss of one. Default: 1. */
    nodes?: 1 | 3;
    /** Sends webhooks to `url`, signed with `secret`. `file` is the webhook file of production, for its events. */
    webhook?: {
        url: string;
        secret: string;
        file?: string;
    };
    /** Your app's directory, in which relative paths and the search for the binary begin. Default: the working one. */
    root?: string;
    /** The path of the binary. Default: the result of {@link findBinary}. */
    binary?: string;
    /** More flags of `conclave dev`, such as `['--data', '.conclave/data']`. */
    flags?: string[];
    /** Receives each line that `conclave dev` prints. */
    log?: (line: string) => void;
    /** How long to wait for the nodes, in milliseconds. Default: 60,000. */
    timeout?: number;
}
/** The optional claims of a test token. */
export interface TokenOptions {
    /** The rooms that the token is valid for. Default: all. */
    room?: string | string[];
    /** The name that others see. Default: the user's id. */
    name?: string;
    /** Variables for the policy, such as `{ group: 'red' }`. */
    vars?: Record<string, string>;
}
/** A running cluster. Its functions also work when they are destructured. */
export interface TestConclave {
    /** The URLs of the nodes, for the option `servers` of any client. */
    readonly servers: string[];
    /** The nodes, with the ids of their first processes. */
    readonly nodes: {
        id: string;
        url: string;
        pid: number;
    }[];
    /** The key that signs tokens, for `@conclave/server`. Without `auth`, the nodes ignore tokens. */
    readonly key: {
        id: string;
        secret: string;
    };
    /** Returns a token that is valid for 12 hours. The role may also be `server` or `operator`. */
    tokenFor(user: string, role: string, options?: TokenOptions): string;
    /** Opens a connection that a test can delay and cut. Give its `servers` to one person's client. */
    link(options?: LinkOptions): Promise<Link>;
    /** Stops the nodes and deletes their temporary data. They also stop when this process ends. */
    stop(): Promise<void>;
}
/**
 * Starts a real node on a free port, and resolves when it is ready and has the policy. Each call starts a separate,
 * empty cluster, so test files can run in parallel.
 */
export declare function startConclave(options?: StartOptions): Promise<TestConclave>;
