import { now } from './clock.js'

const minPatience = 400
const maxPatience = 3_000
const pingTimeout = 5_000
const movesForgotten = 60_000

/** The connection. @inMemory */
export interface Watched {
  roundTrip(): number
  /** When the oldest request that should have a response was sent. */
  dueSince(): number
  /** For how long a ping may have to wait behind the requests. */
  backlog(): number
  sendPing(): void
  /** Starts to look for another server, and returns a function that ends this. */
  startSearch(): () => void
  dropSocket(): void
}

/** Notices that a socket has fallen silent: it pings, then looks for another server, and at last gives up. */
export class Liveness {
  /** The servers send a frame at least so often. */
  private pingEvery = 0
  private heardAt = 0
  /** Finite from a ping until the next frame. */
  private giveUpAt = Infinity
  private searchAt = Infinity
  private endSearch?: () => void
  /** Without a connection, no time is early enough to set the timer. */
  private checkAt = -Infinity
  private timer?: ReturnType<typeof setTimeout>
  private moves = 0
  private movedAt = -Infinity

  constructor(private readonly watched: Watched) {}

  /** Reports whether frames have kept arriving. */
  get isLively() {
    return now() - this.heardAt < 1.25 * this.pingEvery
  }

  /** Reports whether a ping is waiting for its response. */
  get isInDoubt() {
    return this.giveUpAt < Infinity
  }

  private get recentMoves() {
    return now() < this.movedAt + movesForgotten ? this.moves : 0
  }

  /** It doubles with each move, because a large frame on a slow link looks like silence on every socket. */
  private get patience() {
    return Math.min(maxPatience, Math.max(minPatience, 4 * this.watched.roundTrip()) * 2 ** this.recentMoves)
  }

  connected(pingEvery: number) {
    this.pingEvery = pingEvery
    this.checkAt = Infinity
    this.expect()
  }

  disconnected() {
    this.heard()
    this.checkAt = -Infinity
    clearTimeout(this.timer)
  }

  heard() {
    this.heardAt = now()
    this.giveUpAt = this.searchAt = Infinity
    this.endSearch?.()
    this.endSearch = undefined
  }

  /** A request has been sent. */
  expect() {
    this.checkBy(now() + this.patience)
  }

  /** Sends a ping unless one is under way, and gives up if nothing arrives within the timeout. */
  probe(timeout: number) {
    const leavesAt = now() + this.watched.backlog()
    if (this.giveUpAt === Infinity) {
      this.searchAt = leavesAt + this.patience
      this.watched.sendPing()
    }
    this.giveUpAt = Math.min(this.giveUpAt, leavesAt + timeout)
    this.checkBy(Math.min(this.searchAt, this.giveUpAt))
  }

  moved() {
    this.moves = this.recentMoves + 1
    this.movedAt = now()
  }

  private checkBy(time: number) {
    if (time >= this.checkAt) return
    clearTimeout(this.timer)
    this.checkAt = time
    this.timer = setTimeout(() => this.check(), Math.ceil(time - now()))
  }

  private check() {
    const { heardAt, watched } = this
    const time = now()
    this.checkAt = Infinity
    if (time >= this.giveUpAt) return watched.dropSocket()
    if (time >= this.searchAt) {
      this.searchAt = Infinity
      this.endSearch = watched.startSearch()
    }
    if (this.giveUpAt < Infinity) return this.checkBy(Math.min(this.searchAt, this.giveUpAt))
    const pingAt = Math.min(Math.max(heardAt, watched.dueSince()) + this.patience, heardAt + this.pingEvery + 1_000)
    if (time >= pingAt) this.probe(pingTimeout)
    else this.checkBy(pingAt)
  }
}
