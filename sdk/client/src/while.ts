import { badRequest, ConclaveError } from './errors.js'
import { copy, equal, isObject } from './json.js'
import type { KeyOf } from './room-type.js'
import type { Base, Place, Transaction } from './transaction.js'

/** The option with which a write says what the user saw. */
export interface WhileOption<S = Record<string, any>> {
  /**
   * The write is applied only while these keys of the same store have these values, such as `{ round: 3 }`. Otherwise
   * it rejects with `conflict`, whose `details` have the `key` and the reason `while`. An absent key matches its
   * default, `null` and `undefined`. The keys must be watched and readable. The compiler does not check the values of
   * key families, because it forgets to which family a computed key belongs.
   */
  while?: {
    readonly [K in KeyOf<S>]?: Record<never, never> extends Record<K, true> ? unknown : S[K] | null | undefined
  }
}

/** Returns a function that reads the keys of `while` in a transaction, and throws if one has another value. */
export function precondition(values: unknown, placeOf: (key: string) => Place, base: Base) {
  if (values === undefined) return undefined
  if (!isObject(copy(values, 'while'))) throw badRequest('while: must be an object')
  const wanted = Object.entries(values!).map(([key, value]) => [placeOf(key), copy(value ?? null)] as const)
  return (tx: Transaction) => {
    for (const [at, value] of wanted) {
      const { key } = at
      const found = tx.peek(at)
      tx.key(at).isInWhile = true
      if (!equal(value, found ?? null) && !(found === undefined && equal(value, base.defaultAt(at))))
        throw new ConclaveError('conflict', `the key ${key} has another value`, 'never', { key, reason: 'while' })
    }
  }
}
