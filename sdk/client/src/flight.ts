// How waiting calls become one transaction.
import type { Call } from './call.js'
import type { ConclaveError } from './errors.js'
import type { Obj } from './json.js'
import { type Base, maxConditions, Transaction } from './transaction.js'

/** A transaction that is sent, and the calls for which it stands. @inMemory */
export interface Flight {
  calls: Call[]
  tx: Transaction
  results: unknown[]
  /** What each call has used: places, and operations that are not about an entry. */
  uses: unknown[][]
  operations?: Obj[]
  /** Its calls ran on an up-to-date local copy and wrote nothing, so only their fences need confirmation. */
  isFinal?: boolean
  answered?: boolean
  error?: ConclaveError
  /** Its session has ended, so its calls fail with this error instead of being repeated. */
  dropped?: ConclaveError
}

/** What one run of a call has returned or thrown. @inMemory */
export interface Run {
  result?: unknown
  thrown?: [unknown]
}

/** The part of the queue that `pack` needs. @inMemory */
export interface Packing {
  /** The state after all earlier flights. */
  base: Base
  /** No earlier flight is under way, so `base` has the outcomes of all earlier writes. */
  isFirst: boolean
  /** The last flight has to be sent again. */
  isRetry: boolean
  /** How long a transaction of several writes should be at most. */
  frameLength?: number
  attempt(tx: Transaction, call: Call): Run
  /** Records the outcome of a run that becomes part of the flight. This may fail the call. */
  note(tx: Transaction, call: Call, run: Run): void
  /** Reports whether a round trip may be spent on creating keys in the order of the calls. */
  maySplit(): boolean
  didSplit(): void
}

/**
 * Reports whether the function that has just run in `earlier` must not be applied after a later flight. That is so
 * if they may share a key, if `earlier` has a message or an atomic operation, or if the flight releases a lock or is no
 * transaction.
 */
export const mustPrecede = (earlier: Transaction, { tx, calls }: Flight): boolean =>
  earlier.laterOps.length + earlier.prefixCount + tx.prefixCount > 0 ||
  [...earlier.touched].some(id => tx.keys.has(id)) ||
  calls.some(c => c.sendAlone || c.isInternal)

const maxOperations = 100
const maxBytes = 1 << 20

/** Makes a flight of the first calls, as many as can go together and fit into a request. */
export function pack(waiting: Call[], packing: Packing): Flight {
  const first = waiting[0]
  const staysApart = (call: Call) => call.sendAlone || call.goesAlone
  const end = waiting.findIndex(
    (c, i) => i > 0 && (c.guards !== first!.guards || staysApart(c) || staysApart(first!)),
  )
  let calls = end < 0 ? waiting : waiting.slice(0, end)
  for (;;) {
    const flight = runAll(calls, packing)
    const { tx } = flight
    const body = tx.encode()
    calls = flight.calls
    const size = Math.max(tx.size, body.if?.length ?? 0) + tx.unchecked + (first?.guards?.length ?? 0)
    // Calls that overwrite each other would take more bytes in several frames.
    const length = (2 * body.then.length > calls.length && packing.frameLength) || maxBytes
    const fits = Math.min(length / JSON.stringify(body).length, tx.headroom)
    if (calls.length < 2 || (size <= maxConditions && fits >= 1)) return flight
    calls = calls.slice(0, Math.max(1, calls.length * Math.min(fits, size > maxConditions ? 0.5 : 0.9)))
  }
}

/**
 * Runs calls in order, until there are enough operations or one has to wait for the others.
 *
 * A call that throws or writes nothing may have done so only because the local copy is behind, so its reads are sent as
 * conditions. After one conflict, the copy is at least as new as the call. If it also has all earlier writes, the next
 * such run is final. Confirming it again would never end on a busy key (rule W13).
 */
function runAll(calls: Call[], packing: Packing): Flight {
  const flight: Flight = { calls: [], tx: new Transaction(packing.base), results: [], uses: [] }
  for (const call of calls) {
    const { length } = flight.calls
    const mayBeFinal = packing.isFirst && call.conflicts > 0 && (!length || flight.isFinal)
    if (flight.tx.size >= maxOperations || (flight.isFinal && !mayBeFinal)) break
    const tx = flight.isFinal ? new Transaction(packing.base) : flight.tx
    const before = tx.laterOps.length
    const run = call.settled ? {} : packing.attempt(tx, call)
    const isFinal = mayBeFinal && !tx.encode().then.length
    if (flight.isFinal && !isFinal) break
    const mustSplit = tx.hasGuessed || (tx.reorders && packing.maySplit())
    // Waiting for the earlier writes costs a round trip for each such call. After a success, the key may be quiet
    // again, so the conditions get one more try.
    const mustWait = !isFinal && call.conflicts > (packing.isRetry ? 0 : 1) && tx.hasOnlyRead
    if (length && (mustSplit || mustWait)) {
      if (mustSplit) packing.didSplit()
      return runAll(flight.calls, packing)
    }
    packing.note(tx, call, run)
    flight.calls.push(call)
    flight.results.push(run.result)
    flight.uses.push(call.settled ? [] : [...tx.touched, ...tx.laterOps.slice(before)])
    if (isFinal) {
      flight.isFinal = true
      flight.tx = new Transaction(packing.base) // without the conditions
    }
    if (mustSplit) break
  }
  return flight
}
