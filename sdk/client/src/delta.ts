import { type Obj, put } from './json.js'

/**
 * Returns a value with a delta of the servers applied. Unchanged parts keep their references, and `old` stays as it is.
 * docs/api.md describes the format. The servers send an object or array whole if it directly holds a number that
 * JavaScript rounds, so the digits that `parse` has noted are never lost here.
 */
export function patched(old: any, delta: any): unknown {
  if (Array.isArray(delta)) {
    if (delta.length < 2) return delta[0]
    return delta.flatMap((items, i) => (i % 3 === 2 ? [...old.slice(delta[i - 2], delta[i - 1]), ...items] : []))
  }
  const next = (Array.isArray(old) ? [...old] : { ...old }) as Obj
  for (const field of Object.keys(delta)) {
    const value = patched(next[field], delta[field])
    if (value === undefined) delete next[field]
    else put(next, field, value)
  }
  return next
}
