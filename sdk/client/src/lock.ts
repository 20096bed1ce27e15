import { now } from './clock.js'
import type { Core } from './core.js'
import { ConclaveError, roomLeft } from './errors.js'
import type { RequestOptions } from './requests.js'
import { type Place, placeId } from './transaction.js'
import type { LockEvent } from './wire.js'

/** A lock that is held. */
export interface HeldLock {
  /** Grows with each grant of this lock. Other systems can refuse a smaller one than they have seen. */
  readonly fence: number
  /** Aborts if the lock is lost before it was released. */
  readonly signal: AbortSignal
}

export interface LockOptions {
  /** How long to wait, in ms. Default: until it is granted. With 0, a lock that is held rejects with `locked`. */
  wait?: number
  /** Ends the wait, which then rejects with `lock_timeout`. Check `signal.aborted` before you try again. */
  signal?: AbortSignal
}

/** A lock that the writes of a handle depend on. @inMemory */
export interface Guard {
  at: Place
  fence: number
  /** Set when the lock is lost. Writes that still wait fail with it. */
  loss?: ConclaveError
  /** The function of the lock has ended, so the handle takes no more writes. */
  hasEnded?: boolean
}

type Work<T> = (lock: HeldLock, guard: Guard) => T | Promise<T>

/** @inMemory */
interface Held {
  fence: number
  lose(why: string): void
}

const notInRoom = 'this peer is not in the room any more'
const unconfirmed = 'the connection was lost for too long'
const gone = 'the servers no longer have this grant of the lock'

const endsGrant = (e: LockEvent): e is LockEvent & { fence: number } => e.state !== 'acquired' && e.state !== 'queue'

const longest = 24 * 60 * 60 * 1000
const suspiciousWait = 5000

/** The locks of a room handle. The servers see one owner, so the callers of this handle queue here first. */
export class Locks {
  private readonly turns = new Map<string, Promise<void>>()
  private readonly held = new Map<string, Held>()
  private snapshotRev = 0
  /** How often the page was frozen while it held a lock or waited for one. */
  private freezes = 0

  constructor(private readonly core: Core) {
    core.on('locks lost', () => this.loseAll(notInRoom))
    // The browser answers pings for a frozen page, so only a closed socket starts the grace period. A waiter closes it
    // too, because a grant may already be on its way.
    core.on('freeze', () => {
      if (!this.turns.size) return
      this.freezes++
      core.connection.requests.cancelWaits()
      core.connection.lost()
    })
    core.on('lease', () => {
      const { status } = core.connection
      if (core.lease.over) this.loseAll(status === 'closed' || core.writer.ended ? notInRoom : unconfirmed)
    })
    core.on('lock received', (e: LockEvent) => {
      const held = this.held.get(placeId(e))
      if (endsGrant(e) && held?.fence === e.fence) held.lose(`the lock was ${e.state}`)
    })
    core.on('replaced', (rev: number) => {
      this.snapshotRev = rev
      for (const [place, held] of this.held) if (this.isMissing(place, held.fence)) held.lose(gone)
      for (const place of core.replica.locks.keys()) this.releaseStray(place)
    })
    core.on('locks', e => e && this.releaseStray(placeId(e)))
  }

  private shows(place: string, fence: number) {
    return !!this.core.replica.locks.get(place)?.holders.some(h => h.fence === fence)
  }

  /** A fence is the revision of its grant, so an older snapshot cannot have the lock. */
  private isMissing(place: string, fence: number) {
    return fence <= this.snapshotRev && !this.shows(place, fence)
  }

  private loseAll(why: string) {
    for (const h of this.held.values()) h.lose(why)
  }

  /** Releases a grant that nobody waits for: the wait was abandoned, or the page was loaded again. */
  private releaseStray(place: string) {
    const { replica, self } = this.core
    const stray = !this.turns.has(place) && replica.locks.get(place)?.holders.find(h => h.owner === self)
    if (stray) void this.keepTurn(place, this.release(place, stray.fence))
  }

  private async keepTurn(place: string, turn: Promise<void>) {
    this.turns.set(place, turn)
    await turn
    if (this.turns.get(place) === turn) this.turns.delete(place)
  }

  private release(place: string, fence: number, wasLost?: () => void): Promise<void> {
    const [store, key] = place.split('\0')
    const { writer } = this.core
    // If the room closes before the response, the lock may have ended with the peer or the session. That does not
    // apply to the app's own `leave`, which has already failed any work that was still running.
    return writer
      .call(tx => tx.add({ do: 'release', store, key, fence }), { deadline: Infinity }, { isInternal: true })
      .catch(e => void ((e.code === 'not_holder' || (writer.ended && e !== roomLeft)) && wasLost?.()))
  }

