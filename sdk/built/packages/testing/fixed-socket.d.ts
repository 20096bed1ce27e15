import type { WebSocketClass } from '../client/index.js';
import type { Fixture } from './fixed.js';
/** Returns a WebSocket class that responds like a node whose room never changes. */
export declare function socketClass(fixture: Fixture): WebSocketClass;
