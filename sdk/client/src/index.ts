/**
 * Shared state for the people in a room. Everybody has a local copy that is always consistent, and nobody's update is
 * lost. Begin with {@link joinRoom}.
 *
 * @packageDocumentation
 */
export type {
  AddOptions,
  AmountFor,
  AppendOptions,
  FieldAt,
  ItemsFor,
  Path,
  PathOption,
  TxOperations,
  UpdateFor,
} from './atomic.js'
export type { Claim, ClaimState } from './claim.js'
export type { Status, WebSocketClass, WebSocketLike } from './connection.js'
export type { Sender, StatusDetail } from './core.js'
export { ConclaveError, type ErrorCode, type Retry } from './errors.js'
export type { Item, Items } from './items.js'
export { exactNumber, parse as parseJSON } from './json.js'
export type { SetOptions } from './key-draft.js'
export type { HeldLock, LockOptions } from './lock.js'
export type { BaseOptions, Defaults, RoomOptions, SendOptions } from './options.js'
export type { By, Entry, KeptMessage, Lock, Peer, RoomEvent } from './replica.js'
export type { Action } from './rights.js'
export { joinRoom, openRoom, type Room } from './room.js'
export type {
  ClaimOf,
  Described,
  KeyOf,
  LockOf,
  MessageOf,
  PeerDataOf,
  PeerOf,
  PrefixOf,
  PresenceOf,
  QueueOf,
  RoleOf,
  RoomDescription,
  RoomParts,
  RoomType,
  TopicOf,
  UntypedTopicOf,
} from './room-type.js'
export { type Changer, DELETE, type FencedLock, type Store } from './store.js'
export type { Tally, TallyOptions } from './tally.js'
export { type Token, tokenUser } from './token.js'
export type { Tx } from './tx.js'
export type { WatchOptions } from './watch.js'
export type { WhileOption } from './while.js'
export type { CallOptions } from './call.js'
