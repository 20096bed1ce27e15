import { ConclaveError } from '@conclave/client'
import {
  type Attempt,
  direct,
  failedToConnect,
  fetchOptions,
  isForFramework,
  lacksFiles,
  type Outgoing,
  type Send,
  timeoutHint,
} from './attempt.js'
import { Batcher, batchingSender } from './batch.js'
import { OrderedBatch, returned } from './batch-ordered.js'
import { type Call, longestTimeout, type Ordering } from './call.js'
import type { Fetch } from './fetch.js'
import { badRequest } from './input.js'
import { Liveness } from './liveness.js'
import { type QueuedWrite, WriteOrder } from './order.js'
import { interpret } from './outcome.js'
import { type Queues, queuesFor } from './queue.js'
import { type Renewal, Repeats } from './repeats.js'
import { RunningCall } from './running-call.js'
import { canShare } from './runtime.js'
import { Seals, sealsFor } from './seals.js'
import { backoff, sleep, stopwatch, unlessAborted } from './time.js'

export interface TransportOptions {
  servers: string | string[]
  token: (room: string) => string | undefined | Promise<string | undefined>
  /** Asking for the token again would not help. */
  isTokenFixed?: boolean
  timeout: number
  fetch: Fetch
}

/** How many milliseconds an attempt gets for its response. */
interface Patience {
  usual: number
  /** The limit while the attempt may still be waiting for a DNS lookup. */
  most: number
}

/** A retry that takes longer than this no longer keeps the next one waiting. */
const longestTurn = 1_000

/** Reports whether another node may do better. It has no open connections, and new ones may be slow or impossible. */
const blamesNode = ({ code, details }: ConclaveError) =>
  code !== 'rate_limited' &&
  code !== 'unauthenticated' &&
  details.reason !== 'slow_connection' &&
  details.reason !== 'no_files'

/** Sends the attempts of a backend's calls, and chooses their nodes. */
export class Transport {
  readonly servers: string[]
  /** The index of the node in use. It moves on when that node fails. */
  current: number
  readonly liveness: Liveness
  readonly queues?: Queues
  private readonly ordering?: Ordering
  readonly repeats = new Repeats()
  private readonly senders: ReturnType<typeof batchingSender>[] = []
  /** When each node has last served a request. */
  private readonly servedAt: number[] = []
  /** When the present turn of a retry on each node ends. See `takeTurn`. */
  private readonly turnEnds: number[] = []
  /** The locks that are held. One whose session this backend ends itself does not count as lost. */
  readonly grants = new Set<{ room: string; endedHere: boolean }>()

  constructor(readonly options: TransportOptions) {
    this.servers = [options.servers ?? []]
      .flat()
      .flatMap(s => String(s).split(','))
      .map(s => s.trim().replace(/\/+$/, ''))
    if (!this.servers.length || !this.servers.every(s => /^https?:\/\/[^/\s@]+(\/\S*)?$/.test(s))) {
      throw badRequest('servers: must be one or more URLs that begin with http:// or https://, without a password')
    }
    if (!(options.timeout > 0 && options.timeout <= longestTimeout)) {
      throw badRequest(`timeout: must be from 1 to ${longestTimeout} milliseconds, not ${options.timeout}`)
    }
    this.current = Math.floor(Math.random() * this.servers.length)
    this.liveness = new Liveness(this.servers, options.fetch)
    this.queues = queuesFor(this.servers)
    if (canShare()) this.ordering = { writes: new WriteOrder(), seals: sealsFor(options.fetch, this.servers) }
  }

  /** Returns the order of a new handle's writes. On edge runtimes, one request must not wait for another's write. */
  orderOfHandle(): Ordering {
    return this.ordering ?? { writes: new WriteOrder(), seals: new Seals() }
  }

  /** Repeats a request until it has a final response or its time is up. */
  async request<T>(room: string, roomPath: string, call: Call): Promise<T> {
    const running = new RunningCall(this, room, roomPath, call)
    try {
      const result = running.run() as Promise<T>
      return await (call.signal ? unlessAborted(call.signal, result) : result)
    } finally {
      // These are the request of a wait's previous round, or the other attempts of a renewal.
      if (!call.renewal?.hasLaterAttempts) for (const attempt of running.open) attempt.abort()
    }
  }

  /** Sends a request that needs no slot to the node in use, and returns what `exchange` does. */
  async attemptOnce(request: Outgoing, patience: number, returns: string): Promise<object> {
    const node = this.current
    const result = await this.exchange(node, request, { usual: patience, most: patience }, { returns }, new Set())
    if (result instanceof ConclaveError && result.retry !== 'never') this.leaveAfter(result, node)
    return result
  }

  /** Returns a batch for the writes of one key, unless they must go one by one. */
  orderedBatch(first: QueuedWrite, authorization?: string): OrderedBatch | undefined {
    const sender = this.senderTo(this.current)
    const takesBatches = sender instanceof Batcher && !sender.isPaused('writes')
    return takesBatches ? new OrderedBatch(sender, this.current, first, authorization) : undefined
  }

