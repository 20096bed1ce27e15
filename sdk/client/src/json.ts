import { badRequest } from './errors.js'

/** An object of JSON, not an array. */
export type Obj = Record<string, unknown>

/** Reports whether a value is an object or an array. */
export const isContainer = (v: unknown): v is object => typeof v === 'object' && v !== null
export const isObject = (v: unknown): v is Obj => isContainer(v) && !Array.isArray(v)
// biome-ignore lint/suspicious/noPrototypeBuiltins: Safari before 15.4 has no Object.hasOwn
export const has = (o: object, k: PropertyKey) => Object.prototype.hasOwnProperty.call(o, k)

/** The length of a text in UTF-8. React Native has no `TextEncoder` before 0.74. */
export function byteLength(text: string): number {
  let bytes = text.length
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit > 0x7f) bytes += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2
  }
  return bytes
}

/** Options of the app go into a request as they are. Refuses those that would fail later, when it is written. */
export function checkJSON(options: object) {
  try {
    JSON.stringify(options)
  } catch (e) {
    throw badRequest(`an option is not JSON: ${e}`)
  }
}

/** Sets a member, also one with the name `__proto__`. */
export function put(o: Obj, k: string, v: unknown) {
  if (k === '__proto__') Object.defineProperty(o, k, { value: v, writable: true, enumerable: true, configurable: true })
  else o[k] = v
}

export function getOrMake<K, V>(map: Map<K, V>, k: K, make: () => V): V {
  let v = map.get(k)
  if (v === undefined) map.set(k, (v = make()))
  return v
}

/**
 * Copies a value as JSON would write it. Members that are `undefined` are left out. What JSON would change silently is
 * refused: `NaN`, infinity, functions, and `undefined` in an array. `read` returns each member.
 */
export function copy<T>(value: T, at = 'the value', read = (o: any, k: string) => o[k], depth = 0): T {
  if (depth > 128) throw badRequest(`${at.slice(0, 80)}… is nested too deeply, or contains itself`)
  switch (typeof value) {
    case 'string':
    case 'boolean':
      return value
    case 'number':
      if (Number.isFinite(value)) return value
      break
    case 'object': {
      if (value === null) return value
      if (Array.isArray(value))
        return Array.from(value, (_, i) => copy(read(value, `${i}`), `${at}[${i}]`, read, depth + 1)) as T
      const json = (value as Obj).toJSON
      if (typeof json === 'function') return copy(json.call(value), at, read, depth + 1)
      const prototype = Object.getPrototypeOf(value)
      if (prototype && Object.getPrototypeOf(prototype)) break // a Map, a Promise or an instance of a class
      const result: Obj = {}
      for (const k of Object.keys(value)) {
        const v = read(value, k)
        if (v !== undefined) put(result, k, copy(v, `${at}.${k}`, read, depth + 1))
      }
      return result as T
    }
  }
  const name = typeof value === 'number' ? value : typeof value === 'object' ? value!.constructor?.name : typeof value
  throw badRequest(`${at} is ${name}, which JSON does not have`)
}

/** Freezes a value with all of its parts, so that nobody changes the local copy by mistake. */
export function freeze<T>(value: T): T {
  if (isContainer(value) && !Object.isFrozen(value)) {
    Object.values(Object.freeze(value)).forEach(freeze)
  }
  return value
}

/** The kind of a value, as JSON has it. */
export const kind = (v: unknown) => (v === null ? 'null' : Array.isArray(v) ? 'array' : typeof v)

/**
 * Returns `next`, but with every part of `old` that is equal, also in the order of its fields. So an equal value keeps
 * its reference.
 */
export function reuse<T>(old: unknown, next: T): T {
  if (old === next || !isContainer(next) || kind(old) !== kind(next) || inexact.has(next) || inexact.has(old as Obj))
    return next
  const a = old as Obj
  const b = next as Obj
  const keys = Object.keys(b)
  const before = Object.keys(a)
  let equal = keys.length === before.length && keys.every((k, i) => k === before[i])
  for (const k of keys) {
    const v = has(a, k) ? reuse(a[k], b[k]) : b[k]
    if (!has(a, k) || v !== a[k]) equal = false
    if (v !== b[k] && !Object.isFrozen(b)) put(b, k, v)
  }
  return equal ? (old as T) : next
}

