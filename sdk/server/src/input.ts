import { ConclaveError } from '@conclave/client'

export const badRequest = (message: string) => new ConclaveError('bad_request', message)

export const hasCode = (error: unknown, ...codes: string[]): error is ConclaveError =>
  error instanceof ConclaveError && codes.includes(error.code)

/** Encodes a name as one segment of a path. `fetch` would resolve `.` and `..`, and so reach another route. */
export function segment(what: string, name: string): string {
  if (typeof name !== 'string' || /^\.{0,2}$|\p{Surrogate}/u.test(name)) {
    throw badRequest(`${JSON.stringify(name)} is not the name of a ${what}`)
  }
  return encodeURIComponent(name)
}

/** Like `JSON.stringify`, but rejects the values that it would silently turn into `null` or `{}`. */
export function toJSON(value: unknown): string {
  try {
    if (isPlain(value, 0)) return JSON.stringify(value) // a replacer is several times slower
    return JSON.stringify(value, (field, v) => {
      const lossy = typeof v === 'number' ? !Number.isFinite(v) : v instanceof Map || v instanceof Set
      if (lossy || typeof v === 'function' || v instanceof Promise || isOpaqueBuiltIn(v)) {
        throw new TypeError(`${field ? `the field ${JSON.stringify(field)}` : 'it'} is ${describe(v)}`)
      }
      return v
    })
  } catch (error) {
    throw badRequest(`the value is not JSON: ${(error as Error).message}`)
  }
}

/** Reports whether a value has only what JSON has. It gives up on deep values, which may be cyclic. */
function isPlain(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value)
  if (typeof value !== 'object' || value === null) return typeof value !== 'function' && typeof value !== 'bigint'
  const isContainer = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype
  if (!isContainer || depth > 16 || 'toJSON' in value) return false
  if (Array.isArray(value)) return value.every(item => isPlain(item, depth + 1))
  for (const field in value) if (!isPlain(value[field as keyof object], depth + 1)) return false
  return true
}

export const tagOf = (value: unknown) => Object.prototype.toString.call(value).slice(8, -1)

/** Reports whether a value is of a built-in type whose content JSON does not see, such as an `Error` or `Headers`. */
function isOpaqueBuiltIn(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const tag = tagOf(value)
  if (tag === 'Object' || tag.endsWith('Array')) return false // a typed array is `{}` only if it is empty
  return (tag in globalThis || /Generator$|Iterator|^Intl\./.test(tag)) && JSON.stringify(value) === '{}'
}

function describe(v: object | number) {
  if (typeof v === 'number') return v
  const name = v.constructor?.name || tagOf(v)
  return `${/^[AEIO]/.test(name) ? 'an' : 'a'} ${name}`
}

/** Returns a deep copy of a value as the servers will store it. */
export function copy<T>(value: T): T {
  if (value === undefined) throw badRequest('the value is undefined; to remove a key, use delete')
  return typeof value === 'string' ? value : JSON.parse(toJSON(value))
}

/** Reports whether a value is a generator, whose body runs only when somebody iterates over it. */
export const isGenerator = (value: unknown): boolean => /^(Async)?Generator$/.test(tagOf(value))

/** Rejects a generator function, whose body would run only after the lock or the transaction has ended. */
export function refuseGenerator(work: unknown): void {
  if (tagOf(work).endsWith('GeneratorFunction')) throw badRequest('the function must not be a generator')
}
