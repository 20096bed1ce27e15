import { type BatchKind, type Send } from './attempt.js';
import type { Fetch } from './fetch.js';
import type { Kind } from './queue.js';
/** The calls in flight fill several batches, so that the nodes work on one while this process reads another. */
export declare const maxParts = 64;
export declare const batchKinds: Record<Kind, BatchKind>;
/** Returns the function that sends requests to a server. Backends share it, because an app may create many of them. */
export declare function batchingSender(fetch: Fetch, server: string): Send;
