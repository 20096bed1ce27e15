import { ConclaveError } from '@conclave/client'
import type { RoomApi } from './api.js'
import { badRequest, checkOptions, copy, hasCode, segment } from './input.js'
import { isFinalRefusal, settleLocks } from './outcome.js'
import { atMost, stopwatch } from './time.js'
import { type Call, isSilence } from './transport.js'

export interface LockOptions {
  /** How long the lock outlives a process that dies, in milliseconds. It is renewed meanwhile. Default: 15,000. */
  ttl?: number
  /** How many milliseconds to wait, or `Infinity`. With 0, a held lock rejects with `locked`. Default: 30,000. */
  wait?: number
  /** Any number of callers can hold a shared lock at once. They exclude only those who want it in another mode. */
  shared?: boolean
  /** How many callers can hold the lock at once, as in a semaphore. Default: 1. */
  permits?: number
  /** A small JSON value that `lockHolders` shows while the lock is held, such as this process's address. */
  data?: unknown
  /** If the lock expires, nobody gets it for this many milliseconds, so that the holder's last work can end. */
  delay?: number
}

/** Somebody who holds a lock. */
export interface LockHolder {
  /** The fencing token of this grant. */
  fence: number
  /** When the lock was granted, as an ISO 8601 time. */
  since: string
  /** What the holder has passed as `data`. */
  data?: unknown
}

export const lockPath = (store: string, key: string) => `/locks/${segment('store', store)}/${segment('key', key)}`

const sessionOver = "the room's session has ended"

type Work<T> = (api: RoomApi, fence: number, signal: AbortSignal) => T | Promise<T>

/**
 * Acquires a lock, renews it while `work` runs, and releases it. `work` gets routes whose writes to the key carry the
 * fence. With `guardsAll`, their writes to other keys depend on it too.
 */
export async function withLock<T>(
  api: RoomApi,
  { store, key, guardsAll }: { store: string; key: string; guardsAll: boolean },
  work: Work<T>,
  options: LockOptions,
) {
  checkOptions(options, ['ttl', 'wait', 'shared', 'permits', 'data', 'delay'])
  const { ttl = 15_000, wait = 30_000, shared, permits, data, delay } = options
  const { owner = crypto.randomUUID(), fences = {}, guards = [] } = api.held ?? {}
  if (Object.hasOwn(fences[store] ?? {}, key))
    throw badRequest(`the lock of ${JSON.stringify(key)} is already held here`)
  const terms = { mode: shared ? 'shared' : undefined, permits, data: data && copy(data), delay_ms: delay }

  const grant = await acquire(api, lockPath(store, key), owner, ttl, wait, terms)
  const { fence } = grant
  const lease = new Lease(key, ttl, () => grant.age(), grant.renew)
  const session = { room: api.room, endedHere: false }
  api.transport.grants.add(session)
  let result: T
  try {
    const held = {
      owner,
      fences: { ...fences, [store]: { ...fences[store], [key]: fence } },
      guards: guardsAll ? [...guards, { store, key, fence }] : guards,
    }
    lease.signal.throwIfAborted() // the machine may have slept before it read the last response
    result = await work(api.holding(held), fence, lease.signal)
    lease.check()
  } finally {
    lease.end()
    // A holder that is cut off must not wait for the release's own timeout before it learns of the loss.
    const refusal = await (lease.signal.aborted ? atMost(1_000, grant.release()) : grant.release())
    api.transport.grants.delete(session)
    // The lease has been checked against the clock, so an expiry came after the work.
    if (hasCode(refusal, 'not_holder') && refusal.details.reason !== 'expired') lease.lose(refusal.message)
    if (hasCode(refusal, 'no_session', 'session_ended') && !session.endedHere) lease.lose(sessionOver)
  }
  lease.signal.throwIfAborted()
  return result
}

/**
 * Waits for a grant. If one ends before the caller has seen it, a new request waits for the rest of the time. The same
 * goes for a node that falls silent: under the old key, its late copy would take over the place, and then cancel it.
 */
