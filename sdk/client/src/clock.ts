/** @inMemory */
interface Reading {
  wall: number
  steady: number
}

let slept = 0
let last: Reading | undefined

/**
 * Milliseconds on a clock that never goes back and also runs while the device sleeps. On some systems
 * `performance.now` stands still during sleep, so time that only the wall clock has seen is added to it.
 */
export function now(): number {
  const wall = Date.now()
  const steady = performance.now()
  const gap = last ? wall - last.wall - (steady - last.steady) : 0
  if (gap > 1_000) slept += gap
  last = { wall, steady }
  return steady + slept
}
