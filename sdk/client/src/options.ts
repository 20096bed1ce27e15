import type { CallOptions } from './call.js'
import type { WebSocketClass } from './connection.js'
import { badRequest } from './errors.js'
import { byteLength } from './json.js'
import type { LockOf, PeerDataOf, PrefixOf, TopicOf } from './room-type.js'
import type { Token } from './token.js'
import type { WatchOptions } from './watch.js'

/** The keys of a state whose types do not allow `undefined`. */
type RequiredKeys<S> = {
  [K in keyof S]-?: Record<never, never> extends Pick<S, K> ? never : undefined extends S[K] ? never : K
}[keyof S]

/** What an absent key reads as. Keys that are never `undefined` need a default. */
export type Defaults<S> = Partial<S> & Pick<S, RequiredKeys<S>>

/** `defaults` may be left out if every key may be absent. */
export type RoomOptions<S extends object> = BaseOptions<PeerDataOf<S>, LockOf<S> | `${PrefixOf<S>}*`, TopicOf<S>> &
  ([RequiredKeys<S>] extends [never] ? { defaults?: Defaults<S> } : { defaults: Defaults<S> })

/** The options of `joinRoom` and `openRoom`, except for `defaults`. {@link RoomOptions} fills in the type arguments. */
export interface BaseOptions<Data = unknown, Key extends string = string, Topic extends string = string> {
  /** Addresses of the nodes, like `https://n1.example`: a list, or a text with commas. Default: the page's origin. */
  servers?: string | string[]
  /**
   * Tells the servers who this is: a token, or a function that gets one. The function is called to join, and again when
   * the servers refuse its token. A peer that comes back after a lost connection needs none.
   */
  token?: Token
  /** The name that others see. */
  name?: string
  /** Your own id of this person or device. */
  ref?: string
  /** Anything about this peer that others may see. */
  data?: Data
  /** Watch the room without being in it, for dashboards and bots. */
  observe?: boolean
  /** The limits of the room, if this client is the first one in it. */
  profile?: string
  /**
   * The room keeps its data when everybody has left, until somebody ends it. With
   * tokens this needs the `open` permission, which hosts have, unless the room is already persistent.
   */
  lasting?: boolean
  /**
   * How long somebody without a connection stays in the room, in milliseconds. Default: 15 seconds, at most 10 minutes.
   * It applies if this client starts the session, and then needs the `open` permission.
   */
  grace?: number
  /** Like `grace`: how long the data stays after the last person has left. Default: 5 minutes, at most 24 hours. */
  linger?: number
  /**
   * The topics whose last messages the servers keep for people who join later, such as `{ chat: 100 }`. A name may be a
   * prefix followed by `*`. `bytes` also limits their size. With tokens this needs the `open` permission, which hosts
   * have, unless the room has the same setting already. The policy's `keep` takes precedence.
   */
  keep?: { [T in Topic | `${string}*`]?: number | { messages: number; bytes?: number } }
  /** Limits what this client receives. Default: everything that it is allowed to see. */
  watch?: WatchOptions<Key, Topic>
  /**
   * How long each of the app's writes may take unless it has its own `deadline`, in milliseconds. With `Infinity`,
   * writes wait through an outage of any length. Default: 10,000. If this option is set, a write still fails with
   * `conflict` after 10 s of contention, and with `limit_exceeded` if 10,000 are waiting. It does not apply to claims.
   */
  deadline?: number
  /**
   * After how many milliseconds of silence the node treats this client's connection as broken, so that the grace period
   * begins. The node clamps it to between 6,000 and its own limit, which is the default: a minute, unless the operator
   * has changed it. Set it to free a service's locks sooner if its machine dies.
   */
  heartbeatTimeout?: number
  /** How long `joinRoom` tries, in milliseconds. Default: 10,000. */
  timeout?: number
  /** Replaces the global WebSocket, for example with the class of the package `ws`. */
  WebSocket?: WebSocketClass
}

/** The options of `send`. */
export interface SendOptions<Role extends string = string> extends CallOptions {
  /** Only for these peers. */
  to?: { peers?: string[]; refs?: string[]; roles?: Role[]; users?: string[] }
  /** The sender gets the message too. */
  echo?: boolean
  /** Fast and not stored: it may be lost, and has no order with other writes. */
  ephemeral?: boolean
}

/** The names of a room's options, for `checkOptions`. */
export const ofRoom =
  'servers token name ref data observe profile lasting grace linger keep watch timeout defaults deadline ' +
  'heartbeatTimeout WebSocket'

export function checkName(name: string) {
  const refuse = (why: string) => badRequest(`${JSON.stringify(name)} is not the name of a room: ${why}`)
  if (typeof name !== 'string' || /^\.{0,2}$|\*|[^ -~\u00a0-\uffff]/.test(name) || byteLength(name) > 256) {
    throw refuse('1 to 256 bytes without control characters and *, and not . or ..')
  }
  try {
    encodeURIComponent(name)
  } catch {
    throw refuse('it has half of a character, as when a text is cut inside an emoji')
  }
}
