// Numbers with more digits than JavaScript can hold, such as the exact sums of `add`.
import { exactNumber } from '@conclave/client'

let marker: string | undefined // made on first use, since some runtimes have no random numbers while they load

/** Reports whether a rounded number has lost more than a part of its fraction, or is in an array, whose items move. */
export const hasFragileNumber = (holder: object, inArray = false): boolean =>
  Object.entries(holder).some(([field, value]) =>
    value && typeof value === 'object'
      ? hasFragileNumber(value, inArray || Array.isArray(value))
      : exactNumber(holder, field) !== undefined && (inArray || Math.abs(value) > Number.MAX_SAFE_INTEGER),
  )

/** Marks the rounded numbers that a field's new value still has in their places, for `withDigits`. */
export function unround(value: unknown, holder: any, field: string): unknown {
  const old = holder[field]
  const digits = exactNumber(holder, field)
  if (digits && value === old) return (marker ??= crypto.randomUUID()) + digits
  if (!old || !value || typeof value !== 'object' || Array.isArray(value)) return value
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, unround(part, old, name)]))
}

/** Replaces the marks of `unround` in a JSON text with the digits that the servers have. */
export const withDigits = (json: string): string => (marker ? json.replace(RegExp(`"${marker}([-+.\\w]+)"`, 'g'), '$1') : json)
