// Idempotency keys, by the rule H14 of writing-a-client.md.

/** A process that is restored from a snapshot, as on serverless platforms, must not share names with its clones. */
const longestPause = 60_000

/** All backends share these, because an app may create one for each request. */
const idle: Sequence[] = []

/** Numbers idempotency keys. Only one call uses it at a time, so the cluster keeps only its latest response. */
export class Sequence {
  private name = ''
  private number = 0
  private usedAt = -Infinity

  /** Returns a sequence that no call is using. */
  static borrow(): Sequence {
    return idle.pop() ?? new Sequence()
  }

  /** Returns the key of a new request. Once it has arrived, the cluster refuses late copies of all earlier ones. */
  nextKey(): string {
    const now = Date.now()
    if (now - this.usedAt >= longestPause) {
      this.name = crypto.randomUUID()
      this.number = 0
    }
    this.usedAt = now
    return this.sealKey()
  }

  /** Returns the key after the latest one. It has the same name, however old that is. */
  sealKey(): string {
    return `~${this.name}~${++this.number}`
  }

  /** One for which the cluster has no memory is lent last, so that the next calls use those that have a record. */
  giveBack(lacksMemory = false): void {
    if (lacksMemory) idle.unshift(this)
    else idle.push(this)
  }
}
