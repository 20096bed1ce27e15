import { ConclaveError, type Room, tokenUser } from '@conclave/client'
import { namesUser } from './claims.js'
import { internals } from './internals.js'
import { knownUserOf, rememberUser } from './known-users.js'
import type { RoomRequest } from './request.js'

/** Whether the writes under a `tokenKey` belong to the user of a token. */
type Verdict = 'same' | 'other' | 'unknown'

const unknownAuthor =
  'Conclave: no token has confirmed who made some waiting writes, so they are sent as the current user. ' +
  "If people share this device, pass the user's id as RoomProvider's key."

const byRoom = new WeakMap<Room, Authors>()

/** Returns the `Authors` of a room. */
export function authorsOf(room: Room): Authors {
  if (!byRoom.has(room)) byRoom.set(room, new Authors(room))
  return byRoom.get(room)!
}

/** Records the `tokenKey` under which each write to a room is made, so that no other user's token sends it. */
class Authors {
  /** Why the room takes no drafts, if it has no user. */
  refusal?: ConclaveError
  private tokenKey: unknown
  /** The user whose token has last arrived under each `tokenKey`. */
  private readonly confirmed = new Map<unknown, string>()
  /** Every `tokenKey` under which a draft of `useEditLock` was typed, by the function that rejects the draft. */
  private readonly drafts = new Map<() => void, unknown[]>()

  constructor(private readonly room: Room) {}

  /** Sets the `tokenKey` for the writes and drafts that follow. */
  setTokenKey(tokenKey: unknown): void {
    this.tokenKey = tokenKey
    internals(this.room).setAuthor([tokenKey])
  }

  get hasDrafts(): boolean {
    return this.drafts.size > 0
  }

  addDraft(reject: () => void): void {
    const keys = this.drafts.get(reject) ?? []
    if (!keys.includes(this.tokenKey)) this.drafts.set(reject, [...keys, this.tokenKey])
  }

  /** Makes a write that belongs to everybody who has typed a part of the draft. */
  writeDraft(reject: () => void, write: () => Promise<void>): Promise<void> {
    internals(this.room).setAuthor(this.drafts.get(reject) ?? [this.tokenKey])
    try {
      return write()
    } finally {
      this.setTokenKey(this.tokenKey)
    }
  }

  removeDraft(reject: () => void): void {
    this.drafts.delete(reject)
  }

  /** Remembers the token's user, and fails the waiting writes and drafts of other users. */
  beforeTokenUse(token: string, request: RoomRequest): void {
    if (request.user !== undefined) return // such a room has the writes of only one user
    const { tokenKey, options, optional } = request
    const user = tokenUser(token)
    if (typeof user !== 'string') return
    // Only providers that can start offline or let writes wait for long need to store anything in the browser.
    if (namesUser(tokenKey, token)) rememberUser(user, optional || !!options.deadline)
    if (!this.room.saving) this.confirmed.clear() // no write refers to the earlier keys
    const verdicts = new Map<unknown, Verdict>()
    const mustFail = (key: unknown) => {
      if (!verdicts.has(key)) verdicts.set(key, this.judge(key, token, user))
      return verdicts.get(key) === 'other'
    }
    const error = new ConclaveError('unauthenticated', 'the user has changed')
    internals(this.room).failWrites(error, keys => keys.some(mustFail))
    for (const [reject, keys] of this.drafts) if (keys.some(mustFail)) reject()
    if ([...verdicts.values()].includes('unknown')) console.warn(unknownAuthor)
    if (!mustFail(tokenKey)) this.confirmed.set(tokenKey, user)
  }

  private judge(tokenKey: unknown, token: string, user: string): Verdict {
    const keyUser = knownUserOf(tokenKey)
    if (keyUser === user || this.confirmed.get(tokenKey) === user) return 'same'
    if (!keyUser) return !tokenKey || tokenKey === this.tokenKey || namesUser(tokenKey, token) ? 'same' : 'unknown'
    // While the key's user is still logged in, a token with an unknown id may be that user's alias in this room.
    return keyUser === knownUserOf(this.tokenKey) && !knownUserOf(user) ? 'unknown' : 'other'
  }
}
