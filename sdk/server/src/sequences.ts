/** A process that is restored from a snapshot, as on serverless platforms, must not share names with its clones. */
const longestPause = 60_000

/**
 * Numbers the idempotency keys of one call after another. So the newest number is also the lowest unanswered one, the
 * floor, and the servers keep a single response for each sequence.
 */
export class Sequence {
  private readonly name = crypto.randomUUID()
  private next = 0
  usedAt = 0

  /** Gives a request the next key. The servers will refuse late copies of all earlier ones. */
  number(headers: Headers): void {
    headers.set('Idempotency-Key', `${this.name}.${String(this.next).padStart(16, '0')}`)
    headers.set('Idempotency-Floor', String(this.next++))
    this.usedAt = Date.now()
  }
}

/** All backends share these, because an app may create one for each request. */
const free: Sequence[] = []

/** Lends a sequence to a write. With a single one, a long wait for a lock would hold the floor down. */
export async function withSequence<T>(write: (keys: Sequence) => Promise<T>): Promise<T> {
  const last = free.pop()
  const keys = last && Date.now() - last.usedAt < longestPause ? last : new Sequence()
  try {
    return await write(keys)
  } finally {
    free.push(keys)
  }
}
