import { badRequest } from './errors.js'
import { copy, keepsSpelling, type Obj } from './json.js'
import { presenceTopic } from './presence.js'
import type { Place } from './transaction.js'

/**
 * Limits what a client receives, for rooms with many people or much data. Whatever you leave out is watched in full.
 * A pattern is an exact name, or a prefix followed by `*`.
 */
export interface WatchOptions<Key extends string = string, Topic extends string = string> {
  /**
   * The patterns of the keys to watch in the default store. Reading another key from the local copy throws, and so does
   * `change`, a claim or a lock on it. `set`, `delete` and `read` work for every key.
   */
  keys?: readonly Key[]
  /** The patterns to watch in other stores, by store. With `keys` or `stores`, no other store is watched. */
  stores?: Record<string, readonly string[]>
  /** The patterns of the topics to receive. Listening to another topic throws. Presence uses the topic `~presence`. */
  topics?: readonly (Topic | `${string}*` | '~presence')[]
  /** Receive only the last so many kept messages of each topic when joining. `loadOlder` fetches earlier ones. */
  messages?: number
  /** `count`: receive only `peerCount`. Then `peers` has only this peer, and `others` and `presence` throw. */
  peers?: 'count'
  /** `own`: receive only this peer's own locks. Then `lockOf` does not show other holders. */
  locks?: 'own'
  /**
   * Receive at most one update per this many milliseconds, from 10 to 10,000. Each update is a consistent state with
   * the newest value of every changed key. Messages are not skipped, and this client's own writes show immediately.
   */
  interval?: number
}

export const matches = (patterns: readonly string[] | undefined, name: string) =>
  patterns?.some(p => (p.endsWith('*') ? name.startsWith(p.slice(0, -1)) : p === name))

/** What a client watches. The local copy knows nothing about the rest, so it must not answer for it. */
export class Watch {
  /** The fields of `hello` that ask for it. */
  readonly hello: Obj
  readonly isThrottled: boolean
  private readonly patterns?: Record<string, readonly string[]>
  readonly chosen: WatchOptions

  constructor(options: object = {}) {
    this.chosen = copy(options, 'watch')
    const { keys, stores, topics, messages, peers, locks, interval, ...unknown } = this.chosen
    const lists = [keys ?? [], topics ?? [], ...Object.values(stores ?? {})]
    const valid = lists.every(Array.isArray) && (peers ?? 'count') === 'count' && (locks ?? 'own') === 'own'
    if (!valid || Object.keys(unknown).length) {
      const shape = "{ keys: [], stores: {}, topics: [], peers: 'count', locks: 'own', interval, messages }"
      throw badRequest(`watch: expected ${shape}`)
    }
    if (keys && stores?.default) throw badRequest('watch: use keys or stores.default, not both')
    const patterns = (keys || stores) && { __proto__: null as never, default: keys ?? ['*'], ...stores }
    const filters: Obj[] = [{ types: ['peer', 'session'] }]
    if (!patterns) filters.push({ types: ['put', 'delete', 'lock'] })
    for (const [store, keys] of Object.entries(patterns ?? {})) if (keys.length) filters.push({ store, keys })
    if (topics?.length !== 0) filters.push({ types: ['message'], topics })
    this.patterns = patterns
    this.isThrottled = !!interval
    this.hello = {
      watch: patterns || topics ? filters : [{}],
      deltas: !keepsSpelling, // a delta keeps only the digits of rounded numbers
      rights: true,
      kept: true,
      kept_last: messages,
      interval_ms: interval,
      peer_count: peers && true,
      own_locks: locks && true,
    }
  }

  /** Reports whether a key is watched. */
  has(at: Place): boolean {
    return !this.patterns || !!matches(this.patterns[at.store], at.key)
  }

  /** Throws unless a key is watched, or all keys of a pattern are. */
  checkKey(at: Place): Place {
    if (this.has(at)) return at
    const option = at.store === 'default' ? 'keys' : `stores.${at.store}`
    throw badRequest(`${JSON.stringify(at.key)} is not watched: add it to watch.${option}, or fetch a key with read`)
  }

  checkTopic(topic: string) {
    if (!matches(this.chosen.topics ?? ['*'], topic))
      throw badRequest(`${JSON.stringify(topic)} is not watched: add it to watch.topics`)
  }

  checkPeers() {
    if (this.chosen.peers) throw badRequest('the other peers are not watched: remove watch.peers, or use peerCount')
  }

  checkPresence() {
    this.checkPeers()
    this.checkTopic(presenceTopic)
  }
}
