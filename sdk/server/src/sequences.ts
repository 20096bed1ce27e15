/** A process that is restored from a snapshot, as on serverless platforms, must not share names with its clones. */
const longestPause = 60_000

/**
 * Numbers idempotency keys. In each room it serves one call after another. So a room's newest number is also its lowest
 * unanswered one, the floor, and the room keeps a single response for each sequence.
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

/** All backends share these, because an app may create one for each request. */
const sequences: Sequence[] = []
/** For each room with running writes: which sequences they use, by index, and how many those are. */
const rooms = new Map<string, { lent: boolean[]; count: number }>()

/**
 * Lends a write the first sequence that no running write to its room uses. A room keeps a floor for each name that it
 * has seen, so it should see only as many as it has concurrent writes. With a single sequence, a long wait for a lock
 * would hold the floor down.
 */
export async function withSequence<T>(name: string, write: (keys: Sequence) => Promise<T>): Promise<T> {
  const room = rooms.get(name) ?? { lent: [], count: 0 }
  rooms.set(name, room)
  const index = room.count === room.lent.length ? room.count : room.lent.indexOf(false)
  room.lent[index] = true
  room.count++
  sequences[index] ??= new Sequence()
  try {
    return await write(sequences[index])
  } finally {
    room.lent[index] = false
    if (--room.count === 0) rooms.delete(name)
  }
}
