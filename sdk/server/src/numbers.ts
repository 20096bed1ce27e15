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

  /** Returns the function's result for `withDigits`, and ends the watching. Refuses a copy of a rounded number. */
  encode(result: unknown): unknown {
    this.isEncoding = true
    try {
      const value = copy(result)
      this.refuseCopies(value, this.entry, 'value')
      return value
    } finally {
      this.isEncoding = false
      for (const cleanUp of this.cleanUps) cleanUp()
    }
  }

  /** In a new place, a copy would lose its digits. In its own, it cannot be told from an assignment of that double. */
  private refuseCopies(value: unknown, stored: any, field: string): void {
    const old = stored?.[field]
    if (value === old ? this.copied.get(stored)?.has(field) : this.reads.has(value)) {
      throw badRequest('a number with more digits than JavaScript can hold cannot be copied; edit in place, or use set')
    }
    if (isContainer(value)) for (const name of Object.keys(value)) this.refuseCopies(value[name], old, name)
  }
}

/** Replaces the marks of `WatchedValue` in a JSON text with the digits that the servers have. */
export const withDigits = (json: string): string => (marker ? json.replace(RegExp(`"${marker}([-+.\\w]+)"`, 'g'), '$1') : json)