  private senderTo(node: number): ReturnType<typeof batchingSender> {
    this.senders[node] ??= batchingSender(this.options.fetch, this.servers[node]!)
    return this.senders[node]
  }

  /** Sends an attempt of a single renewal, and each of its repeats to the next node. They share the call's slot. */
  renew(renewal: Renewal, first: number, send: (node: number) => Promise<object>): Promise<object> {
    let node = first
    return this.repeats.untilAnswered(renewal, isRepeat => {
      if (isRepeat) {
        this.leave(node)
        node = this.current
      }
      return send(node)
    })
  }

  /**
   * Lets retries go to a node one at a time, so that each finds an idle connection. Otherwise `fetch` would open new
   * ones, with a slow lookup for each. It waits for at most `patience` milliseconds, and returns a function that ends
   * the turn. It polls, because Workers let requests share no promise.
   */
  async takeTurn(node: number, patience: number): Promise<(() => void) | undefined> {
    if (direct in this.options.fetch) return undefined // `nodeFetch` shares its lookups
    const waited = stopwatch()
    while (performance.now() < (this.turnEnds[node] ?? 0) && waited() < patience) await sleep(backoff(0))
    const end = performance.now() + longestTurn
    this.turnEnds[node] = end
    return () => {
      if (this.turnEnds[node] === end) this.turnEnds[node] = 0
    }
  }

  leaveAfter(error: ConclaveError, node: number): void {
    if (blamesNode(error)) this.leave(node)
  }

  leave(node: number): void {
    if (this.current === node) this.current = (node + 1) % this.servers.length
  }

  /** Sends one attempt, and returns the response's body or the error. It throws what no retry could fix. */
  async exchange(
    node: number,
    request: Outgoing,
    patience: Patience,
    call: Pick<Call, 'returns' | 'sawSession'>,
    open: Set<Attempt>,
    inBatch?: Send,
  ): Promise<object> {
    const server = this.servers[node]!
    const began = performance.now()
    let attempt: Attempt | undefined
    let gaveUp: 'silent' | 'late' | undefined
    const checkTime = () => {
      const left = Math.min(began + patience.most, this.dueAt(attempt, began, patience.usual)) - performance.now()
      if (left >= 1) {
        timer = setTimeout(checkTime, Math.min(left, 500))
        return
      }
      gaveUp = 'late'
      attempt?.abort()
    }
    let timer = setTimeout(checkTime, patience.usual)
    const unwatch = this.liveness.watch(node, successor => {
      if (this.current === node) this.current = successor
      gaveUp = 'silent'
      attempt?.abort()
    })
    try {
      attempt = inBatch ? inBatch(request) : this.senderTo(node).send(request)
      open.add(attempt)
      const response = await attempt.response
      this.liveness.heardFrom(node)
      const session = call.sawSession && response.headers?.get('Conclave-Session')
      if (session) call.sawSession?.(session)
      if (response.ok) this.servedAt[node] = performance.now()
      return interpret(server, response, await response.text(), call.returns ?? 'rev')
    } catch (error) {
      if (error === returned) return returned
      const retry = (attempt ? attempt.isUnsent(error) : failedToConnect(error)) ? 'safe' : 'unknown'
      if (gaveUp === 'silent') {
        return new ConclaveError('unavailable', `${server} has fallen silent`, retry, { reason: 'silent' })
      }
      if (isForFramework(error) || !canBuild(server, request)) throw error
      const step = attempt?.resolvedAt === Infinity ? 'the lookup of its name' : 'it'
      const late = `${step} took more than ${Math.round(performance.now() - began)} ms`
      const reason = gaveUp ? late + timeoutHint(this.options.fetch, server) : (Object(error).cause ?? error)
      // If the node has served others meanwhile, a retry can use their connections. The next node has none.
      const slow = gaveUp && (this.servedAt[node] ?? 0) > began ? { reason: 'slow_connection' } : undefined
      const details = lacksFiles(error) ? { reason: 'no_files' } : slow
      return new ConclaveError('unavailable', `no response from ${server}: ${reason}`, retry, details)
    } finally {
      clearTimeout(timer)
      if (attempt) open.delete(attempt)
      unwatch()
    }
  }

  /**
   * Returns when to give up an attempt. The time of a DNS lookup does not count, because a retry would only start
   * another lookup. `fetch` does not report when a lookup ends, so we assume that it lasts until any node responds.
   */
  private dueAt(attempt: Attempt | undefined, began: number, patience: number): number {
    if (attempt?.resolvedAt !== undefined) return Math.max(began, attempt.resolvedAt) + patience
    return this.liveness.areAllSilent(began) ? Infinity : began + patience
  }
}

/** Reports whether the runtime accepts a request. Workers with an older compatibility date refuse `cache`. */
function canBuild(server: string, request: Outgoing): boolean {
  try {
    return !!new Request(server + request.path, fetchOptions(request))
  } catch {
    return false
  }
}
