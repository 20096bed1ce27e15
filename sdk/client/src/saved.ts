// A page that is loaded again goes on as the same peers. What it needs is stored when the page goes, and removed when
// it is read. So a duplicated tab, which gets a copy of the storage, finds nothing and joins as a new peer.
import type { Connection } from './connection.js'
import { equal, type Obj } from './json.js'
import { tokenUser } from './token.js'

/** What a page leaves behind of one connection. */
export interface Saved {
  resume: Connection['resume']
  /** What others see of the peer. */
  self: Obj
  /** The same at the time of the join. */
  joinedAs?: Obj
  user?: string
}

const item = (room: string) => `conclave ${room}`

/** The peers of the page before, by room: how many there were, and those that no connection has taken yet. */
const before = new Map<string, { count: number; free: Saved[] }>()

/** Removes the stored peers of a room, and returns them in the order in which they were opened. */
export function takeStored(room: string): Saved[] {
  try {
    const { others = [], ...first } = JSON.parse(sessionStorage.getItem(item(room))!)
    sessionStorage.removeItem(item(room))
    return [first, ...others].filter(s => s.self)
  } catch {
    return [] // there is nothing, or no storage, or the browser forbids it
  }
}

/** Stores a peer after the others of its room. If it does not stay in the room, it is removed instead. */
export function store(room: string, saved: Saved, stays: boolean) {
  const all = takeStored(room).filter(s => s.resume?.peer !== saved.resume?.peer)
  const [first, ...others] = stays ? [...all, saved] : all
  try {
    if (first) sessionStorage.setItem(item(room), JSON.stringify({ ...first, others }))
  } catch {} // the page that is loaded next is a new peer
}

/** What one connection finds of the page before. */
interface Recalled {
  /** Returns the peer that this person was, given the person's first token. */
  peerFor(token?: string): Saved | undefined
  /** Stores the peers again that are not in use. Call it if the page goes before the first token has arrived. */
  putBack(): void
}

/** Finds the peer that this person was in the page before. */
export function recall(room: string, self: Obj): Recalled {
  const stored = takeStored(room)
  if (stored.length) before.set(room, { count: stored.length, free: stored })
  const { count, free } = before.get(room) ?? { count: 0, free: [] }
  const take = (user?: string) => {
    const fit = free.filter(s => !self.observe && s.self.ref === self.ref && (!user || s.user === user))
    const found =
      fit.find(s => equal(s.joinedAs, self)) ??
      fit.find(s => [s.self, s.joinedAs ?? s.self].some(was => was.name === self.name)) ??
      // Another name is the same person if an id says so, or if the page had nobody else.
      (self.ref || user || count === 1 ? fit[0] : undefined)
    if (found) free.splice(free.indexOf(found), 1)
    return found
  }
  // Tokens arrive in any order. So wait for one only if it is needed to tell people apart.
  const needsToken = free.some(s => s.user !== free[0]!.user)
  const found = needsToken ? undefined : take()
  return {
    peerFor: token => (needsToken ? take(tokenUser(token)) : found),
    putBack() {
      for (const saved of found ? [found, ...free] : free) store(room, saved, true)
    },
  }
}