  /** With `lends`, all writes of the key through the room carry the fence. */
  async use<T>(at: Place, work: Work<T>, { wait = Infinity, signal }: LockOptions, lends: boolean): Promise<T> {
    const place = placeId(at)
    const begun = now()
    const before = this.turns.get(place)
    let release!: () => void
    const turn = new Promise<void>(done => (release = done))
    const turnOver = this.keepTurn(
      place,
      (before ?? Promise.resolve()).then(() => turn),
    )
    const stop = new AbortController() // of the wait, and then of the work
    const abort = () => stop.abort()
    const abortIn = (ms: number) => (wait < longest ? setTimeout(abort, ms) : undefined)
    signal?.addEventListener('abort', abort)
    let timer = abortIn(wait)
    const aborted = new Promise<void>(done => stop.signal.addEventListener('abort', () => done()))
    const { connection, writer } = this.core
    let fence: number | undefined
    // The end of a grant can arrive before the response that confirms it, or together with it.
    let endedFence = 0
    const stopListening = this.core.on('lock received', (e: LockEvent) => {
      if (endsGrant(e) && placeId(e) === place) endedFence = Math.max(endedFence, e.fence)
    })
    try {
      if (before && !signal?.aborted) {
        let queued = wait >= longest && !signal && connection.status !== 'closed'
        if (queued) connection.later(() => queued && this.warnIfHeld(at), suspiciousWait)
        await Promise.race([before, aborted])
        queued = false
      }
      clearTimeout(timer)
      // The acquire must not overtake the writes that were made before it.
      if (writer.pending && !signal?.aborted) {
        const written = writer.call(() => undefined, { deadline: wait + 1000 }, { isInternal: true })
        await Promise.race([written.catch(() => undefined), aborted])
      }
      const left = () => Math.min(longest, Math.max(0, Math.round(wait - now() + begun)))
      timer = abortIn(left() + 2000) // without a connection, nobody answers
      let replica: unknown // each snapshot replaces it
      while (!fence || endedFence >= fence || (replica !== this.core.replica && this.isMissing(place, fence))) {
        if (signal?.aborted || stop.signal.aborted) throw timeout
        endedFence = 0 // after a restore, fences can be smaller
        replica = this.core.replica
        const askedAt = now()
        const { freezes } = this
        fence = await this.acquire(at, left(), stop.signal).catch(e => {
          // The repeat of a request gets this refusal if its response was lost, and its grant has ended since.
          if (e.code === 'not_holder') return undefined
          const wasCutShort = freezes < this.freezes || now() - askedAt > longest - 60_000 // or a day is over
          if (e.code === 'lock_timeout' && wasCutShort && left()) return undefined
          throw e
        })
      }
    } catch (e) {
      release()
      void turnOver.then(() => this.releaseStray(place))
      throw e
    } finally {
      clearTimeout(timer)
      stopListening()
      signal?.removeEventListener('abort', abort)
    }
    return this.hold(at, fence, stop, work, release, lends)
  }

  /** JavaScript cannot tell whether the function that holds a lock awaits another call for it, or only came first. */
  private warnIfHeld(at: Place) {
    if (!this.held.has(placeId(at))) return
    console.warn(`conclave: this room waits for its own lock ${JSON.stringify(at.key)}; locks are not reentrant`)
  }

  /** Asks for a lock. Returns its fence, or `undefined` if the grant had already ended when it arrived. */
  private async acquire(at: Place, wait_ms: number, signal: AbortSignal): Promise<number | undefined> {
    const { connection, lease } = this.core
    const options: RequestOptions = { ofPeer: true, stop: { signal, error: timeout } }
    let sentAt = now()
    let probes: ReturnType<typeof setInterval> | undefined
    let aliveAt = sentAt
    const { helloSentAt } = connection
    // These locks last as long as their peer, so any linearizable read during the wait renews the lease (L3).
    const probe = () => {
      const askedAt = now()
      if (connection.status !== 'connected') return
      connection.request({ do: 'validate', ...at, fence: 1 }, { once: true }).then(
        () => (aliveAt = askedAt),
        () => undefined,
      )
    }
    const waiting = () => (probes ??= setInterval(probe, lease.third * 0.75))
    let fence: number
    try {
      fence = (await connection.request({ do: 'acquire', ...at, wait_ms }, { ...options, waiting })).fence
    } finally {
      clearInterval(probes)
    }
    sentAt = aliveAt
    const isOldWait = !!probes && (helloSentAt !== connection.helloSentAt || now() - sentAt > lease.third)
    let unsure = isOldWait || !this.shows(placeId(at), fence)
    // The response to a request that was sent long ago does not say how old the grant is.
    while (unsure || !lease.covers(sentAt)) {
      if (signal.aborted) throw timeout
      sentAt = now()
      if (!(await lease.probe({ do: 'validate', ...at, fence }, options))) return undefined
      unsure = false
    }
    lease.confirm(sentAt)
    return fence
  }

  /** Runs the work under a grant, and releases the lock when the work ends or the lock is lost. */
  private async hold<T>(
    at: Place,
    fence: number,
    stop: AbortController,
    work: Work<T>,
    endTurn: () => void,
    lends: boolean,
  ): Promise<T> {
    const { core } = this
    const place = placeId(at)
    const guard: Guard = { at, fence }
    let released: Promise<void> | undefined
    const release = () => {
      this.held.delete(place)
      core.lease.drop(place)
      return (released ??= this.release(place, fence, () => (guard.loss ??= new ConclaveError('stale_fence', gone))))
    }
    const lose = (why: string) => {
      if (released) return
      const reason = new ConclaveError('stale_fence', why)
      guard.loss = reason
      if (!('reason' in stop.signal)) Object.assign(stop.signal, { reason }) // React Native would drop it
      stop.abort(reason)
      void release() // the servers may still have it, if only the lease has run out
    }
    this.held.set(place, { fence, lose })
    if (lends) core.heldFences.set(place, fence)
    core.lease.hold(place, { body: { do: 'validate', ...at, fence }, invalid: () => lose(gone) })
    if (core.lease.over) lose(unconfirmed)
    let result: T
    try {
      if (stop.signal.aborted) throw stop.signal.reason
      result = await work({ fence, signal: stop.signal }, guard)
      if (core.lease.over) lose(unconfirmed)
    } catch (e) {
      throw guard.loss ?? e
    } finally {
      guard.hasEnded = true
      // From here on, writes carry no fence any more. The release comes after those that were made before.
      core.heldFences.delete(place)
      // Without a connection, the release comes later, and nobody waits for it.
      await core.whileConnected(release().then(endTurn))
    }
    if (guard.loss) throw guard.loss // perhaps only the release has shown it
    return result
  }
}

const timeout = new ConclaveError('lock_timeout', 'the wait for the lock is over')
