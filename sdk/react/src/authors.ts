import { ConclaveError, type Room, tokenUser } from '@conclave/client'
import { namesUser } from './claims.js'
import { internals } from './internals.js'
import { knownUserOf, rememberUser } from './known-users.js'
import type { RoomRequest } from './request.js'

const byRoom = new WeakMap<Room, Authors>()

/** Returns the `Authors` of a room. */
export function authorsOf(room: Room): Authors {
  if (!byRoom.has(room)) byRoom.set(room, new Authors(room))
  return byRoom.get(room)!
}

/** Records the `tokenKey` under which each write to a room is made, so that no other user's token sends it. */
class Authors {
  private tokenKey: unknown
  /** The keys under which a token has arrived. */
  private readonly keysWithToken = new Set<unknown>()
  /** The `tokenKey` of each draft of `useEditLock`, by the function that rejects the draft. */
  private readonly drafts = new Map<() => void, unknown>()

  constructor(private readonly room: Room) {}

  /** Sets the `tokenKey` for the writes and drafts that follow. */
  setKey(tokenKey: unknown): void {
    this.tokenKey = tokenKey
    internals(this.room).setAuthor(tokenKey)
  }

  addDraft(reject: () => void): void {
    this.drafts.set(reject, this.tokenKey)
  }

  removeDraft(reject: () => void): void {
    this.drafts.delete(reject)
  }

  /** Fails the waiting writes and drafts of other users. Call it before the room uses a token. */
  admit(token: string, { tokenKey, options }: RoomRequest): void {
    const user = tokenUser(token)
    if (typeof user !== 'string') return
    // Only apps that set a deadline let writes wait for long, so the others store nothing in the browser.
    if (namesUser(tokenKey, token)) rememberUser(user, !!options.deadline)
    if (!this.room.saving) this.keysWithToken.clear()
    this.keysWithToken.add(tokenKey)
    const verdicts = new Map<unknown, boolean>()
    const mustFail = (key: unknown) => {
      if (!verdicts.has(key)) verdicts.set(key, !namesUser(key, token) && this.isOtherUser(key, user))
      return verdicts.get(key)!
    }
    internals(this.room).failWrites(new ConclaveError('unauthenticated', 'the user has changed'), mustFail)
    for (const [reject, key] of this.drafts) if (mustFail(key)) reject()
  }

  /** Judges a key that does not begin with the id of the token's user, and warns if there is no way to tell. */
  private isOtherUser(key: unknown, user: string): boolean {
    const author = knownUserOf(key)
    // If the author is still logged in, an unknown user may be the author's alias in this room.
    if (author) return author !== knownUserOf(this.tokenKey) || !!knownUserOf(user)
    if (key && !this.keysWithToken.has(key)) {
      console.warn(
        'Conclave: writes were made under a tokenKey that never got a token, so they are sent as the current user. ' +
          "If people share this device, pass the user's id as RoomProvider's key.",
      )
    }
    return false
  }
}
