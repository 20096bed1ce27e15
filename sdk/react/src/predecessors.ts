import type { Room } from '@conclave/client'
import { authorsOf } from './authors.js'
import { internals } from './internals.js'

/** How long a connected predecessor still accepts writes. Without a limit, a loop of writes would never let it end. */
const writeGracePeriod = 1_000

/** A room with waiting writes that another room of the same name has replaced. */
export interface Predecessor {
  room: Room
  /** Connects it now, with the token of the room that has replaced it. */
  connect(): void
}

const endings = new WeakMap<Room, Promise<unknown>>()

/** Resolves when the writes and drafts of a room's predecessors have ended. */
export const predecessorsDone = (room: Room): Promise<unknown> | undefined => endings.get(room)

/** Holds a room's writes until those of its predecessors have ended, so that no older value overwrites a newer one. */
export class Predecessors {
  private readonly pending = new Set<Predecessor>()

  constructor(private readonly room: Room) {}

  add(old: Predecessor): void {
    let markDone: () => void
    const done = new Promise<void>(resolve => (markDone = resolve))
    endings.set(this.room, Promise.all([endings.get(this.room), done]))
    let timer: ReturnType<typeof setInterval> | undefined
    // A draft becomes a write only when it has got its lock.
    const endWrites = () => authorsOf(old.room).hasDrafts || internals(old.room).endWrites()
    // A page that goes sends its held writes. If the user comes back, older ones must not follow them.
    const hide = () => this.room.saving && this.room.status === 'connected' && void old.room.leave()
    const follow = () => {
      clearInterval(timer)
      if (!old.room.saving || old.room.status === 'closed') {
        for (const stop of stops) stop()
        globalThis.removeEventListener?.('pagehide', hide)
        this.pending.delete(old)
        markDone()
      } else if (old.room.status === 'connected') {
        timer = setInterval(endWrites, writeGracePeriod)
      } else if (this.room.status === 'connected') old.connect()
      internals(this.room).holdWrites(this.pending.size > 0)
    }
    const stops = [old.room.onSaving(follow), old.room.onStatus(follow), this.room.onStatus(follow)]
    globalThis.addEventListener?.('pagehide', hide)
    this.pending.add(old)
    internals(old.room).addSuccessor(this.room)
    internals(this.room).holdWrites(true)
    queueMicrotask(follow) // `onSaving` does not report a write that begins and ends before this
  }

  /** Connects the predecessors, and returns a reason to wait for that: a full room may have only one place left. */
  connectAll(): string | undefined {
    const disconnected = [...this.pending].filter(old => old.room.status !== 'connected')
    for (const old of disconnected) old.connect()
    return disconnected.length ? 'earlier writes to this room are being saved' : undefined
  }
}
