import { now } from './clock.js'
import type { Core } from './core.js'
import { badRequest, type ConclaveError, isHiddenConflict } from './errors.js'
import { copy, equal } from './json.js'
import type { KeyDraft, SetOptions } from './key-draft.js'
import { checkOptions, isEvent } from './known-options.js'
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

/** A write of a claim that the servers may have applied. @inMemory */
interface Sent {
  /** The revision of the entry that it replaces. It cannot be applied to any other. */
  replaces?: number
  sentAt: number
  /** When the claim ends if it is applied. */
  endsAt: number
}

/** A claim with less time left than this and a round trip would be over when a `take` returns. */
const lastMoment = 250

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
  /**
   * The deadline after the last `take`, when it ends by this client's clock, and the end that was asked for.
   * @inMemory
   */
  private counted?: { expiry: string; until: number; endsAt: number }
  private sent?: Sent

  /** @internal Use `room.claim`. */
  constructor(
    private readonly core: Core,
    private readonly at: Place,
    private readonly attempt: <T>(make: () => Promise<T>) => Promise<T>,
  ) {
    queueMicrotask(this.follow) // React makes claims while it renders, when no listener may be called
  }

  /** @internal Call this when the entry has changed. @inMemory */
  follow = () => {
    const { core, at } = this
    this.count()
    const name = `claim ${placeId(at)}`
    if (core.self && core.entryAt(at)?.bound_to === core.self)
      core.lease.hold(name, { body: { do: 'locks', ...at }, left: () => this.left, keeps: this })
    else core.lease.drop(name)
  }

  /** For how many more milliseconds the entry is certain to stay, whatever has become of the last write. */
  private get left() {
    const { sent } = this
    const unanswered = sent ? sent.sentAt + (sent.endsAt - sent.sentAt) * 0.999 - now() : Infinity
    return Math.min(this.untilExpiry, unanswered)
  }

  /** For how many more milliseconds the entry is certain not to expire. */
  private get untilExpiry() {
    const expiry = this.core.entryAt(this.at)?.expires_at
    if (!expiry) return Infinity
    const { ahead, roundTrip } = this.core.connection
    const counted = this.counted?.expiry === expiry ? this.counted.until : Infinity
    return Math.min(counted, Date.parse(expiry) - ahead - roundTrip / 2) - now()
  }

  /** Counts the entry's time to live from before its write was sent. Unlike the room's clock, that cannot be late. */
  private count() {
    const { core, sent } = this
    const { at, by, rev, expires_at: expiry } = core.entryAt(this.at) ?? {}
    if (!sent || sent.replaces === rev) return
    this.sent = undefined
    if (!expiry || expiry === this.counted?.expiry || by?.peer !== core.self) return
    this.counted = { expiry, until: sent.sentAt + (Date.parse(expiry) - Date.parse(at!)) * 0.999, endsAt: sent.endsAt }
  }

  private get isEnding() {
    return this.untilExpiry < this.core.connection.roundTrip + lastMoment
  }

  /** The time to live that keeps the deadline. It aims at the same end each time, so that no safety margins add up. */
  private get keptTtl() {
    const { counted } = this
    const isCurrent = counted && counted.expiry === this.core.entryAt(this.at)?.expires_at
    return isCurrent ? counted.endsAt - now() : this.untilExpiry
  }

  /** Writes the claim as this peer's, and returns its time to live. It keeps its deadline, unless `ttl` ends sooner. */
  private bind(key: KeyDraft, value: unknown, ttl = Infinity) {
    const kept = key.writtenTtl ?? (key.exists && !this.isEnding ? this.keptTtl : Infinity)
    const ttl_ms = Math.min(ttl, Math.max(1, Math.round(kept)))
    key.set(value, { bind: true, ...(ttl_ms !== Infinity && { ttl_ms }) } as SetOptions)
    return ttl_ms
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
   * With `ttl`, the claim ends after so many milliseconds. Taking it again keeps its deadline, or starts a new
   * hold if the old one is just ending.
   */
  take = (value?: unknown, options?: { ttl?: number }): Promise<ClaimState<S>> =>
    this.attempt(async () => {
      // `onClick={take}` passes an event, which is not meant as the value.
      const own = value === undefined || isEvent(value) ? undefined : copy(value, this.at.key)
      if (!isEvent(value)) checkOptions('take', options, 'ttl')
      const ttl = options?.ttl
      if (ttl !== undefined && !(Number.isInteger(ttl) && ttl > 0))
        throw badRequest('ttl must be a positive whole number of milliseconds')
      warnOfShortTtl(ttl)
      const taken = await this.write((key, sending): ClaimState => {
        const { self } = this
        if (!self) throw badRequest('an observer cannot take a claim')
        const mine = key.isBoundTo(self.peer)
        const holder = this.holderOf(key.entry)
        if (key.exists && !mine && !isSamePerson(this.self, holder)) return { mine, holder }
        if (own !== undefined) sending(this.bind(key, own, ttl))
        else if (!mine || ttl || this.sent || this.isEnding)
          sending(this.bind(key, key.exists ? key.result() : (self.user ?? true), ttl))
        return { mine: true, holder: self }
      }).catch(e => {
        if (!isUnreadable(e)) throw e
        return this.mine ? this.getState() : { mine: false, holder: {} }
      })
      // The response may have taken longer than the grace period or the claim.
      return taken.mine && !this.mine ? this.getState() : (taken as ClaimState<S>)
    })

  /** Gives the claim back, if this client has it. `mine` ends when the request is sent. */
  release = (): Promise<void> =>
    this.attempt(() =>
      this.write((key, sending) => {
        if (!key.isBoundTo(this.core.self)) return
        key.delete()
        sending(0)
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
    void this.write(key => key.isBoundTo(holder.peer, this.core.self) && !this.isEnding && this.bind(key, key.result()))
  }

  /**
   * The write is not shown before its answer: both people in a race would see that they have won. So `run` is called
   * just before it is sent. It tells `sending` how much time the write leaves the claim.
   */
  private write<T>(run: (key: KeyDraft, sending: (ttl: number) => void) => T): Promise<T> {
    const { core, at } = this
    const fence = core.heldFences.get(placeId(at))
    let sent: Sent | undefined
    const attempt = (key: KeyDraft) =>
      run(key, ttl => {
        if (key.entry !== core.entryAt(at)) return // the page goes, and an earlier write is still under way
        this.sent = sent = { replaces: key.entry?.rev, sentAt: now(), endsAt: now() + ttl }
        queueMicrotask(this.follow) // no listener may be called within a transaction
      })
    return this.attempt(() =>
      core.writer
        .call(tx => attempt(tx.key(at, fence)), { optimistic: false })
        .catch((e: ConclaveError) => {
          if (this.sent === sent && e.retry !== 'unknown' && e.code !== 'unknown_outcome') {
            this.sent = undefined
            this.follow()
            core.emit('lease')
          }
          throw e
        }),
    )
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
