// Numbers and times as people read them.

// Intl is not used for numbers: loading its tables would delay the first page.
const upToThreeDigits = (n: number): string => String(Number(n.toPrecision(3)))

/** A whole number, such as 12,345. */
export const count = (n: number): string => String(n).replace(/\B(?=(\d{3})+$)/g, ',')

/** A measured figure, without digits that mean nothing. */
export const figure = (n: number): string => (n >= 1000 ? count(Math.round(n)) : upToThreeDigits(n))

/** "1 room", "2 rooms". */
export const some = (n: number, one: string, many = `${one}s`): string => `${count(n)} ${n === 1 ? one : many}`

export function bytes(n: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB']
  let unit = 0
  for (; n >= 1000 && unit < units.length - 1; unit++) n /= 1024
  return `${upToThreeDigits(n)} ${units[unit]}`
}

export const millis = (ms: number): string =>
  ms >= 1000 ? `${figure(ms / 1000)} s` : `${figure(ms < 0.1 ? ms : Math.round(ms * 10) / 10)} ms`

/** A length of time in its greatest unit. */
export function span(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  if (seconds < 60) return `${seconds} s`
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`
  if (seconds < 48 * 3600) return `${Math.floor(seconds / 3600)} h`
  return `${Math.floor(seconds / 86_400)} days`
}

/** The time of day where the reader is, such as 14:05:09. */
export const clock = (at: string | number): string => new Date(at).toTimeString().slice(0, 8)

/** The day where the reader is, such as Jul 01 2026. */
export const day = (at: string): string => new Date(at).toDateString().slice(4)

/** The day and the time where the reader is, such as Wed Jul 01 2026 14:05:09. */
export const moment = (at: string): string => `${new Date(at).toDateString()} ${clock(at)}`

/** Makes a sentence of an error's message. */
export const sentence = (text: string): string =>
  text.replace(/^[a-z]+ /, word => word[0]!.toUpperCase() + word.slice(1)).replace(/(?<![.?!])$/, '.')
