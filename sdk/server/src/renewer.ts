import { ConclaveError } from '@conclave/client'
import { type Attempt, type Send, senderFor } from './attempt.js'
import type { Lease } from './lease.js'
import { interpret } from './outcome.js'
import { maxInFlight } from './queue.js'
import { canShare } from './runtime.js'
import { stopwatch } from './time.js'
import { bearer } from './token-function.js'
import type { Transport } from './transport.js'

const maxBytes = 32 * 1024
const envelope = '{"locks":[]}'
/** The least time between two turns, in milliseconds. */
const shortestStep = 62.5
/** Timers stop while the machine sleeps, so the clocks are compared this often. */
const clockCheck = 1_000

/** Returns the time between the turns that a lease can have. Powers of two let different TTLs share turns too. */
function turnStep(ttl: number): number {
  let step = shortestStep
  while (2 * step <= ttl / 12) step *= 2
  return step
}

const shortestTtl = (leases: Lease[]) =>
  leases.reduce((least, { ttl, ended }) => (ended ? least : Math.min(least, ttl)), Infinity)

/** Lets old leases watch their expiry. The others have time until their token or their request is slow. */
function watchOld(leases: Lease[]) {
  for (const lease of leases) if (lease.age() > 0.4 * lease.ttl) lease.check()
}

function addTo<K, V>(lists: Map<K, V[]>, key: K, item: V) {
  if (!lists.get(key)?.push(item)) lists.set(key, [item])
}

/** Returns nothing unless a list has ascending indexes of so many locks. */
function indexSet(list: unknown[] | undefined, locks: number): Set<unknown> | undefined {
  const isIndex = (n: unknown, i: number) => Number.isInteger(n) && Number(n) >= Number(list?.[i - 1] ?? 0) && Number(n) < locks
  return list?.every(isIndex) ? new Set(list) : undefined
}

const renewers = new WeakMap<Transport, Renewer>()

/** Returns nothing where the requests that a runtime serves must share no timer. */
export function renewerOf(transport: Transport): Renewer | undefined {
  if (canShare() && !renewers.has(transport)) renewers.set(transport, new Renewer(transport))
  return renewers.get(transport)
}

/**
 * Renews the locks of a backend together, by the rules N1 to N4 of writing-a-client.md. It is only a shortcut: whatever
 * it does not renew, the lease renews alone. Its timer runs only while it has leases.
 */
export class Renewer {
  /** The leases by the time of their turn, which counts from `start`. */
  private readonly turns = new Map<number, Set<Lease>>()
  private readonly start = performance.now()
  private timer?: ReturnType<typeof setTimeout>
  private firesAt = Infinity
  /** Returns how long the machine has slept since the timer was started. */
  private slept = () => 0
  private readonly senders: Send[] = []
  private requests = 0

  constructor(private readonly transport: Transport) {}

  /** Adds a lease to the last turn before it is due. */
  add(lease: Lease): void {
    const step = turnStep(lease.ttl)
    const left = lease.untilDue()
    const time = Math.floor((performance.now() - this.start + left) / step) * step
    const turn = this.turns.get(time) ?? new Set()
    this.turns.set(time, turn.add(lease))
    lease.onEnd = () => {
      turn.delete(lease)
      if (!turn.size) this.turns.delete(time)
      if (!this.turns.size) this.stop()
    }
    if (time < this.firesAt) this.arm(time)
  }

  private stop() {
    clearTimeout(this.timer)
    this.firesAt = Infinity
  }

  private arm(time: number) {
    const now = performance.now()
    if (this.firesAt === Infinity) {
      const age = stopwatch()
      this.slept = () => age() - (performance.now() - now)
    }
    clearTimeout(this.timer)
    this.firesAt = Math.min(time, now - this.start + clockCheck, this.firesAt)
    this.timer = setTimeout(() => this.takeTurn(), Math.max(0, Math.ceil(this.firesAt - (now - this.start))))
  }

  /** Renews the leases whose turn has come. After the machine has slept, that is all of them. */
  private takeTurn() {
    const now = this.slept() > shortestStep ? Infinity : performance.now() - this.start
    const due: Lease[] = []
    for (const [time, turn] of this.turns) {
      if (time > now) continue
      this.turns.delete(time)
      for (const lease of turn) {
        lease.onEnd = undefined
        due.push(lease)
      }
    }
    this.stop()
    if (this.turns.size) this.arm(Math.min(...this.turns.keys()))
    watchOld(due)
    if (due.length === 1) due[0]!.renewAlone()
    else if (due.length) this.groupByToken(due)
  }

  /** Sends the leases as their tokens arrive, so that a slow token holds up only its own lease. */
  private groupByToken(due: Lease[]) {
    const waiting = new Set(due)
    const take = (lease: Lease) => {
      const wasWaiting = waiting.delete(lease)
      if (!waiting.size) clearTimeout(late)
      return wasWaiting
    }
    const giveUp = (lease: Lease) => take(lease) && lease.renewAlone()
    const late = setTimeout(() => waiting.forEach(giveUp), Math.min(shortestTtl(due) / 5, clockCheck))
    const ready = new Map<string, Lease[]>()
    const flush = () => {
      for (const [authorization, leases] of ready) this.send(leases, authorization)
      ready.clear()
    }
    const authorize = async (lease: Lease) => {
      const token = await lease.inContext(() => this.transport.options.token(lease.room))
      const authorization = token ? bearer(token) : ''
      if (!take(lease)) return
      if (!ready.size) setTimeout(flush)
      addTo(ready, authorization, lease)
    }
    for (const lease of due) authorize(lease).catch(() => giveUp(lease))
  }

