// What follows when the servers refuse a transaction. It stands for several calls, and each of them must get the
// outcome that it would have had alone. This file only decides; the queue in writer.ts carries the decision out.
import { type Call, isBlind } from './call.js'
import { ConclaveError, isHiddenConflict } from './errors.js'
import type { Flight } from './flight.js'
import { equal, type Obj } from './json.js'
import { unavailable } from './reach.js'
import { type Place, placeId } from './transaction.js'

/** What the decision needs to know about a refused flight. */
export type Refused = Pick<Flight, 'calls' | 'uses' | 'operations'> & Solo

/** @inMemory */
interface Solo {
  /** Returns the conditions that a call would have in a transaction of its own. */
  conditionsOf(call: Call): unknown
}

/** How carefully the queue sends. A transaction that is applied resets it. @inMemory */
export interface Pace {
  /** How many transactions in a row had to be sent again as they were. */
  retries: number
  /** How many calls the next transaction may have. */
  company?: number
}

/** What follows a refusal. Each call that has no outcome yet either fails or is repeated. @inMemory */
export interface Verdict {
  failures: [Call[], ConclaveError][]
  /** They go back to the head of the queue, in this order. */
  repeated: Call[]
  /**
   * Why they are repeated. `conflict`: the local copy was behind. `retry`: the same transaction may pass later.
   * `neighbour`: the refusal may have been that of another call.
   */
  cause?: 'conflict' | 'retry' | 'neighbour'
  /** From now on, each of these has a transaction of its own. */
  isolated?: Call[]
  /** These also go one by one, but all in the same round trip. */
  steps?: Call[]
  pace: Pace
}

/** After a refusal, only so many calls are tried together, so that later refusals do not hold up all of them. */
export const waryCompany = 32

/** @param limit - The refusal by a rate limit that has held the write up, if any. */
export const notApplied = (limit?: ConclaveError): ConclaveError =>
  unavailable(`no server has applied the write in time${limit ? `: ${limit.message}` : ''}`)

export const contentionError = (): ConclaveError =>
  new ConclaveError(
    'conflict',
    'others keep changing what it reads; use an atomic operation such as add, or a lock, whose queue is fair',
    'safe',
  )

/**
 * Decides which calls of a refused flight fail, which are repeated, and how those are grouped. It changes nothing.
 *
 * @param contention - The reading of the queue's contention clock.
 */
export function judge(flight: Refused, e: ConclaveError, pace: Pace, contention = 0): Verdict {
  const open = flight.calls.filter(c => !c.settled)
  const isFinal = isAtomicRefusal(flight, e)
  if (isOutdated(e) && !isFinal) return afterConflict(flight, open, pace, contention)
  // A patch that was made on an outdated value can have the wrong type.
  if (e.retry === 'safe' || (e.code === 'wrong_type' && !isFinal && pace.retries < 3))
    return { failures: [], repeated: open, cause: 'retry', pace: { ...pace, retries: pace.retries + 1 } }
  const isOfAll = e.retry !== 'never' || e.code === 'session_ended' || e.code === 'unknown_outcome'
  if (isOfAll || flight.calls.length < 2) return { failures: [[open, e]], repeated: [], pace }
  return afterRefusalOfOne(flight, open, e, pace)
}

function afterConflict(flight: Refused, open: Call[], pace: Pace, contention: number): Verdict {
  const { calls, uses } = flight
  // A call that has waited behind a busy key still gets three attempts of its own.
  const spent = open.filter(c => c.conflicts > 1 && c.contentionLimit! <= contention)
  // The servers do not say which condition has failed. So the cause is certain only if all calls use the same keys,
  // and depend on the same fields of them.
  const readsOf = (c: Call, i: number) => (isBlind(c) ? [] : JSON.stringify([uses[i], flight.conditionsOf(c)]))
  const bad = spent.length && new Set(calls.flatMap(readsOf)).size < 2 ? spent : []
  const repeated = without(open, bad)
  // The calls that read nothing must not share the conflicts of a later one.
  const blind = repeated.findIndex(c => !isBlind(c))
  return {
    failures: bad.length ? [[bad, contentionError()]] : [],
    repeated,
    cause: 'conflict',
    isolated: without(spent, bad),
    pace: { retries: bad.length ? 0 : pace.retries + 1, company: blind > 0 ? blind : pace.company },
  }
}

function afterRefusalOfOne(flight: Refused, open: Call[], e: ConclaveError, { retries, company }: Pace): Verdict {
  const { calls } = flight
  const bad = condemned(flight, e)
  const isTooLarge = /^(result|work)_bytes$/.test(e.details.limit as string)
  // The calls before a refused atomic operation were valid. Send them alone, or a later call would fail them again.
  const passed = isAtomicRefusal(flight, e) && calls.indexOf(bad[0]!)
  if (bad.length) company = passed || Math.min(calls.length - bad.length, waryCompany) || undefined
  else if (isTooLarge) company = calls.length >> 1
  const repeated = without(open, bad)
  return {
    failures: bad.length ? [[bad, e]] : [],
    repeated,
    cause: 'neighbour',
    isolated: bad.length || isTooLarge ? [] : repeated,
    steps: repeated.filter(c => c.isAtomic && e.details.reason === 'step'),
    pace: { retries, company },
  }
}

export function without(calls: Call[], others: Call[]): Call[] {
  const gone = new Set(others)
  return calls.filter(c => !gone.has(c))
}

/** Reports whether a write was made on a local copy that was behind, unless `isAtomicRefusal` says otherwise. */
export const isOutdated = (e: ConclaveError): boolean => e.code === 'conflict' && !isHiddenConflict(e)

/** Reports whether an atomic operation cannot be applied to the stored value. A newer local copy would not help. */
const isAtomicRefusal = ({ operations }: Refused, { code, details }: ConclaveError) =>
  /^(conflict|wrong_type)$/.test(code) &&
  /^(add|append|remove|update)$/.test(operations?.[details.index as number]?.do as string)

/**
 * Returns the calls that would certainly have had this refusal alone. The servers run the operations in order, so a
 * refused operation would usually also be refused if it were sent alone after the earlier writes. But one operation can
 * represent several calls.
 */
function condemned(flight: Refused, e: ConclaveError): Call[] {
  const { calls, uses, operations } = flight
  const { code, details } = e
  const op = operations?.[details.index as number]
  if (isAtomicRefusal(flight, e)) {
    // Equal calls that follow it directly would find the same value.
    const first = uses.findIndex(used => used.includes(op))
    let end = first + 1
    while (calls[first]!.isAtomic && calls[end]?.isAtomic && equal(uses[end], uses[first])) end++
    return calls.slice(first, end)
  }
  const isOfOneWrite =
    code === 'limit_exceeded'
      ? /^((value|message|session)_bytes|keys_per_store)$/.test(details.limit as string)
      : // The servers may judge a policy's `while` and `exists` without the writes before it, and a `step` with them.
        /^(forbidden|locked|stale_fence|bad_request)$/.test(code) &&
        !/^(condition|exists|step)$/.test(details.reason as string)
  if (!op || !isOfOneWrite) return []
  const place = placeId(op as unknown as Place)
  const users = calls.filter((_, i) => uses[i]!.some(used => used === op || used === place))
  if (users.length < 2) return users
  // A lock refuses all writes with the same fence, unless one of the calls releases it.
  if (!/^(locked|stale_fence)$/.test(code) || operations!.some(other => other.do === 'release')) return []
  return users.filter(c =>
    c.isAtomic ? (uses[calls.indexOf(c)]![1] as Obj).fence === op.fence : code === 'locked' && c.overwrites,
  )
}
