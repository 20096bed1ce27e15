import { ConclaveError } from '@conclave/client'
import type { RoomApi } from './api.js'
import { type Call, longestTimeout } from './call.js'
import { badRequest, hasCode } from './input.js'
import { isSilence, settleLocks, verdict } from './outcome.js'
import { backoff, sleep, stopwatch, unlessAborted } from './time.js'

/** The options of a lock that say how it is acquired. */
interface Timing {
  ttl: number
  wait: number
  signal?: AbortSignal
}

/** The other fields of an acquire's body. */
type Terms = Record<string, unknown>

/**
 * Returns a grant. The first request does not wait, so it can queue and share a connection as any write does. Only if
 * the lock is taken does the call open a waiting request.
 */
export async function acquire(api: RoomApi, path: string, owner: string, timing: Timing, terms: Terms) {
  const { wait, signal } = timing
  if (typeof wait !== 'number' || !(wait >= 0)) throw badRequest(`wait: must be 0 or more milliseconds, not ${wait}`)
  const acquisition = new Acquisition(api, path, owner, timing, terms)
  try {
    return await acquisition.untilConfirmed(() => acquisition.askUntilAnswered())
  } catch (error) {
    if (signal?.aborted || wait === 0 || !hasCode(error, 'locked')) throw error
  }
  const waitForGrant = () => acquisition.untilConfirmed(() => acquisition.askAndWait())
  return api.transport.queues?.admitWait(waitForGrant) ?? waitForGrant()
}

/** The requests of one call for a lock. They have one owner, so each gets what an earlier one was granted. */
class Acquisition {
  private readonly until: number
  /** Nested locks share their owner, so two concurrent calls for one key would otherwise share its grant. */
  private readonly instance?: string

  constructor(
    private readonly api: RoomApi,
    private readonly path: string,
    private readonly owner: string,
    private readonly timing: Timing,
    private readonly terms: Terms,
  ) {
    this.until = performance.now() + timing.wait
    this.instance = api.held && crypto.randomUUID()
  }

  /**
   * Returns a grant whose lease is fresh. If one ends before the caller has seen it, it asks again. The same goes for a
   * wait whose node falls silent: under the old key, its late copy would take over the place, and then cancel it.
   */
  async untilConfirmed(ask: () => Promise<Grant>): Promise<Grant> {
    const { ttl, wait, signal } = this.timing
    for (;;) {
      let grant: Grant | undefined
      try {
        grant = await ask()
        // The lease began at an unknown moment of the request.
        if (grant.age() > ttl / 3) await (signal ? unlessAborted(signal, grant.renew()) : grant.renew())
        return grant
      } catch (error) {
        if (signal?.aborted) return this.abandon(grant)
        await grant?.release()
        const waitsLonger = hasCode(error, 'lock_timeout') && this.timeLeft() > 1
        const again = waitsLonger || hasCode(error, 'not_holder') || (wait > 0 && isSilence(error))
        // With a TTL below the round trip, every renewal fails, so the wait limits those attempts.
        if (!again || (grant && this.timeLeft() <= 0)) throw error
      }
    }
  }

  /** Asks without waiting. A long wait outlasts what one request does not, such as an outage of five minutes. */
  async askUntilAnswered(): Promise<Grant> {
    let unsure = false
    for (let failures = 0; ; failures++) {
      try {
        return await this.askNow()
      } catch (error) {
        if (!(error instanceof ConclaveError) || this.timing.signal?.aborted) throw error
        const isOutage = error.retry !== 'never' && error.code !== 'unauthenticated'
        const goesOn = isOutage && this.timeLeft() > this.api.transport.options.timeout
        if (!goesOn) throw unsure ? verdict(error, true, settleLocks) : error
        unsure ||= error.retry === 'unknown'
      }
      await sleep(backoff(failures))
    }
  }

