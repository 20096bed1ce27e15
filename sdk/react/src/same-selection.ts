/**
 * Reports whether two results of a selector are equal one level deep, so that the earlier one can be kept. An instance
 * of an unknown class may have private state, so it counts as new whenever the room's state has changed.
 */
export function sameSelection(a: unknown, b: unknown, stateChanged: boolean): boolean {
  if (Object.is(a, b)) return true
  if (typeof a !== 'object' || typeof b !== 'object' || !a || !b) return false
  const prototype = Object.getPrototypeOf(a)
  if (prototype !== Object.getPrototypeOf(b)) return false
  if (a instanceof Date) return Object.is(a.getTime(), (b as Date).getTime())
  if (a instanceof Set) return sameItems([...a], [...(b as Set<unknown>)])
  if (a instanceof Map) return sameItems([...a].flat(), [...(b as Map<unknown, unknown>)].flat())
  const isPlain = Array.isArray(a) || !prototype || !Object.getPrototypeOf(prototype)
  if (!isPlain && (stateChanged || !Object.keys(a).length)) return false
  return sameItems(Object.entries(a).flat(), Object.entries(b).flat())
}

const sameItems = (a: unknown[], b: unknown[]) => a.length === b.length && a.every((item, i) => Object.is(item, b[i]))
