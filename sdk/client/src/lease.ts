import { now } from './clock.js'
import type { Connection } from './connection.js'
import type { ConclaveError } from './errors.js'
import type { RequestOf } from './protocol.js'

/** A linearizable read that shows whether the servers still count something as this peer's. @inMemory */
interface Probe {
  body: RequestOf<'validate' | 'locks'>
  /** Called if `validate` says that the grant is over. */
  invalid?(): void
  /** The milliseconds until a claim's deadline. It is removed when the listeners know that it has passed. */
  left?(): number
  /** Keeps a claim from being garbage collected until it has dropped its probe. */
  keeps?: object
}

/**
 * How long this peer may trust its locks and claims. The servers keep them for one grace period after they have seen
 * the connection end, which may be long before this client notices. So trust counts from the time at which the last
 * confirmed request was sent, and ends a little before the grace period does. While the peer holds something, a probe
 * renews the lease after each third of its term.
 */
export class Lease {
  /** The lease has run out, and the listeners know. Others may have what this peer had. */
  private lapsed = false
  private grace = 15_000
  private until = 0
  private confirmedAt = -Infinity
  private askedAt = -Infinity
  private dueAt = Infinity
  private timer?: ReturnType<typeof setTimeout>
  private readonly probes = new Map<string, Probe>()
  private ended = false

  constructor(
    private readonly connection: Connection,
    private readonly changed: () => void,
    private readonly isDetached: () => boolean,
  ) {}

  /** Probes cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
  private get term() {
    return this.grace < 1_000 ? 3_000 : this.grace * 0.9
  }

  /** Reports whether the peer must assume that it has lost its locks and claims. */
  get over() {
    return this.lapsed || (now() >= this.until && !this.excused)
  }

  /** Reports whether the peer holds something that it may still trust. */
  get holds() {
    return this.probes.size > 0 && !this.over
  }

  /**
   * No probe has failed: none was sent, because nothing was held, or because a hidden tab's timers are throttled. The
   * page has kept receiving frames, so it was not frozen. It may ask the servers before it gives up.
   */
  private get excused() {
    return this.askedAt <= this.confirmedAt && this.connection.isLively
  }

  /** Reports whether a request that was sent at this time says enough about the present. */
  covers(sentAt: number) {
    return now() - sentAt < this.term / 2
  }

  /** How long after its `acquire` a grant needs no confirmation, even if it had to wait. */
  get third() {
    return this.term / 3
  }

  hold(name: string, probe: Probe) {
    // The request that got it counts as the first probe. Later writes do not: they do not show that a lock is held.
    if (!this.probes.size) this.askedAt = Math.max(this.askedAt, this.confirmedAt)
    this.probes.set(name, probe)
    this.check()
  }

  drop(name: string) {
    if (this.probes.delete(name)) this.check()
  }

  /** The servers have served a request of this peer, which was sent at this time or later. */
  confirm(sentAt: number) {
    if (this.ended || sentAt <= this.confirmedAt || this.isDetached()) return
    this.confirmedAt = sentAt
    this.until = Math.max(this.until, sentAt + this.term)
    this.setLapsed(this.lapsed && now() >= this.until)
    this.check()
  }

  /** The servers have welcomed this peer. What it holds may have been taken meanwhile, so it asks at once. */
  connected(helloSentAt: number, grace = this.grace) {
    this.grace = grace
    if (!this.lapsed || !this.probes.size) this.confirm(helloSentAt)
    this.ask()
    this.check()
  }

  disconnected() {
    this.until = Math.min(this.until, now() + this.grace)
    this.check()
  }

  /** Ends the lease now, because this client is no longer the peer that had it. With `forGood` it is never renewed. */
  end(forGood = false) {
    this.ended ||= forGood
    this.until = 0
    this.setLapsed(true)
    this.check()
  }

  /** Frames arrive on time even where timers do not. */
  tick() {
    if (now() >= this.dueAt) this.check()
  }

  private check() {
    clearTimeout(this.timer)
    this.dueAt = Infinity
    if (this.ended || !this.probes.size) return
    const time = now()
    if (this.over) this.setLapsed(true)
    else if (time >= this.until) this.until = time + Math.min(2_000, this.term)
    const askAt = () => this.askedAt + this.third
    if (time >= askAt()) this.ask()
    this.dueAt = Math.min(this.lapsed ? Infinity : this.until, askAt() > time ? askAt() : Infinity)
    for (const probe of [...this.probes.values()]) {
      const left = probe.left?.() ?? Infinity
      if (left > 0) this.dueAt = Math.min(this.dueAt, time + left)
      else {
        probe.left = undefined
        this.changed()
      }
    }
    clearTimeout(this.timer) // a listener may have called this method again
    if (this.dueAt < Infinity && !this.ended) this.timer = setTimeout(() => this.check(), this.dueAt - time)
  }

  private ask() {
    if (this.connection.status !== 'connected' || !this.probes.size) return
    const sentAt = (this.askedAt = now())
    for (const probe of this.probes.values()) {
      this.probe(probe.body, { once: true }).then(
        valid => {
          if (!valid) probe.invalid?.()
          this.confirm(sentAt)
        },
        () => undefined, // only a response confirms the lease
      )
    }
  }

  /**
   * Sends a probe, and resolves to false if its grant is over. A peer that has lost its rights to the key may not
   * validate, and asks with a renewal.
   */
  async probe(body: Probe['body'], options: Parameters<Connection['request']>[1]) {
    try {
      const ok = await this.connection.request(body, options)
      return !('valid' in ok) || ok.valid
    } catch (e) {
      if ((e as ConclaveError).code !== 'forbidden' || body.do !== 'validate') throw e
    }
    try {
      return !!(await this.connection.request({ ...body, do: 'renew' }, options))
    } catch (e) {
      if ((e as ConclaveError).code !== 'not_holder') throw e
      return false
    }
  }

  private setLapsed(lapsed: boolean) {
    if (lapsed === this.lapsed) return
    this.lapsed = lapsed
    this.changed()
  }
}
