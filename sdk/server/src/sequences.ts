/** A process that is restored from a snapshot, as on serverless platforms, must not share names with its clones. */
const longestPause = 60_000

/**
 * Numbers idempotency keys. Within a room, only one call uses it at a time. The newest number that a room has seen is
 * therefore also the lowest unanswered one (the floor), so the room keeps one response per sequence.
 */
export class Sequence {
  private name = ''
  private next = 0
  private usedAt = -Infinity

  /** Gives a request the next key. Its room will refuse late copies of all earlier ones. */
  number(headers: Record<string, string>): void {
    const now = Date.now()
    if (now - this.usedAt >= longestPause) {
      this.name = crypto.randomUUID()
      this.next = 0
    }
    this.usedAt = now
    headers['Idempotency-Key'] = `${this.name}.${String(this.next).padStart(16, '0')}`
    headers['Idempotency-Floor'] = String(this.next++)
  }
}

/** A sequence that one write uses until it has ended. */
export interface Loan {
  keys: Sequence
  giveBack(): void
}

/** All backends share these, because an app may create one for each request. */
const sequences: Sequence[] = []
/** For each room with running writes: which sequences they use, by index, and how many those are. */
const rooms = new Map<string, { lent: boolean[]; count: number }>()

/**
 * Gives a write the first sequence that no other write in flight to the same room is using. A room stores a floor for
 * every sequence that it has seen, so it should see no more sequences than it has concurrent writes. One shared
 * sequence would not do, because a long wait for a lock would keep its floor from advancing. All
 * transactions that write other rooms count as one more room, whose name is empty.
 */
export function borrowSequence(name: string): Loan {
  const room = rooms.get(name) ?? { lent: [], count: 0 }
  rooms.set(name, room)
  const index = room.count === room.lent.length ? room.count : room.lent.indexOf(false)
  room.lent[index] = true
  room.count++
  sequences[index] ??= new Sequence()
  const giveBack = () => {
    room.lent[index] = false
    if (--room.count === 0) rooms.delete(name)
  }
  return { keys: sequences[index], giveBack }
}
