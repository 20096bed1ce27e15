import { now } from './clock.js'
import type { Core } from './core.js'
import type { ConclaveError } from './errors.js'
import { copy, equal, reuse } from './json.js'
import type { By, RoomEvent } from './replica.js'

export const presenceTopic = '~presence'
/** The shortest time between two values of one peer, in milliseconds. */
const interval = 50

/** The values that peers show each other without storing them. Nodes send the last ones to whoever connects. */
export class Presence {
  private readonly values = new Map<string, unknown>()
  private list?: Map<string, unknown>
  private own?: unknown
  private timer?: ReturnType<typeof setTimeout>
  private sentAt = -Infinity
  /** The servers have refused the last value. The app is told once, since cursors move all the time. */
  private forbidden = false

  constructor(private readonly core: Core) {
    core.on(`message ${presenceTopic}`, (data: unknown, { peer }: By) => {
      if (!peer || !core.replica.peers.has(peer)) return
      this.values.set(peer, reuse(this.values.get(peer), data))
      this.changed()
    })
    core.on('peers', () => {
      for (const peer of this.values.keys()) if (!core.replica.peers.has(peer)) this.values.delete(peer)
      const { list } = this
      const shown = this.shown()
      if (list ? list.size !== shown.size || [...shown.keys()].some(p => !list.has(p)) : shown.size) this.changed()
    })
    core.on('status', status => (status === 'connected' ? this.send() : status === 'closed' && this.stop()))
    core.on('snapshot', () => this.retry()) // a new policy comes with a snapshot
    core.on('event', (e: RoomEvent) => {
      if (e.type === 'peer' && e.peer.peer === core.self) this.retry()
    })
  }

  /** The values of the others, by peer. It is the same map until something changes. */
  get others(): ReadonlyMap<string, unknown> {
    return (this.list ??= this.shown())
  }

  private shown() {
    return new Map([...this.values].filter(([peer]) => this.core.isOther(this.core.replica.peers.get(peer))))
  }

  private changed() {
    this.list = undefined
    this.core.emit('presence')
  }

  set(value: unknown) {
    const own = copy(value, 'presence')
    if (equal(own, this.own)) return
    this.own = own
    this.send()
  }

  private retry() {
    if (this.forbidden) this.send()
  }

  private send(pause = this.sentAt + interval - now()) {
    if (this.own === undefined || this.core.connection.status !== 'connected') return
    this.timer ??= setTimeout(() => this.transmit(), Math.max(0, pause))
  }

  private transmit() {
    const { core } = this
    this.stop()
    this.sentAt = now()
    const body = { do: 'send', topic: presenceTopic, data: this.own, ephemeral: true } as const
    core.connection.request(body, { once: true }).then(
      () => (this.forbidden = false),
      (e: ConclaveError) => {
        // Without another try, the others would keep an outdated value until the next change.
        if (e.retry === 'safe') return this.send(Number(e.details.retry_after_ms ?? 10 * interval))
        if (core.connection.status !== 'connected') return
        if (e.code !== 'forbidden' || !this.forbidden) core.report(e)
        this.forbidden ||= e.code === 'forbidden'
      },
    )
  }

  private stop() {
    clearTimeout(this.timer)
    this.timer = undefined
  }
}
