// A load balancer may send any attempt of a renewal to a frozen node, so many attempts must fit into a lease. Earlier
// ones stay open, because a late response still counts. This is the rule N3 of writing-a-client.md.
import { ConclaveError } from '@conclave/client'
import { isFinalRefusal } from './outcome.js'
import { stopwatch } from './time.js'

/** A node gives up on a request sooner than this. */
const longestSilence = 5_000

/** A call that renews one lock. */
export interface Renewal {
  ttl: number
  /** Reports whether the lock needs no more renewals. */
  isOver(): boolean
  /** Called with the age of the attempt that has succeeded. */
  confirmed(age: () => number): void
  /** Called if the token function fails. The lock may be lost before the call has given up. */
  noToken?(error: Error): void
  /** Set if attempts were sent after that one. They stay open, because on a slow link the lease lasts only through them. */
  hasLaterAttempts?: boolean
}

/** Decides when the renewals of one backend are repeated. */
export class Repeats {
  /** How long the latest renewal that has succeeded took, in milliseconds. */
  roundTrip = 0

  /**
   * Returns how long the latest attempt may go unanswered before the next one is sent. A frozen node leaves the others
   * fast, whereas an overload slows all responses. So repeats are no faster than the last response.
   */
  pause(ttl: number, wasRepeated: boolean): number {
    const first = Math.min(ttl / 5, longestSilence)
    return wasRepeated ? Math.min(first, Math.max(ttl / 20, this.roundTrip)) : first
  }

  /**
   * Sends an attempt of a single renewal, and its repeats. Returns the first success or final refusal, or else the error
   * of the last attempt that was open.
   */
  untilAnswered(renewal: Renewal, send: (isRepeat: boolean) => Promise<object>): Promise<object> {
    let timer: ReturnType<typeof setTimeout> | undefined
    return new Promise<object>((resolve, reject) => {
      let [sent, open] = [0, 0]
      const attempt = (isRepeat: boolean) => {
        const [number, age] = [++sent, stopwatch()]
        open++
        timer = setTimeout(() => renewal.isOver() || attempt(true), this.pause(renewal.ttl, isRepeat))
        send(isRepeat).then(result => {
          open--
          if (result instanceof ConclaveError) {
            if (open && result.code !== 'rate_limited' && !isFinalRefusal(result)) return
          } else {
            this.roundTrip = age()
            renewal.confirmed(age)
            renewal.hasLaterAttempts = number < sent
          }
          resolve(result)
        }, reject)
      }
      attempt(false)
    }).finally(() => clearTimeout(timer))
  }
}
