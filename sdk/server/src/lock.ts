import { ConclaveError } from '@conclave/client'
import { RoomApi } from './api.js'
import { badRequest, checkOptions, hasCode, segment } from './input.js'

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

  let confirmedAt = performance.now()
  const body = { owner, ttl_ms: ttl, wait_ms: wait }
  const { fence } = await api.call<{ fence: number }>({ method: 'POST', path, body, wait })
  const renew = async () => {
    const sentAt = performance.now()
    await api.call({ method: 'PUT', path, body: { fence, owner }, repeatable: true, timeout: ttl, moveOnAfter: ttl / 5 })
    confirmedAt = sentAt
  }
  let lease: Lease | undefined
  try {
    // The lease began at an unknown moment of the wait.
    if (performance.now() - confirmedAt > ttl / 3) await renew()
    lease = new Lease(key, ttl, () => confirmedAt, renew)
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
    lease?.end()
    // If the release fails, the lock expires by itself.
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