export const equal = (a: unknown, b: unknown): boolean => {
  if (a === b) return true
  if (!isContainer(a) || !isContainer(b) || kind(a) !== kind(b)) return false
  const keys = Object.keys(a)
  return keys.length === Object.keys(b).length && keys.every(k => has(b, k) && equal((a as Obj)[k], (b as Obj)[k]))
}

// Numbers that JavaScript cannot hold exactly, like 12345678901234567890. They are shown rounded. The objects and
// arrays that have some directly are noted here with the digits of these members: writing them back would change them.
const inexact = new WeakMap<object, Map<string, string>>()
const marker = `inexact ${Math.random()}` // no value has a member of this name
const tokens = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g

/** Reports whether a member is or contains a rounded number of at least this magnitude. */
export function isRounded(holder: any, member: string | number, least = 0): boolean {
  const value = holder[member]
  if (isContainer(value)) return Object.keys(value).some(k => isRounded(value, k, least))
  return !!exactNumber(holder, `${member}`) && Math.abs(value) >= least
}

/** From here on, a rounded number has lost more than a part of its fraction. */
export const unsafe = 2 ** 53

/** Reports whether an object or array has a rounded number anywhere. */
export const isInexact = (o: unknown) => isRounded([o], 0)

/**
 * Returns the digits that the servers have for a member of an object or array, if JavaScript has rounded that number.
 * Otherwise it returns `undefined`. The object must be one of a room, such as an entry, or of `parseJSON`.
 *
 * `change` keeps those digits while you edit other fields of the draft. A fraction that you copy, as in `{ ...value }`,
 * is written as the double that you saw. `change` refuses to read a rounded integer, and `add` returns `NaN` for one.
 */
export const exactNumber = (holder: object, member: string): string | undefined => inexact.get(holder)?.get(member)

/** Returns a member for `stringify`. If it is a rounded number, it gets its digits back. */
export const unround = (holder: Obj, member: string): unknown =>
  exactNumber(holder, member) ? marker + exactNumber(holder, member) : holder[member]

/** Like `JSON.stringify`, with the digits of `unround`. */
export const stringify = (value: object) => JSON.stringify(value).replace(RegExp(`"${marker}([-+.\\w]+)"`, 'g'), '$1')

/** Whether `parse` also notes numbers that JavaScript only spells differently, like 2.500 and -0. */
export let keepsSpelling = false

/** For the console, which shows values as they are stored, and writes none back. */
export function keepSpelling() {
  keepsSpelling = true
}

/** Parses an object in JSON, such as an HTTP response, and notes the numbers that it has to round. */
export function parse(text: string): Obj {
  if (!keepsSpelling && !/[\d.]{16}|\d[eE][+-]?\d/.test(text)) return JSON.parse(text)
  const normal = keepsSpelling ? String : decimal
  let found = false
  const marked = text.replace(tokens, token => {
    if (token[0] === '"' || normal(token) === normal(String(Number(token)))) return token
    found = true
    return `{"${marker}":"${token}"}`
  })
  const frame = JSON.parse(marked)
  if (found) unmark(frame)
  return frame
}

function unmark(o: Obj) {
  for (const [k, v] of Object.entries(o)) {
    if (!isContainer(v)) continue
    if (has(v, marker)) {
      const digits = (v as Obj)[marker] as string
      put(o, k, Number(digits))
      inexact.set(o, (inexact.get(o) ?? new Map()).set(k, digits))
    } else unmark(v as Obj)
  }
}

/** Writes a decimal number in one way only: its digits without zeros at the ends, and an exponent. */
function decimal(token: string): string {
  const [, sign, whole, part = '', exponent = '0'] = /^(-?)(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?$/.exec(token) ?? []
  if (whole === undefined) return token
  const digits = (whole + part).replace(/^0+/, '')
  const short = digits.replace(/0+$/, '')
  return short && `${sign}${short}e${Number(exponent) - part.length + digits.length - short.length}`
}
