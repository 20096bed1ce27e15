import { ConclaveError } from '@conclave/client'
import { hasCode } from './input.js'
import { isFinalRefusal } from './outcome.js'
import type { Renewer } from './renewer.js'
import { captureContext, type InContext } from './runtime.js'

export const sessionOver = "the room's session has ended"

/** Returns the error of a lost lock. Its `cause` is the servers' refusal, if there was one. */
export function lockLost(key: string, reason: string, cause?: unknown): ConclaveError {
  const error = new ConclaveError('not_holder', `the lock of ${JSON.stringify(key)} is lost: ${reason}`, 'never', { key })
  return cause ? Object.assign(error, { cause }) : error
}

/** What a lease needs of its grant. */
interface Renewable {
  /** How long ago the last request was sent that has shown the lock to be held. */
  age: () => number
  renew: (isOver: () => boolean, noToken: (error: Error) => void) => Promise<void>
}

/** Names a lock, in the format of `POST /v1/renewals`. */
type Name = { room: string; store: string; key: string; fence: number; owner: string }

/**
 * Renews a lock. Its signal aborts before the servers can grant the lock to somebody else after its TTL. While the
 * backend's renewer has it, it needs no timers of its own.
 */
export class Lease {
  private readonly lost = new AbortController()
  readonly signal = this.lost.signal
  readonly room: string
  /** The context of the call that has taken the lock, from which a token function may take its tenant. */
  readonly inContext: InContext
  ended = false
  /** Tells the renewer, while that has the lease. */
  onEnd?: () => void
  private renewal?: ReturnType<typeof setTimeout>
  private expiry?: ReturnType<typeof setTimeout>
  private whyUnrenewed = 'it could not be renewed in time'
  private encoded?: { text: string; bytes: number }

  constructor(
    private readonly name: Name,
    readonly ttl: number,
    private readonly grant: Renewable,
    private readonly renewer?: Renewer,
  ) {
    this.room = name.room
    this.inContext = renewer ? captureContext() : run => run() // otherwise only its own timers renew it
    this.carryOn()
  }

  /** The lock's item in a request for many. */
  get item(): { text: string; bytes: number } {
    if (!this.encoded) {
      const text = JSON.stringify(this.name)
      this.encoded = { text, bytes: new TextEncoder().encode(text).length }
    }
    return this.encoded
  }

  age(): number {
    return this.grant.age()
  }

  untilDue(): number {
    return this.ttl / 4 - this.age()
  }

  /** Notes that a request of this age has renewed the lock. One that has run out meanwhile stays lost. */
  extend(age: () => number): void {
    if (this.left() > 0 && age() < this.age()) this.grant.age = age
  }

  /** Follows a confirmation. */
  carryOn(): void {
    if (this.ended) return
    if (this.renewer && this.left() > 0) {
      this.stopTimers()
      this.renewer.add(this)
    } else this.renewAlone()
  }

  /** Renews the lock with its own requests, from when it is due until one of them succeeds. */
  renewAlone(): void {
    this.check()
    this.renewIn(this.untilDue())
  }

  private renewIn(ms: number) {
    if (!this.ended) this.renewal = setTimeout(() => void this.renew(), Math.max(0, ms))
  }

  private async renew() {
    const began = performance.now()
    const noToken = (error: Error) => {
      this.whyUnrenewed = error.message
    }
    try {
      await this.inContext(() => this.grant.renew(() => this.ended, noToken))
    } catch (error) {
      this.failed(error)
      return this.renewIn(began + this.ttl / 4 - performance.now())
    }
    this.carryOn()
  }

  private failed(error: unknown) {
    if (this.ended) return // the release may have overtaken it
    if (hasCode(error, 'not_holder', 'forbidden')) this.lose(error.message)
    if (hasCode(error, 'no_session', 'session_ended')) this.lose(sessionOver, error)
    if (isFinalRefusal(error) || !(error instanceof ConclaveError)) this.whyUnrenewed = `${Object(error).message}`
  }

  /** A tenth of the TTL is a margin for late timers. */
  private left(): number {
    return 0.9 * this.ttl - this.age()
  }

  /** Aborts the signal if the last confirmation is too old, and otherwise watches for that until the next one. */
  check(): void {
    if (this.ended) return
    clearTimeout(this.expiry)
    const left = this.left()
    if (left <= 0) this.lose(this.whyUnrenewed)
    else this.expiry = setTimeout(() => this.check(), Math.min(left, 1_000)) // timers stop during sleep
  }

  lose(reason: string, cause?: unknown): void {
    this.end()
    this.lost.abort(lockLost(this.name.key, reason, cause))
  }

  end(): void {
    if (this.ended) return
    this.ended = true
    this.stopTimers()
    this.onEnd?.()
  }

  private stopTimers() {
    clearTimeout(this.renewal)
    clearTimeout(this.expiry)
    this.renewal = this.expiry = undefined
  }
}
