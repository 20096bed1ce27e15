import type { By } from './replica.js'
import type { KeyOf } from './room-type.js'

/** An entry in a list. */
export interface Item<V = unknown, K extends string = string> {
  key: K
  value: V
  /** Who has written it last. */
  by: By
  /** When it was written; absent until the servers have it. */
  at?: string
  /** When its time to live ends, on the servers' clock; absent without one. It is estimated for a pending write. */
  expires_at?: string
}

/** The keys of a state that begin with a prefix. */
type Under<S, P extends string> = {
  [K in KeyOf<S>]: K extends `${P}${string}` ? K : P extends K ? K : never
}[KeyOf<S>]

/** The entries of a state whose keys begin with a prefix. */
export type Items<S, P extends string> = readonly Item<S[Under<S, P>], Under<S, P>>[]
