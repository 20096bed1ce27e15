import { inexactError } from './draft.js'
import { badRequest } from './errors.js'
import { copy, equal, has, isObject, isRounded, type Obj, unround } from './json.js'
import type { KeyOf } from './room-type.js'

/** The field names that lead into nested objects, such as `['votes', 'pizza']`. */
export type Path = readonly string[]

/** The type of the field at a path, or `never` if there is no such field. */
export type FieldAt<V, P extends Path> = P extends readonly [infer Name, ...infer Rest extends Path]
  ? unknown extends V
    ? V
    : Name extends keyof NonNullable<V>
      ? FieldAt<NonNullable<V>[Name], Rest>
      : never
  : V

/** What can be added to a value: a number if it is one, and otherwise nothing. */
export type AmountFor<V> = unknown extends V ? number : V extends number ? number : never

/** The items that can be appended to a value, or removed from it. */
export type ItemsFor<V> = unknown extends V ? readonly unknown[] : V extends readonly (infer I)[] ? readonly I[] : never

/** What `update` takes for a value: some fields of an object, and otherwise a whole value. */
export type UpdateFor<V> = V extends readonly unknown[] ? V : V extends object ? Partial<V> : NonNullable<V>

/** The options of `remove`, which `add` and `append` have too. */
export interface PathOption<P extends Path = Path> {
  /** Works on this field of an object, instead of the whole value. It needs the `read` permission. */
  path?: readonly [...P]
}

/** The options of `add`. Beyond a bound, the call rejects with `conflict` and the reason `bound`. */
export interface AddOptions<P extends Path = Path> extends PathOption<P> {
  /** The least sum that is accepted. */
  min?: number
  /** The greatest sum that is accepted. */
  max?: number
}

/** The options of `append`. Beyond `maxLength`, the call rejects with `conflict` and the reason `bound`. */
export interface AppendOptions<P extends Path = Path> extends PathOption<P> {
  /** Leaves out the items that the list already has. */
  unique?: boolean
  /** The most items that the list may have afterwards. */
  maxLength?: number
}

/**
 * The atomic operations of a transaction. They make it depend on nothing. Only the servers know their results, so the
 * function cannot use such a key in another way afterwards. Beyond a bound, the whole transaction is refused.
 */
export interface TxOperations<S> {
  /** Adds to a number. */
  add<K extends KeyOf<S>, P extends Path = []>(key: K, by: AmountFor<FieldAt<S[K], P>>, options?: AddOptions<P>): void
  /** Appends items to a list. */
  append<K extends KeyOf<S>, P extends Path = []>(
    key: K,
    items: ItemsFor<FieldAt<S[K], P>>,
    options?: AppendOptions<P>,
  ): void
  /** Removes all items from a list that equal one of these. */
  remove<K extends KeyOf<S>, P extends Path = []>(
    key: K,
    items: ItemsFor<FieldAt<S[K], P>>,
    options?: PathOption<P>,
  ): void
  /** Sets some fields of an object. */
  update<K extends KeyOf<S>>(key: K, fields: UpdateFor<S[K]>): void
}

export type Verb = keyof TxOperations<object>

/** Returns an operation in the form of the protocol, without its key. */
export function operation(verb: Verb, operand: unknown, options: object = {}): Obj {
  const { deadline, defaultDeadline, optimistic, maxLength, ...rest } = options as Obj
  const field = verb === 'add' ? 'by' : verb === 'update' ? 'value' : 'values'
  if (verb === 'add' ? typeof operand !== 'number' : verb !== 'update' && !Array.isArray(operand))
    throw badRequest(`${verb} needs ${verb === 'add' ? 'a number' : 'an array of items'}`)
  if (operand === null) throw badRequest('update would replace the value with null; use set for that')
  if (!Array.isArray(rest.path ?? [])) throw badRequest('path must be an array of field names')
  // The servers compare all digits, so an item from the room must go back with those that it came with.
  const own = copy(operand, undefined, verb === 'remove' ? unround : undefined)
  return { ...copy({ max_length: maxLength, ...rest }, 'options'), do: verb, [field]: own }
}

/** Refuses to remove an item that equals a stored one only after rounding, which the servers would not find. */
export function checkRemoval(op: Record<string, any>, list: any) {
  for (const name of op.path ?? []) list = list?.[name]
  if (Array.isArray(list) && list.some((item, i) => isRounded(list, i) && isIn(op.values, item))) throw inexactError()
}

const isIn = (list: unknown[], item: unknown) => list.some(other => equal(other, item))

/** Returns the initial value to send for a key's default. It is left out if the servers would assume it anyway. */
export function initialFor(op: Obj, fallback: unknown): unknown {
  return equal(fallback, op.path || op.do === 'update' ? {} : op.do === 'add' ? 0 : []) ? undefined : (fallback ?? undefined)
}

/** Returns what the servers will make of a value, or `undefined` if they will leave it as it is. */
export function predict(op: Record<string, any>, old: any, path: Path = op.path ?? []): unknown {
  const [name, ...rest] = path
  if (name !== undefined) {
    if (old !== undefined && !isObject(old)) return undefined
    const field = predict(op, old && has(old, name) ? old[name] : undefined, rest)
    return field === undefined ? field : { ...old, [name]: field }
  }
  if (op.do === 'update') {
    if (Array.isArray(old) && Array.isArray(op.value)) return [...old, ...op.value]
    return isObject(old) && isObject(op.value) ? { ...old, ...op.value } : op.value
  }
  if (op.do === 'add') {
    const sum = (old ?? 0) + op.by
    return Number.isFinite(sum) && !(sum < op.min || sum > op.max) ? sum : undefined
  }
  if (old !== undefined && !Array.isArray(old)) return undefined
  if (op.do === 'remove') return old?.filter((item: unknown) => !isIn(op.values, item))
  const list = [...(old ?? [])]
  for (const item of op.values) if (!op.unique || !isIn(list, item)) list.push(item)
  return list.length > op.max_length ? undefined : list
}
