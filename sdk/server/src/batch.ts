// Automatic batching: the requests of one turn of the event loop go to a node as one `POST /v1/batch`. This is below
// the queue and the retries, to which a part of a batch looks like any other attempt.
import { type Attempt, type BatchKind, isForFramework, type Outgoing, type Send, senderFor } from './attempt.js'
import { decodeBatch, encodeBatch, encodePart, mustGoAlone, showsWorkingRoute } from './batch-format.js'
import { Part } from './batch-part.js'
import type { Fetch, FetchResponse } from './fetch.js'
import type { Kind } from './queue.js'
import { canShare } from './runtime.js'

/** The calls in flight fill several batches, so that the nodes work on one while this process reads another. */
const maxParts = 32
/** For the writes of one key, whose batches cannot overlap. */
export const maxOrderedParts = 64
/** In UTF-16 code units, of which each takes up to three bytes. A node refuses a part of more than 32 KiB. */
const maxPartLength = 8 << 10
export const maxBatchLength = 128 << 10
/** After a batch has failed, requests go alone for a pause that grows with each failure in a row. */
const firstPause = 250
const longestPause = 60_000

export const batchKinds: Record<Kind, BatchKind> = {
  reads: 'reads',
  writes: 'writes',
  locked: 'writes',
  acquires: 'writes',
  renewals: 'renewals',
  releases: 'releases',
}

/** Returns the length of a request in a batch, or `Infinity` if it is too large for one. */
export function partLength(path: string, body = ''): number {
  const length = path.length + body.length
  return length > maxPartLength ? Infinity : length
}

/** The requests of one kind with one token. */
interface Group {
  name: string
  authorization?: string
  /** The next batch, and the length of its parts. */
  parts: Part[]
  length: number
  /** How many requests have not ended, including those of the next batch. */
  open: number
}

const batchers = new WeakMap<Fetch, Map<string, Batcher>>()

/** Returns what sends requests to a server. Backends share it, because an app may create many of them. */
export function batchingSender(fetch: Fetch, server: string): Batcher | { send: Send } {
  if (!canShare()) return { send: senderFor(fetch, server) }
  const ofFetch = batchers.get(fetch) ?? new Map<string, Batcher>()
  const batcher = ofFetch.get(server) ?? new Batcher(senderFor(fetch, server))
  batchers.set(fetch, ofFetch.set(server, batcher))
  return batcher
}

/**
 * Batches the requests to one server. It does not ask for the feature `batch`, because a proxy may refuse the route, or
 * spread requests over old and new nodes. Instead, it follows the rule H8 of writing-a-client.md.
 */
export class Batcher {
  /** By kind and token. Only groups with open requests are here. */
  private readonly groups = new Map<string, Group>()
  /** The last pause of each kind, until one of its batches succeeds. */
  private readonly pauses = new Map<BatchKind, { until: number; length: number }>()

  constructor(private readonly sendAlone: Send) {}

  send(request: Outgoing): Attempt {
    const isLarge = partLength(request.path, request.body) === Infinity
    if (!request.batch || isLarge || this.isPaused(request.batch)) return this.sendAlone(request)
    const group = this.groupOf(request.batch, request.headers.Authorization)
    // A lone request does not even wait for the end of the turn.
    if (!group.open) return this.track(group, this.sendAlone(request))
    const part = new Part(request, encodePart(request, group.authorization), this.sendAlone)
    this.join(group, [part])
    return part
  }

  /** Sends some parts in the same batch, and in this order. They were encoded for a batch with this `Authorization`. */
  sendTogether(parts: Part[], authorization?: string): void {
    if (!parts.length) return
    const group = this.groupOf(kindOf(parts), authorization)
    const length = parts.reduce((sum, part) => sum + part.json.length, group.length)
    if (group.parts.length + parts.length > maxParts || length > maxBatchLength) this.flush(group)
    this.join(group, parts)
  }

  private groupOf(kind: BatchKind, authorization?: string): Group {
    const name = `${kind} ${authorization}`
    return this.groups.get(name) ?? { name, authorization, parts: [], length: 0, open: 0 }
  }

  private track(group: Group, attempt: Attempt): Attempt {
    if (group.open++ === 0) this.groups.set(group.name, group)
    const ended = () => {
      group.open--
      if (group.open === 0) this.groups.delete(group.name)
      else if (group.open === group.parts.length) this.flush(group) // an app's tests may have faked setImmediate
    }
    attempt.response.then(ended, ended)
    return attempt
  }

  private join(group: Group, parts: Part[]): void {
    for (const part of parts) {
      this.track(group, part)
      group.parts.push(part)
      group.length += part.json.length
    }
    const isFull = group.parts.length >= maxParts || group.length > maxBatchLength
    if (isFull || group.open === group.parts.length) this.flush(group)
    else if (group.parts.length === parts.length) Object(globalThis).setImmediate(() => this.flush(group))
  }

  private flush(group: Group): void {
    const parts = group.parts.filter(part => part.isWanted())
    group.parts = []
    group.length = 0
    if (parts.length > 1) void this.sendBatch(parts, group.authorization)
    else parts[0]?.goAlone()
  }

  /** Gives each part its outcome. */
  private async sendBatch(parts: Part[], authorization?: string): Promise<void> {
    let attempt: Attempt | undefined
    try {
      const body = encodeBatch(parts.map(part => part.json))
      const headers = { 'Content-Type': 'application/json', ...(authorization && { Authorization: authorization }) }
      attempt = this.sendAlone({ method: 'POST', path: '/v1/batch', headers, body })
      Part.sentIn(attempt, parts)
      const response = await attempt.response
      this.distribute(response, await response.text(), parts)
    } catch (error) {
      this.pause(kindOf(parts))
      for (const part of parts) {
        if (!attempt || isForFramework(error)) part.goAlone()
        else part.fail(error)
      }
    }
  }

  private distribute(response: FetchResponse, text: string, parts: Part[]): void {
    const replies = response.ok ? decodeBatch(text, parts.length) : undefined
    if (replies) {
      this.pauses.delete(kindOf(parts))
      for (const [i, reply] of replies.entries()) {
        if (mustGoAlone(reply)) parts[i]!.goAlone()
        else parts[i]!.answer(reply)
      }
      return
    }
    // After a refusal no part has run. Any other response means for each part what it would have meant alone.
    const { ok, status, headers } = response
    const isRefused = status >= 300 && status < 500 && status !== 429
    if (!isRefused || !showsWorkingRoute(text)) this.pause(kindOf(parts))
    for (const part of parts) {
      if (isRefused) part.goAlone()
      else part.answer({ ok, status, headers, text: async () => text })
    }
  }

  isPaused(kind: BatchKind): boolean {
    const pause = this.pauses.get(kind)
    return !!pause && performance.now() < pause.until
  }

  private pause(kind: BatchKind): void {
    if (this.isPaused(kind)) return // batches that fail together count once
    const length = Math.min(4 * (this.pauses.get(kind)?.length ?? 0) || firstPause, longestPause)
    this.pauses.set(kind, { until: performance.now() + length, length })
  }
}

const kindOf = (parts: Part[]) => parts[0]!.request.batch!
