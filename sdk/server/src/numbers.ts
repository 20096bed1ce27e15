// Numbers with more digits than JavaScript can hold, such as the exact sums of `add`.
import { exactNumber } from '@conclave/client'
import { badRequest, copy } from './input.js'

let marker: string | undefined // made on first use, since some runtimes have no random numbers while they load

/** Reports whether a rounded number has lost more than a part of its fraction, or is in an array, whose items move. */
export const hasFragileNumber = (holder: object, inArray = false): boolean =>
  Object.entries(holder).some(([field, value]) =>
    value && typeof value === 'object'
      ? hasFragileNumber(value, inArray || Array.isArray(value))
      : exactNumber(holder, field) !== undefined && (inArray || Math.abs(value) > Number.MAX_SAFE_INTEGER),
  )

const isContainer = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null
const mark = (digits: string) => (marker ??= crypto.randomUUID()) + digits

/** A copy of an entry's value for the function of `change`. It notes which rounded numbers are read and assigned. */
export class WatchedValue {
  readonly holder: { value: unknown }
  private readonly reads = new Set<unknown>()
  /** By stored object: the rounded fields that were read, and not assigned the same double since. */
  private readonly copied = new Map<object, Set<string>>()
  private readonly cleanUps: (() => void)[] = []
  private isEncoding = false

  constructor(private readonly entry: { value?: unknown }) {
    this.holder = { value: structuredClone(entry.value) }
    this.watch(this.holder, entry)
  }

  /** Uses accessors, because the function could not pass a proxy to `structuredClone`. */
  private watch(own: Record<string, unknown>, stored: any) {
    for (const [field, value] of Object.entries(own)) {
      if (isContainer(value)) this.watch(value, stored[field])
      const digits = exactNumber(stored, field)
      if (!digits) continue
      const copied = this.copied.get(stored) ?? new Set<string>()
      this.copied.set(stored, copied)
      const get = () => {
        if (this.isEncoding) return mark(digits)
        this.reads.add(value)
        copied.add(field)
        return value
      }
      const set = (next: unknown) => {
        if (next === value) copied.delete(field)
        Reflect.defineProperty(own, field, { value: next, writable: true })
      }
      Object.defineProperty(own, field, { get, set })
      this.cleanUps.push(() => Object.getOwnPropertyDescriptor(own, field)?.get && set(value))
    }
  }

  /** Returns the function's result for `withDigits`, and ends the watching. Refuses a rounded number in a new place. */
  encode(result: unknown): unknown {
    this.isEncoding = true
    try {
      return this.unround(copy(result), this.entry, 'value')
    } finally {
      this.isEncoding = false
      for (const cleanUp of this.cleanUps) cleanUp()
    }
  }

  private unround(value: unknown, stored: any, field: string): unknown {
    const old = stored?.[field]
    if (value === old) return this.copied.get(stored)?.has(field) ? mark(exactNumber(stored, field)!) : value
    if (this.reads.has(value)) throw badRequest('a number with more digits than JavaScript can hold cannot be moved')
    if (isContainer(value)) for (const name of Object.keys(value)) value[name] = this.unround(value[name], old, name)
    return value
  }
}

/** Replaces the marks of `WatchedValue` in a JSON text with the digits that the servers have. */
export const withDigits = (json: string): string => (marker ? json.replace(RegExp(`"${marker}([-+.\\w]+)"`, 'g'), '$1') : json)
