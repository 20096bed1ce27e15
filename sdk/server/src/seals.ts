// A write with an unknown outcome may still be on its way, for example in a paused node. A seal uses up the next number
// of its sequence, so that the cluster refuses it from then on. This is the rule H15 of writing-a-client.md.
import { ConclaveError } from '@conclave/client'
import { responseTimeout } from './call.js'
import type { Fetch } from './fetch.js'
import { hasCode } from './input.js'
import type { Sequence } from './sequences.js'
import { backoff, sleepInBackground, stopwatch } from './time.js'
import { bearer, isRevoked, revokedFor, type TokenOutcome } from './token-function.js'
import type { Transport } from './transport.js'

export const maxSeals = 4_096
/** The cluster forgets a sequence after this long. */
const lifetime = 600_000
const maxKeys = 256
/** Bounds the requests in flight. Each token needs its own. */
const maxRequests = 32
/** Writes are waiting, and a repeat does no harm. So the first attempt is short, and each failure doubles the next. */
const firstPatience = 1_000

/** A write that has ended with an unknown outcome. */
export interface AbandonedWrite {
  rooms: string[]
  sequence: Sequence
  transport: Transport
  /** That of its last attempt. A sequence belongs to the subject of the token. */
  authorization?: string
  /** Calls the token function in the context of the write. Absent if the token is fixed. */
  askForToken?: (patience: number) => TokenOutcome | Promise<TokenOutcome>
}

interface Seal extends AbandonedWrite {
  key: string
  age: () => number
  failures: number
}

/** The pending seals of a client. It sends them in rounds, and keeps no process alive between two of those. */
export class Seals {
  /** Oldest first. */
  private readonly pending = new Set<Seal>()
  /** Only the rooms with pending seals: how many those are, and the writes that wait for them. */
  private readonly rooms = new Map<string, { seals: number; waiters: Set<() => void> }>()
  private isSending = false

  add(write: AbandonedWrite): void {
    this.pending.add({ ...write, key: write.sequence.sealKey(), age: stopwatch(), failures: 0 })
    for (const name of write.rooms) {
      const room = this.rooms.get(name) ?? { seals: 0, waiters: new Set() }
      room.seals++
      this.rooms.set(name, room)
    }
    if (this.pending.size > maxSeals) this.end(this.pending.values().next().value!)
    if (!this.isSending) void this.sendAll()
  }

  /** Returns one of these rooms that has a pending seal. */
  blockedRoom(rooms: string[]): string | undefined {
    return this.rooms.size ? rooms.find(name => this.rooms.has(name)) : undefined
  }

  /** Waits until a blocked room has no pending seal. Returns false after `patience` milliseconds. */
  wait(room: string, patience: number): Promise<boolean> {
    const { waiters } = this.rooms.get(room)!
    return new Promise(resolve => {
      const wake = (isSealed = true) => {
        waiters.delete(wake)
        clearTimeout(timer)
        resolve(isSealed)
      }
      const timer = setTimeout(wake, Math.max(0, patience), false)
      waiters.add(wake)
    })
  }

  /** Lets the writes go ahead. Returns false if the seal had ended already. */
  private end(seal: Seal): boolean {
    if (!this.pending.delete(seal)) return false
    for (const name of seal.rooms) {
      const room = this.rooms.get(name)!
      if (--room.seals) continue
      this.rooms.delete(name)
      for (const wake of room.waiters) wake()
    }
    return true
  }

  private async sendAll(): Promise<void> {
    this.isSending = true
    while (this.pending.size) {
      const pauses = await Promise.all(this.nextRound().map(group => this.send(group)))
      const pause = Math.max(0, ...pauses)
      if (pause) await sleepInBackground(pause)
    }
    this.isSending = false
  }

  /** Returns the seals for each request. Those that have failed most often come last, so that they starve no others. */
  private nextRound(): Seal[][] {
    for (const seal of this.pending) if (seal.age() >= lifetime) this.end(seal)
    const groups: Seal[][] = []
    const byToken = new Map<string | undefined, Seal[]>()
    for (const seal of [...this.pending].sort((a, b) => a.failures - b.failures)) {
      const group = byToken.get(seal.authorization)
      if (group && group.length < maxKeys) {
        group.push(seal)
      } else if (groups.length < maxRequests) {
        const next = [seal]
        groups.push(next)
        byToken.set(seal.authorization, next)
      }
    }
    return groups
  }

  /** Makes one attempt, and returns the pause that it needs before the next one. */
  private async send(group: Seal[]): Promise<number> {
    const { failures } = group.at(-1)!
    const patience = Math.min(firstPatience * 2 ** failures, responseTimeout)
    // What is thrown cannot be retried, and the write's caller knows already that its outcome is unknown.
    const result = await postWithValidToken(group, patience).catch(() => undefined)
    if (result instanceof ConclaveError && result.retry !== 'never') {
      for (const seal of group) seal.failures++
      return Number(result.details.retry_after_ms ?? 0) + backoff(failures)
    }
    const isSealed = !!result && !(result instanceof ConclaveError)
    for (const seal of group) if (this.end(seal) && isSealed) seal.sequence.giveBack()
    return 0
  }
}

/** Sends seals that have one token. If that has expired or was revoked, they get a new one. */
async function postWithValidToken(group: Seal[], patience: number): Promise<object> {
  const result = await post(group, patience)
  const { askForToken } = group[0]!
  if (!askForToken || !hasCode(result, 'unauthenticated') || result.retry !== 'never') return result
  if (isRevoked(result)) await sleepInBackground(revokedFor)
  const token = await askForToken(patience)
  if (token instanceof ConclaveError) return token
  for (const seal of group) seal.authorization = token && bearer(token)
  return post(group, patience)
}

function post(group: Seal[], patience: number): Promise<object> {
  const { transport, authorization } = group[0]!
  const headers = { 'Content-Type': 'application/json', ...(authorization && { Authorization: authorization }) }
  const body = JSON.stringify({ keys: group.map(seal => seal.key) })
  return transport.attemptOnce({ method: 'POST', path: '/v1/seals', headers, body }, patience, 'sealed')
}

const shared = new WeakMap<Fetch, Map<string, Seals>>()

/** Returns the seals for these servers. Backends share them, because an app may create one for each request. */
export function sealsFor(fetch: Fetch, servers: string[]): Seals {
  const name = [...new Set(servers)].sort().join()
  const ofFetch = shared.get(fetch) ?? new Map<string, Seals>()
  const seals = ofFetch.get(name) ?? new Seals()
  shared.set(fetch, ofFetch.set(name, seals))
  return seals
}
