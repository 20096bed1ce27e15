import { badRequest } from './errors.js'
import type { Flight } from './flight.js'
import type { Guard } from './lock.js'
import type { Transaction } from './transaction.js'

export interface CallOptions {
  /**
   * How long the write may take, in milliseconds. After conflicts, it can take 2 s more. Default: the room's
   * `deadline`, or else 10,000.
   */
  deadline?: number
  /** `false`: the local copy shows the write only when the servers have applied it. */
  optimistic?: boolean
  /** @internal The `deadline` of the room or of `useValue`. It applies if the call has none of its own. */
  defaultDeadline?: number
}

/** What the queue knows about a write besides its function. @inMemory */
export interface Traits {
  /** Sends a request that is not a transaction. It goes alone, once, in this call's turn, and never rejects. */
  sendAlone?: () => Promise<unknown>
  /** The locks that must be held when it is applied. Only calls with the same list go together. */
  guards?: Guard[]
  /** The place that it writes, if it reads nothing. */
  overwrites?: string
  /** It is one atomic operation, and resolves to the value that the servers return for it. */
  isAtomic?: boolean
  /** Runs before the function, and throws unless the keys of the option `while` have their values. */
  precondition?: (tx: Transaction) => void
  /** It is not one of the app's writes, but must stay in order with them. */
  isInternal?: boolean
}

/** One of the app's writes. Its function builds the operations, and runs again whenever the state changes. */
/** @inMemory */
export interface Call extends Traits {
  run(tx: Transaction): unknown
  /** See `Room.setAuthor`. */
  madeBy?: unknown
  /** How many conflicts it has had. After the first one, the local copy is at least as new as the call. */
  conflicts: number
  /** With a default deadline: the reading of the queue's contention clock at which it gives up. */
  contentionLimit?: number
  /** A conflict or a refusal has held it up, its own or that of an earlier write. */
  wasDelayed?: boolean
  /** It shares no transaction, so that a refusal is certain to be its own. */
  goesAlone?: boolean
  /** It is an atomic operation from a transaction that a policy's `step` has refused. */
  isStep?: boolean
  /** What its last run has thrown. The local copy may be outdated, so the error is final only after a response. */
  thrown?: [unknown]
  /** Later flights that may have been applied while this call was refused. See `mustPrecede`. */
  overtakenBy?: Flight[]
  optimistic: boolean
  settled: boolean
  resolve(value: unknown): void
  reject(e: unknown): void
  until: number
  timer?: ReturnType<typeof setTimeout>
}

/** Reports whether a call reads nothing, and so cannot be the cause of a conflict. */
export const isBlind = (call: Call): boolean => !!(call.overwrites || call.isAtomic) && !call.precondition

/** Rejects a default deadline that is negative, NaN or not a number. */
export function checkDeadline(deadline: unknown): void {
  if (deadline != null && !(typeof deadline === 'number' && deadline >= 0))
    throw badRequest('deadline: must be a number of milliseconds')
}
