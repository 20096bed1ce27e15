import { now } from './clock.js'
import type { Core } from './core.js'
import { badRequest, type ConclaveError, isHiddenConflict } from './errors.js'
import { copy, equal } from './json.js'
import type { KeyDraft, SetOptions } from './key-draft.js'
import { type Entry, isSamePerson } from './replica.js'
import type { PeerOf } from './room-type.js'
import { type Place, placeId } from './transaction.js'
import { warnOfShortTtl } from './ttl.js'

/** Who has a claim, as the servers have confirmed it. */
export interface ClaimState<S = object> {
  /** This client has the claim. */
  readonly mine: boolean
  /**
   * Who has it; `undefined` while it is free. Without the `peers` permission it has only ids. It is empty if the key was
   * written without a peer, for example by a backend that blocks a seat.
   */
  readonly holder: Partial<PeerOf<S>> | undefined
}

const free: ClaimState<any> = { mine: false, holder: undefined }

/** Without `read`, a peer sees only its own claim, and cannot have the servers confirm that there is nothing to do. */
const isUnreadable = (e: ConclaveError) => isHiddenConflict(e) || (e.code === 'forbidden' && e.details.action === 'read')

/**
 * A key that only one person has at a time: a seat, a turn, a role. It is an entry that is bound to its holder. So it
 * stays through a reload, and is free when the holder has left the room or its deadline has passed. To make it
 * permanent, as for a paid seat, `set` the key: `change` and `transact` keep the binding and the deadline.
 */
export class Claim<S = object> implements ClaimState<S> {
  private last: ClaimState<any> = free
  private recovered = false
  /** The deadline after the last `take`, and when it ends by this client's clock. */
  private counted?: { expiry: string; until: number }

  /** @internal Use `room.claim`. */
  constructor(
    private readonly core: Core,
    private readonly at: Place,
    private readonly attempt: <T>(make: () => Promise<T>) => Promise<T>,
  ) {
    core.on(`entry ${placeId(at)}`, this.follow)
    queueMicrotask(this.follow) // React makes claims while it renders, when no listener may be called
  }

  private follow = () => {
    const { core, at } = this
    const name = `claim ${placeId(at)}`
    if (core.self && core.entryAt(at)?.bound_to === core.self)
      core.lease.hold(name, { body: { do: 'locks', ...at }, left: () => this.left })
    else core.lease.drop(name)
  }

  /** For how many more milliseconds the entry is certain not to expire. */
  private get left() {
    const expiry = this.core.entryAt(this.at)?.expires_at
    if (!expiry) return Infinity
    const { ahead, roundTrip } = this.core.connection
    const counted = this.counted?.expiry === expiry ? this.counted.until : Infinity
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now()
  }

  /** Counts the entry's time to live from before its write was sent. Unlike the room's clock, that cannot be late. */
  private count(sentAt: number) {
    const { at, expires_at: expiry } = this.core.entryAt(this.at) ?? {}
    if (expiry && expiry !== this.counted?.expiry)
      this.counted = { expiry, until: sentAt + (Date.parse(expiry) - Date.parse(at!)) * 0.999 }
    this.follow()
  }

  /** Writes the claim as this peer's. It keeps its deadline, unless `ttl` ends sooner. */
  private bind(key: KeyDraft, value: unknown, ttl = Infinity) {
    const ttl_ms = Math.min(ttl, Math.max(1, Math.floor(key.exists ? this.left : Infinity)))
    key.set(value, { bind: true, ...(ttl_ms !== Infinity && { ttl_ms }) } as SetOptions)
  }

  get mine() {
    return this.getState().mine
  }

  get holder() {
    return this.getState().holder
  }

  /** Returns `mine` and `holder`. It is the same object until one of them changes. */
  getState = (): ClaimState<S> => {
    const holder = this.holderOf(this.core.entryAt(this.at))
    const mine = !!holder?.peer && holder.peer === this.core.self
    const now = mine && (this.core.lease.over || this.left <= 0) ? free : { mine, holder }
    if (!equal(now, this.last)) this.last = now
    return this.last as ClaimState<S>
  }