async function acquire(api: RoomApi, path: string, owner: string, ttl: number, wait: number, terms: object) {
  const until = performance.now() + wait
  // Nested locks share their owner, so two concurrent calls for one key would otherwise share its grant.
  let instance = api.held && crypto.randomUUID()
  for (let left = wait; ; ) {
    let grant: Grant | undefined
    try {
      const age = stopwatch()
      const body = { ...terms, owner, instance, ttl_ms: ttl, wait_ms: Math.min(left, Number.MAX_SAFE_INTEGER) }
      const call: Call = { method: 'POST', path, body, wait: left, returns: 'fence', settledBy: settleLocks }
      const { fence } = await api.call<{ fence: number }>(call)
      grant = new Grant(api, path, owner, ttl, fence, age)
      // The lease began at an unknown moment of the wait.
      if (age() > ttl / 3) await grant.renew()
      return grant
    } catch (error) {
      await grant?.release()
      const isOlderCluster = !!instance && hasCode(error, 'bad_request') && error.details.field === 'instance'
      if (isOlderCluster) instance = undefined
      const waitsLonger = hasCode(error, 'lock_timeout') && performance.now() + 1 < until
      const again = isOlderCluster || waitsLonger || hasCode(error, 'not_holder') || (left > 0 && isSilence(error))
      // With a TTL below the round trip, every renewal fails, so the wait limits those attempts.
      if (!again || (grant && performance.now() >= until)) throw error
    }
    // Without any wait, the error would be `locked` instead of `lock_timeout`.
    if (wait > 0) left = Math.max(1, Math.floor(until - performance.now()))
  }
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

  readonly renew = async () => {
    const { api, path, owner, ttl, fence } = this
    const age = stopwatch()
    const call: Call = { method: 'PUT', path, body: { fence, owner }, returns: 'expires_in_ms', repeatable: true }
    await api.call({ ...call, timeout: ttl, moveOnAfter: ttl / 5 })
    this.age = age
  }

  /** Returns the error of a release that fails. The lock then expires by itself. */
  release(): Promise<unknown> {
    const { api, path, owner, fence } = this
    return api.call({ method: 'DELETE', path, query: { fence, owner }, settledBy: settleLocks }).then(
      () => undefined,
      error => error,
    )
  }
}

/** Renews a lock. Its signal aborts before the servers can grant the lock to somebody else after its TTL. */
class Lease {
  private readonly lost = new AbortController()
  readonly signal = this.lost.signal
  private readonly renewals: ReturnType<typeof setInterval>
  private expiry?: ReturnType<typeof setTimeout>
  private ended = false
  private whyUnrenewed = 'it could not be renewed in time'

  constructor(
    private readonly key: string,
    private readonly ttl: number,
    private readonly age: () => number,
    renew: () => Promise<void>,
  ) {
    this.renewals = setInterval(() => {
      renew().catch(error => {
        if (this.ended) return // the release may have overtaken it
        if (hasCode(error, 'not_holder', 'forbidden')) this.lose(error.message)
        if (hasCode(error, 'no_session', 'session_ended')) this.lose(sessionOver)
        if (isFinalRefusal(error) || !(error instanceof ConclaveError)) this.whyUnrenewed = `${Object(error).message}`
      })
    }, ttl / 4)
    this.check()
  }

  /** Aborts the signal if the last confirmation is too old. A tenth of the TTL is a margin for late timers. */
  check() {
    clearTimeout(this.expiry)
    const left = 0.9 * this.ttl - this.age()
    if (left <= 0) this.lose(this.whyUnrenewed)
    else this.expiry = setTimeout(() => this.check(), Math.min(left, 1_000)) // timers stop during sleep
  }

  lose(reason: string) {
    this.end()
    const { key } = this
    this.lost.abort(
      new ConclaveError('not_holder', `the lock of ${JSON.stringify(key)} is lost: ${reason}`, 'never', { key }),
    )
  }

  end() {
    this.ended = true
    clearInterval(this.renewals)
    clearTimeout(this.expiry)
  }
}