  /** Splits leases that have one token into requests. */
  private send(all: Lease[], authorization: string) {
    watchOld(all) // the event loop may have been blocked since their turn
    const leases = all.filter(lease => !lease.ended)
    // With a token for each room, thousands of small requests would each take a connection. Single renewals queue.
    if (leases.length <= (this.requests < maxInFlight ? 1 : maxInFlight)) {
      for (const lease of leases) lease.renewAlone()
      return
    }
    for (let from = 0, to = 0; from < leases.length; from = to) {
      let bytes = envelope.length + leases[to++]!.item.bytes
      for (; to < leases.length && bytes + 1 + leases[to]!.item.bytes <= maxBytes; to++) {
        bytes += 1 + leases[to]!.item.bytes
      }
      this.renew(leases.slice(from, to), authorization)
    }
  }

  /**
   * Sends one request, and repeats it until a response decides, or all of its leases have ended. Each attempt stays
   * open for a TTL, because a late response still counts. On a slow link, the leases last only through those.
   */
  private renew(leases: Lease[], authorization: string) {
    const { transport } = this
    const body = `{"locks":[${leases.map(lease => lease.item.text).join()}]}`
    this.requests++
    const open = new Set<Attempt>()
    let [attempts, running] = [0, leases.length]
    let wasRepeated = false
    let timer: ReturnType<typeof setTimeout>
    const watch = () => {
      for (const lease of leases) lease.check()
    }
    const slow = setTimeout(watch, Math.min(shortestTtl(leases) / 5, clockCheck))
    const finish = () => {
      this.requests--
      running = 0
      clearTimeout(timer)
      clearTimeout(slow)
      for (const lease of leases) lease.onEnd = undefined
    }
    const hangUp = () => {
      for (const attempt of open) attempt.abort()
    }
    const onEnd = () => {
      if (--running) return
      finish()
      hangUp()
    }
    for (const lease of leases) lease.onEnd = onEnd

    const attempt = async () => {
      const [number, node, age] = [++attempts, transport.current, stopwatch()]
      const ttl = shortestTtl(leases)
      const repeatIn = (ms: number, isUnanswered = false) => {
        clearTimeout(timer)
        timer = setTimeout(() => {
          wasRepeated ||= isUnanswered
          transport.leave(node)
          void attempt()
        }, ms)
      }
      repeatIn(transport.repeats.pause(ttl, wasRepeated), true)
      const listed = await this.exchange(node, body, authorization, open, ttl)
      const outcome = listed === 'unavailable' ? listed : indexSet(listed, leases.length)
      if (outcome instanceof Set) {
        transport.repeats.roundTrip = age()
        for (const [i, lease] of leases.entries()) if (!outcome.has(i)) lease.extend(age)
      }
      if (!running) return
      if (outcome === 'unavailable') {
        const allHaveFailed = number % Math.max(2, transport.servers.length) === 0
        if (number === attempts) repeatIn(allHaveFailed ? Math.min(ttl / 30, 1_000) : 0)
        return
      }
      finish()
      if (number === attempts) hangUp()
      for (const [i, lease] of leases.entries()) {
        if (outcome && !outcome.has(i)) lease.carryOn()
        else lease.renewAlone()
      }
    }
    void attempt()
  }

  /** Returns the list of the locks that were not renewed, or nothing after a response that is not this route's. */
  private async exchange(node: number, body: string, authorization: string, open: Set<Attempt>, ttl: number) {
    const server = this.transport.servers[node]!
    const headers = { 'Content-Type': 'application/json', ...(authorization && { Authorization: authorization }) }
    let attempt: Attempt | undefined
    let isSilent = false
    const limit = setTimeout(() => {
      isSilent = true
      attempt?.abort()
    }, ttl)
    try {
      this.senders[node] ??= senderFor(this.transport.options.fetch, server)
      attempt = this.senders[node]({ method: 'POST', path: '/v1/renewals', headers, body })
      open.add(attempt)
      const response = await attempt.response
      const result = interpret(server, response, await response.text(), 'not_renewed')
      // A proxy's own page has the code `unavailable` too, but only its 429 is safe to repeat.
      if (result instanceof ConclaveError) {
        return response.status === 503 && result.retry === 'safe' ? 'unavailable' : undefined
      }
      const { not_renewed } = result as { not_renewed: unknown }
      return Array.isArray(not_renewed) ? (not_renewed as unknown[]) : undefined
    } catch (error) {
      return isSilent || attempt?.isUnsent(error) ? 'unavailable' : undefined
    } finally {
      clearTimeout(limit)
      if (attempt) open.delete(attempt)
    }
  }
}
