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
  /** Who needs the own value: everybody, or only these peers. */
  private audience: 'all' | string[] = []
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
    core.on('status', status => (status === 'connected' ? this.send('all') : status === 'closed' && this.stop()))
    core.on('snapshot', () => this.retry()) // a new policy comes with a snapshot
    core.on('event', (e: RoomEvent) => {
      if (e.type !== 'peer') return
      if (e.peer.peer === core.self) this.retry()
      // Nodes of earlier releases remember no values, so peers tell a newcomer themselves while they are few.
      else if (/^(joined|attached)$/.test(e.state) && !core.nodeFeatures.includes('presence'))
        if (core.replica.peers.size <= 100) this.send([e.peer.peer])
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
    this.send('all')
  }

  private retry() {
    if (this.forbidden) this.send('all')
  }

  private send(to: 'all' | string[], pause = this.sentAt + interval - now()) {
    if (this.own === undefined || this.core.connection.status !== 'connected') return
    this.audience = to === 'all' || this.audience === 'all' ? 'all' : [...this.audience, ...to]
    this.timer ??= setTimeout(() => this.transmit(), Math.max(0, pause))
  }

  private transmit() {
    const { audience, core } = this
    this.stop()
    this.sentAt = now()
    const to = audience === 'all' ? undefined : { peers: audience }
    const body = { do: 'send', topic: presenceTopic, data: this.own, to, ephemeral: true } as const
    core.connection.request(body, { once: true }).then(
      () => (this.forbidden = false),
      (e: ConclaveError) => {
        // Without another try, the others would keep an outdated value until the next change.
        if (e.retry === 'safe') return this.send(audience, Number(e.details.retry_after_ms ?? 10 * interval))
        if (core.connection.status !== 'connected') return
        if (e.code !== 'forbidden' || !this.forbidden) core.report(e)
        this.forbidden ||= e.code === 'forbidden'
      },
    )
  }

  private stop() {
    clearTimeout(this.timer)
    this.timer = undefined
    this.audience = []
  }
}
