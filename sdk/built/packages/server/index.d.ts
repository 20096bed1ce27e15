/**
 * Conclave for backends: sign tokens, receive webhooks, and use rooms over HTTP. Begin with {@link createBackend}. The
 * package uses only Web APIs, so it runs on Node, Bun, Deno and Cloudflare Workers.
 *
 * @packageDocumentation
 */
export { ConclaveError, DELETE, type Entry, type ErrorCode, type Peer, type RoomType } from '../client/index.js';
export type { RoomOptions } from './api.js';
export { type Backend, type BackendOptions, createBackend } from './backend.js';
export type { Fetch, FetchResponse } from './fetch.js';
export { ALL_ROOMS, type ListedRoom, type RoomKeysOptions, type RoomPrefix, type RoomWithEntries } from './list-rooms.js';
export type { ListenOptions, RoomMessage } from './listen.js';
export type { LockHolder, LockOptions } from './lock.js';
export type { Checked } from './options.js';
export type { OpenOptions, RoomInfo, ServerRoom } from './room.js';
export type { Load, RoomHandler, ServeRoomsOptions } from './serve-rooms.js';
export type { AcquiredLock, HeldLock, ServerStore } from './store.js';
export type { ServedRoom } from './tenure.js';
export { type Claims, type SigningKey, signToken } from './token.js';
export type { RevOption, ServerTx, SetOptions, StoreOption } from './transaction.js';
export type { RoomUpdate, WatchRoomsOptions } from './watch-rooms.js';
export { type Delivery, type EndedKey, type SessionState, type VerifyOptions, verifyWebhook, type WebhookEvent, type WebhookUser, } from './webhook.js';
