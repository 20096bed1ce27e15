import type { Room } from '@conclave/client'
import { internals } from './internals.js'

/** How long a connected predecessor still accepts writes. Without a limit, a loop of writes would never let it end. */
const lastWritesDelay = 1_000

/** A room with waiting writes that another room of the same name has replaced. */
export interface Predecessor {
  room: Room
  /** Connects it now, with the token of the room that has replaced it. */
  connect(): void
}

/** Holds a room's writes until those of its predecessors have ended, so that no older value overwrites a newer one. */
export class Predecessors {
  private readonly saving = new Set<Predecessor>()

  constructor(private readonly room: Room) {}

  add(old: Predecessor): void {
    let timer: ReturnType<typeof setTimeout> | undefined
    const follow = () => {
      clearTimeout(timer)
      if (!old.room.saving || old.room.status === 'closed') {
        for (const stop of stops) stop()
        this.saving.delete(old)
      } else if (old.room.status === 'connected') {
        timer = setTimeout(() => internals(old.room).endWrites(), lastWritesDelay)
      } else if (this.room.status === 'connected') old.connect()
      internals(this.room).holdWrites(this.saving.size > 0)
    }
    const stops = [old.room.onSaving(follow), old.room.onStatus(follow), this.room.onStatus(follow)]
    this.saving.add(old)
    internals(this.room).holdWrites(true)
    queueMicrotask(follow) // `onSaving` does not report a write that begins and ends before this
  }

  /** Connects the predecessors, and returns a reason to wait for that: a full room may have only one place left. */
  connectFirst(): string | undefined {
    const disconnected = [...this.saving].filter(old => old.room.status !== 'connected')
    for (const old of disconnected) old.connect()
    return disconnected.length ? 'earlier writes to this room are being saved' : undefined
  }
}
