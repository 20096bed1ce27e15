import { acquire } from './acquire.js'
import type { RoomApi, RoomOptions } from './api.js'
import { badRequest, copy, hasCode, isGenerator, segment } from './input.js'
import { Lease, sessionOver } from './lease.js'
import { checkOptions } from './options.js'
import { renewerOf } from './renewer.js'
import { atMost } from './time.js'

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
  /**
   * The lock is no use of its room. It opens none, and neither restarts nor suspends the room's idle timeout or linger.
   * It is lost when the room ends. It cannot be combined with `delay`.
   */
  passive?: boolean
  /** Ends the wait, which then rejects with the signal's reason. It has no effect once the lock is held. */
  signal?: AbortSignal
}

/** Somebody who holds a lock. */
export interface LockHolder {
  /** The fencing token of this grant. */
  fence: number
  /** When the lock was granted, as an ISO 8601 time. */
  since: string
  /** What the holder has passed as `data`. */
  data?: unknown
  /** Present if the grant does not keep its room alive. */
  passive?: true
}

export const lockPath = (store: string, key: string) => `/locks/${segment('store', store)}/${segment('key', key)}`

/** Which lock to acquire. With `guardsAll`, the holder's writes to other keys depend on it too. */
interface Target {
  store: string
  key: string
  guardsAll: boolean
}

/** A lock that is renewed until its release. */
export interface Holding {
  /** Routes whose writes to the key carry the fence. */
  api: RoomApi
  /** Returns the routes of a room, by default the lock's own, all of whose changes depend on the lock. */
  inRoom(room?: string, options?: RoomOptions): RoomApi
  fence: number
  signal: AbortSignal
  /** Aborts the signal if the lock was lost before. It never rejects, and must be called once. */
  release(): Promise<void>
}

/** Acquires a lock, renews it while `work` runs, and releases it. */
export async function withLock<T>(
  api: RoomApi,
  target: Target,
  work: (holding: Holding) => T | Promise<T>,
  options: LockOptions,
) {
  const holding = await hold(api, target, options)
  let result: T
  try {
    result = await work(holding)
  } finally {
    await holding.release()
  }
  holding.signal.throwIfAborted()
  if (isGenerator(result)) throw badRequest('the function has returned a generator, which would run without the lock')
  return result
}

/** Acquires a lock, and begins to renew it. */
export async function hold(api: RoomApi, { store, key, guardsAll }: Target, options: LockOptions): Promise<Holding> {
  checkOptions('a lock', options, ['ttl', 'wait', 'shared', 'permits', 'data', 'delay', 'passive', 'signal'])
  const { ttl = 15_000, wait = 30_000, shared, permits, data, delay, passive, signal } = options
  const { owner = crypto.randomUUID(), grants = [], guards = [], around } = api.held ?? {}
  if (grants.some(held => held.room === api.room && held.store === store && held.key === key))
    throw badRequest(`the lock of ${JSON.stringify(key)} is already held here`)
  const mode = shared ? 'shared' : undefined
  const terms = { mode, permits, data: data && copy(data), delay_ms: delay, passive: passive || undefined }

  signal?.throwIfAborted()
  const grant = await acquire(api, lockPath(store, key), owner, { ttl, wait, signal }, terms)
  const { fence } = grant
  const own = { room: api.room, store, key, fence }
  const lease = new Lease({ ...own, owner }, ttl, grant, renewerOf(api.transport))
  const session = { room: api.room, endedHere: false }
  api.transport.grants.add(session)
  const release = async () => {
    lease.check()
    lease.end()
    // A holder that is cut off must not wait for the release's own timeout before it learns of the loss.
    const refusal = await (lease.signal.aborted ? atMost(1_000, grant.release()) : grant.release())
    api.transport.grants.delete(session)
    // The lease has been checked against the clock, so an expiry came after the work.
    if (hasCode(refusal, 'not_holder') && refusal.details.reason !== 'expired') lease.lose(refusal.message)
    if (hasCode(refusal, 'no_session', 'session_ended') && !session.endedHere) lease.lose(sessionOver, refusal)
  }
  if (lease.signal.aborted) await release() // the machine may have slept before it read the last response
  lease.signal.throwIfAborted()
  const guarded = { owner, grants: [...grants, own], guards: [...guards, own], around }
  return {
    api: api.holding(guardsAll ? guarded : { ...guarded, guards }),
    inRoom: (room, roomOptions) => (room === undefined ? api.holding(guarded) : api.other(room, roomOptions, guarded)),
    fence,
    signal: lease.signal,
    release,
  }
}
