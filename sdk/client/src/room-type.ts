import type { Peer } from './replica.js'

declare const description: unique symbol

/** The parts of a {@link RoomType}. Only `state` is required. A part that you leave out is not checked. */
export interface RoomDescription {
  /** The keys and their values. An index signature such as ``[key: `vote/${string}`]: string`` is a key family. */
  state: object
  /** The value that each peer shares with `setPresence`, such as a cursor position. */
  presence?: unknown
  /** The data of messages, by topic. */
  messages?: object
  /** The `data` of each peer. */
  peerData?: unknown
  /** The names of the roles, as a union of strings. */
  roles?: string
  /** The names of locks that are not keys of the state, as a union of strings. */
  locks?: string
}

/** Attaches a description to a state type. The field exists only for the compiler. */
export interface Described<D> {
  readonly [description]?: D
}

/**
 * One type for a whole room. Pass it wherever a state type is accepted. The compiler then also checks claims, locks,
 * prefixes, messages, presence, peer data and roles. The servers do not check these types at run time.
 *
 * @example
 * ```ts
 * type Poker = RoomType<{
 *   state: { open: boolean; [vote: `vote/${string}`]: number; [seat: `seat/${number}`]: string }
 *   presence: { x: number; y: number }
 *   messages: { chat: { text: string } }
 *   peerData: { color: string }
 *   roles: 'host' | 'guest'
 * }>
 *
 * const room = await joinRoom<Poker>('table-1', { servers, defaults: { open: true } })
 * ```
 */
export type RoomType<D extends RoomDescription & Record<Exclude<keyof D, keyof RoomDescription>, never>> = D['state'] &
  Described<D>

/** The keys of a room's state, including its key families. */
export type KeyOf<S> = keyof S & string

/** The keys that can be claimed: those of the state for a {@link RoomType}, and any string for a plain state type. */
export type ClaimOf<S> = RoomParts<S>['claim'] & string

/** The keys that can be locked: those of the state and `locks` for a {@link RoomType}, and otherwise any string. */
export type LockOf<S> = RoomParts<S>['lock'] & string

/** The prefixes that can be listed. For a {@link RoomType}: `''`, a key, or a key up to one of its slashes. */
export type PrefixOf<S> = RoomParts<S>['prefix'] & string

/** The names of the key families of the form `name/${string}`, which can hold a queue of people. */
export type QueueOf<S> = RoomParts<S>['queue'] & string

/** The topics of a room's messages. */
export type TopicOf<S> = RoomParts<S>['topic'] & string

/** Any string if the room's type does not describe its messages, and otherwise `never`. */
export type UntypedTopicOf<S> = RoomParts<S>['untypedTopic'] & string

/** The data of the messages with a topic. */
export type MessageOf<S, T> = RoomParts<S, T>['message']

/** The value that peers share with `setPresence`. */
export type PresenceOf<S> = RoomParts<S>['presence']

/** The `data` of a room's peers. */
export type PeerDataOf<S> = RoomParts<S>['peerData']

/** The roles of a room's peers. */
export type RoleOf<S> = RoomParts<S>['role'] & string

/** A peer with the data and the roles of a room's type. */
export type PeerOf<S> = Peer<PeerDataOf<S>, RoleOf<S>>

/**
 * The source of {@link TopicOf} and its relatives, which you should use instead. Because they are fields of one
 * distributive type, code that is generic in `S` can pass any topic or prefix, as it can for a plain state type.
 */
export type RoomParts<S, T = string> = S extends unknown
  ? symbol extends keyof S
    ? Unchecked<string>
    : typeof description extends keyof S
      ? Checked<KeyOf<S>, NonNullable<S[typeof description]>, T>
      : Unchecked<KeyOf<S>>
  : never

interface Unchecked<K> {
  claim: K | (string & {})
  lock: K | (string & {})
  prefix: string
  queue: string
  topic: string
  untypedTopic: string
  message: any
  presence: unknown
  peerData: unknown
  role: string
}

interface Checked<K, D, T> {
  claim: K
  lock: K | (D extends { locks: infer L extends string } ? L : never)
  prefix: '' | Prefixes<K>
  queue: string extends K ? string : Families<K>
  topic: D extends { messages: infer M } ? keyof M : string
  untypedTopic: D extends { messages: object } ? never : string
  message: D extends { messages: infer M } ? M[T & keyof M] : any
  presence: D extends { presence: infer P } ? P : unknown
  peerData: D extends { peerData: infer P } ? P : unknown
  role: D extends { roles: infer R } ? R : string
}

type Prefixes<K> = K | `${Families<K>}/`

/** Everything before one of the slashes in a key. */
type Families<K> = K extends `${infer Head}/${infer Rest}` ? Head | `${Head}/${Families<Rest>}` : never
