import { sleep } from './time.js'

/** A start that takes longer than this, in milliseconds, has blocked the event loop. */
const longestStart = 10

/** `setImmediate` is no Web API, but a timer would take a millisecond for each start. */
const nextRound = () => new Promise<void>(done => (Object(globalThis).setImmediate ?? setTimeout)(done))

/**
 * Starts handlers one at a time, and rests for as long as each has blocked the event loop. Otherwise handlers that
 * begin with synchronous work, such as loading a model, would crowd out the renewals (O5 of writing-a-client.md).
 */
export class Starts {
  /** The starts that have not happened yet. */
  queued = 0
  private last: Promise<void> = Promise.resolve()

  /** Calls `start` in its turn, and returns its result. It must not throw. */
  run<T>(start: () => T | Promise<T>): Promise<T> {
    this.queued++
    return new Promise(resolve => {
      this.last = this.last.then(async () => {
        this.queued--
        const began = performance.now()
        resolve(start())
        await nextRound()
        const blocked = performance.now() - began
        if (blocked > longestStart) await sleep(blocked)
      })
    })
  }
}
