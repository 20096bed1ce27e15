// Numbers with more digits than JavaScript can hold, such as the exact sums of `add`.
import { exactNumber } from '@conclave/client'
import { copy } from './input.js'

let marker: string | undefined // made on first use, since some runtimes have no random numbers while they load

/** Reports whether a number, at any depth, has lost more than a part of its fraction. */
export const hasRoundedInteger = (holder: object): boolean =>
  Object.entries(holder).some(([field, value]) =>
    isContainer(value)
      ? hasRoundedInteger(value)
      : exactNumber(holder, field) !== undefined && Math.abs(value) > Number.MAX_SAFE_INTEGER,
  )

const isContainer = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null
const mark = (digits: string) => (marker ??= crypto.randomUUID()) + digits

/** A copy of an entry's value for the function of `change`. A rounded number that stays in place keeps its digits. */
export class WatchedValue {
  readonly holder: { value: unknown }
  private readonly cleanUps: (() => void)[] = []
  private isEncoding = false

  constructor(entry: { value?: unknown }) {
    this.holder = { value: structuredClone(entry.value) }
    this.watch(this.holder, entry)
  }

  /** Uses accessors, because the function could not pass a proxy to `structuredClone`. */
  private watch(own: Record<string, unknown>, stored: any) {
    for (const [field, value] of Object.entries(own)) {
      if (isContainer(value)) this.watch(value, stored[field])
      const digits = exactNumber(stored, field)
      if (!digits) continue
      const get = () => (this.isEncoding ? mark(digits) : value)
      const set = (next: unknown) => Reflect.defineProperty(own, field, { value: next, writable: true })
      Object.defineProperty(own, field, { get, set })
      this.cleanUps.push(() => Object.getOwnPropertyDescriptor(own, field)?.get && set(value))
    }
  }

  /** Returns the function's result for `withDigits`, and ends the watching. */
  encode(result: unknown): unknown {
    this.isEncoding = true
    try {
      return copy(result)
    } finally {
      this.isEncoding = false
      for (const cleanUp of this.cleanUps) cleanUp()
    }
  }
}

/** Copies a value that came from the servers for `withDigits`, with the digits of all its rounded numbers. */
export const exactCopy = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, function (field, item) {
      const digits = exactNumber(this, field)
      return digits ? mark(digits) : item
    }),
  )

/** Replaces the marks of rounded numbers in a JSON text with the digits that the servers have. */
export const withDigits = (json: string): string => (marker ? json.replace(RegExp(`"${marker}([-+.\\w]+)"`, 'g'), '$1') : json)
