export const sleep = (ms: number) => new Promise<void>(done => setTimeout(done, ms))

/** Like `sleep`, but the process may exit meanwhile. */
export const sleepInBackground = (ms: number) => new Promise<void>(done => Object(setTimeout(done, ms)).unref?.())

/** Waits for a promise, and resolves to `undefined` if it takes longer than `ms` milliseconds. */
export function atMost<T>(ms: number, promise: Promise<T>): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => resolve(undefined), ms)
    promise.then(resolve, reject).finally(() => clearTimeout(timer))
  })
}

/** Waits for a promise, and rejects with the signal's reason if that aborts first. */
export function unlessAborted<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason)
    if (signal.aborted) abort()
    signal.addEventListener('abort', abort)
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort))
  })
}

/** Returns a random pause that doubles with each failure, up to about a second. */
export const backoff = (failures: number) => Math.min(1_000, 10 * 2 ** failures) * (0.5 + Math.random())

/**
 * Returns a function that gives the milliseconds since this call. The monotonic clock can stop while the machine
 * sleeps, and the wall clock can be set back, so the longer of their readings counts.
 */
export function stopwatch(): () => number {
  const steady = performance.now()
  const wall = Date.now()
  return () => Math.max(performance.now() - steady, Date.now() - wall)
}