  /**
   * Takes the claim if it is free, or if the same person has it in another page. Resolves to who has it: a lost race is
   * no error. `value` is stored under the key. Default: the token's user, or `true`.
   *
   * With `ttl`, the claim ends after so many milliseconds. Taking it again never postpones a deadline.
   */
  take = (value?: unknown, options?: { ttl?: number }): Promise<ClaimState<S>> =>
    this.attempt(async () => {
      // `onClick={take}` passes an event, which is not meant as the value.
      const isEvent = typeof (value as Event | undefined)?.preventDefault === 'function'
      const own = value === undefined || isEvent ? undefined : copy(value, this.at.key)
      const ttl = options?.ttl
      if (ttl !== undefined && !(Number.isInteger(ttl) && ttl > 0))
        throw badRequest('ttl must be a positive whole number of milliseconds')
      warnOfShortTtl(ttl)
      const sentAt = now()
      const taken = await this.write((key): ClaimState => {
        const { self } = this
        if (!self) throw badRequest('an observer cannot take a claim')
        const mine = key.isBoundTo(self.peer)
        const holder = this.holderOf(key.entry)
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder }
        if (own !== undefined) this.bind(key, own, ttl)
        else if (!mine || ttl) this.bind(key, key.exists ? key.result() : (self.user ?? true), ttl)
        return { mine: true, holder: self }
      }).catch(e => {
        if (!isUnreadable(e)) throw e
        return this.mine ? this.getState() : { mine: false, holder: {} }
      })
      this.count(sentAt)
      // The response may have taken longer than the grace period or the claim.
      return taken.mine && !this.mine ? this.getState() : (taken as ClaimState<S>)
    })

  /** Gives the claim back. Does nothing if this client does not have it. */
  release = (): Promise<void> =>
    this.attempt(() =>
      this.write(key => {
        if (key.isBoundTo(this.core.self)) key.delete()
      }).catch(e => {
        if (!isUnreadable(e)) throw e
      }),
    )

  /** Calls the listener soon, and when `mine` or `holder` changes. Returns a function that ends this. */
  subscribe = (listener: (state: ClaimState<S>) => void): (() => void) => {
    let told: ClaimState<S> | undefined
    const tell = () => {
      if (!stops.length) return
      this.recover()
      if (told === this.getState()) return
      told = this.getState()
      listener(told)
    }
    const stops = [`entry ${placeId(this.at)}`, 'peers', 'status', 'lease'].map(topic => this.core.on(topic, tell))
    queueMicrotask(tell)
    return () => {
      for (const stop of stops.splice(0)) stop()
    }
  }

  /**
   * Takes over what this person had in a page that has crashed. It looks only once: later, a holder without a
   * connection may be another tab that is being loaded again.
   */
  private recover() {
    if (this.recovered || !this.self) return
    this.recovered = true
    const { mine, holder } = this
    if (mine || holder?.state !== 'detached' || !isSamePerson(this.self, holder)) return
    void this.write(key => key.isBoundTo(holder.peer, this.core.self) && this.bind(key, key.result()))
  }

  /** The write is not shown before its answer: both people in a race would see that they have won. */
  private write<T>(run: (key: KeyDraft) => T): Promise<T> {
    const fence = this.core.heldFences.get(placeId(this.at))
    return this.core.writer.call(tx => run(tx.key(this.at, fence)), { optimistic: false })
  }

  private get self() {
    return this.core.replica.peers.get(this.core.self ?? '')
  }

  private holderOf(entry: Entry | undefined): ClaimState['holder'] {
    if (!entry?.bound_to) return entry && {}
    const { kind, ...author } = entry.by
    const peer = entry.bound_to
    return this.core.replica.peers.get(peer) ?? (author.peer === peer ? author : { peer })
  }
}