  /** The request may queue and retry for as long as the call may wait. */
  private askNow(): Promise<Grant> {
    const { signal } = this.timing
    const timeout = Math.min(Math.max(this.api.transport.options.timeout, Math.ceil(this.timeLeft())), longestTimeout)
    const request = this.ask(0, { kind: 'acquires', timeout, withdraw: signal })
    if (!signal) return request
    return unlessAborted(signal, request).catch(error => {
      if (!signal.aborted) throw error
      // Other calls may share the request's connection, so it stays open, and the node does not learn of the end.
      return this.abandon(request.catch(error => (error.retry === 'unknown' ? this.findGrant() : undefined)))
    })
  }

  /** Waits for the rest of the time. */
  askAndWait(): Promise<Grant> {
    const { signal } = this.timing
    // Without any wait, the error would be `locked` instead of `lock_timeout`.
    const left = Math.max(1, Math.floor(this.timeLeft()))
    return this.ask(left, { signal }).catch(error => {
      // Each round of a wait has its own key, so an earlier one may have been granted before the fence became stale.
      if (hasCode(error, 'stale_fence')) releaseLater(this.findGrant())
      if (!signal?.aborted) throw error
      // A node cancels a wait whose connection has closed, but a grant may have been on its way.
      return this.abandon(this.findGrant())
    })
  }

  private timeLeft(): number {
    return this.until - performance.now()
  }

  /** Only another request of the owner reveals a grant whose response was lost. */
  private findGrant(): Promise<Grant> {
    const timeout = Math.min(Math.max(this.timing.ttl, this.api.transport.options.timeout), longestTimeout)
    return this.ask(0, { kind: 'releases', timeout })
  }

  /** Throws at once, and releases in the background what the cancelled call has got (H9 of writing-a-client.md). */
  private abandon(grant?: Grant | Promise<Grant | undefined>): never {
    releaseLater(grant)
    throw this.timing.signal?.reason
  }

  private async ask(wait: number, limits: Pick<Call, 'kind' | 'signal' | 'timeout' | 'withdraw'>): Promise<Grant> {
    const { api, path, owner, instance, terms } = this
    const { ttl } = this.timing
    const age = stopwatch()
    const body = { ...terms, owner, instance, ttl_ms: ttl, wait_ms: Math.min(wait, Number.MAX_SAFE_INTEGER) }
    const call: Call = { method: 'POST', path, body, wait, returns: 'fence', settledBy: settleLocks, ...limits }
    const isCleanUp = limits.kind === 'releases'
    const { fence } = await (isCleanUp ? api.call<Granted>(call) : api.change<Granted>(call, { opens: !terms.passive }))
    return new Grant(api, path, owner, ttl, fence, age)
  }
}

type Granted = { fence: number }

function releaseLater(grant?: Grant | Promise<Grant | undefined>): void {
  Promise.resolve(grant).then(
    held => held?.release(),
    () => undefined, // there is no grant, or it expires by itself
  )
}

class Grant {
  constructor(
    private readonly api: RoomApi,
    private readonly path: string,
    private readonly owner: string,
    private readonly ttl: number,
    readonly fence: number,
    /** How long ago the last request was sent that has shown the lock to be held. */
    public age: () => number,
  ) {}

  /** It gives up after a TTL, or when `isOver` says that the lock has ended. */
  readonly renew = async (isOver = () => false, noToken?: (error: Error) => void) => {
    const { api, path, owner, ttl, fence } = this
    const age = stopwatch()
    const call: Call = { method: 'PUT', path, body: { fence, owner }, returns: 'expires_in_ms', repeatable: true }
    const confirmed = (sent: () => number) => {
      if (sent() < this.age()) this.age = sent // a later renewal may have overtaken this one
    }
    const renewal = { ttl, confirmed, noToken, isOver: () => isOver() || age() >= ttl }
    await api.call({ ...call, kind: 'renewals', timeout: ttl, renewal })
  }

  /** Returns the error of a release that fails. The lock then expires by itself. */
  release(): Promise<unknown> {
    const { api, path, owner, fence } = this
    return api.call({ method: 'DELETE', path, query: { fence, owner }, settledBy: settleLocks, kind: 'releases' }).then(
      () => undefined,
      error => error,
    )
  }
}
