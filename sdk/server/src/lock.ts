import { ConclaveError } from '@conclave/client'
import { RoomApi } from './api.js'
import { badRequest, checkOptions, hasCode, segment } from './input.js'
import { isSilence } from './transport.js'

export interface LockOptions {
  /** How long the lock outlives a process that dies, in milliseconds. It is renewed meanwhile. Default: 15,000. */
  ttl?: number
  /** How long to wait for the lock, in milliseconds. With 0, a held lock rejects with `locked`. Default: 30,000. */
  wait?: number
}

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
  checkOptions(options, ['ttl', 'wait'])
  const { ttl = 15_000, wait = 30_000 } = options
  const { owner = crypto.randomUUID(), fences = {}, guards = [] } = api.held ?? {}
  if (Object.hasOwn(fences[store] ?? {}, key))
    throw badRequest(`the lock of ${JSON.stringify(key)} is already held here`)
  const path = `/locks/${segment('store', store)}/${segment('key', key)}`

  const grant = await acquire(api, path, owner, ttl, wait)
  const { fence } = grant
  const lease = new Lease(key, ttl, () => grant.confirmedAt, grant.renew)
  try {
    const held = {
      owner,
      fences: { ...fences, [store]: { ...fences[store], [key]: fence } },
      guards: guardsAll ? [...guards, { store, key, fence }] : guards,
    }
    const result = await work(new RoomApi(api.transport, api.room, held), fence, lease.signal)
    lease.check()
    lease.signal.throwIfAborted()
    return result
  } finally {
    lease.end()
    await grant.release()
  }
}

/**
 * Waits for a grant. If one ends before the caller has seen it, a new request waits for the rest of the time. The same
 * goes for a node that falls silent: under the old key, its late copy would take over the place, and then cancel it.
 */
async function acquire(api: RoomApi, path: string, owner: string, ttl: number, wait: number) {
  const until = performance.now() + wait
  for (let left = wait; ; ) {
    let grant: Grant | undefined
    try {
      const sentAt = performance.now()
      const body = { owner, ttl_ms: ttl, wait_ms: left }
      const { fence } = await api.call<{ fence: number }>({ method: 'POST', path, body, wait: left })
      grant = new Grant(api, path, owner, ttl, fence, sentAt)
      // The lease began at an unknown moment of the wait.
      if (performance.now() - sentAt > ttl / 3) await grant.renew()
      return grant
    } catch (error) {
      await grant?.release()
      const again = hasCode(error, 'not_holder') || (left > 0 && isSilence(error))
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
    /** When the last request was sent that has shown the lock to be held. */
    public confirmedAt: number,
  ) {}

  readonly renew = async () => {
    const { api, path, owner, ttl, fence } = this
    const sentAt = performance.now()
    await api.call({ method: 'PUT', path, body: { fence, owner }, repeatable: true, timeout: ttl, moveOnAfter: ttl / 5 })
    this.confirmedAt = sentAt
  }

  /** If the release fails, the lock expires by itself. */
  async release() {
    const { api, path, owner, fence } = this
    await api.call({ method: 'DELETE', path, query: { fence, owner } }).catch(() => undefined)
  }
}

/** Renews a lock. Its signal aborts before the servers can grant the lock to somebody else after its TTL. */
class Lease {
  private readonly lost = new AbortController()
  readonly signal = this.lost.signal
  private readonly renewals: ReturnType<typeof setInterval>
  private expiry?: ReturnType<typeof setTimeout>

  constructor(
    private readonly key: string,
    private readonly ttl: number,
    private readonly confirmedAt: () => number,
    renew: () => Promise<void>,
  ) {
    this.renewals = setInterval(() => {
      renew().catch(error => hasCode(error, 'not_holder', 'no_session', 'forbidden') && this.lose(error.message))
    }, ttl / 4)
    this.check()
  }

  /** Aborts the signal if the last confirmation is too old. A tenth of the TTL is a margin for late timers. */
  check() {
    clearTimeout(this.expiry)
    const left = this.confirmedAt() + 0.9 * this.ttl - performance.now()
    if (left <= 0) this.lose('it could not be renewed in time')
    else this.expiry = setTimeout(() => this.check(), left)
  }

  private lose(reason: string) {
    this.end()
    const { key } = this
    this.lost.abort(
      new ConclaveError('not_holder', `the lock of ${JSON.stringify(key)} is lost: ${reason}`, 'never', { key }),
    )
  }

  end() {
    clearInterval(this.renewals)
    clearTimeout(this.expiry)
  }
}
