import type { Core } from './core.js'
import type { ConclaveError } from './errors.js'
import { freeze } from './json.js'
import type { RequestOptions } from './requests.js'
import type { Frame } from './wire.js'

/** How a tally counts. */
export interface TallyOptions {
  /** `item`: count by what follows the prefix and one segment, so that under `up/`, `up/ada/q7` counts for `q7`. */
  by?: 'item'
}

/** How often each value or item occurs among the keys under a prefix. The servers count, and the result is exact at `rev`. */
export interface Tally {
  /**
   * The number of keys with each value. Strings appear as they are; numbers, booleans and `null` as their JSON. A value
   * that no key has is absent.
   */
  counts: Readonly<Record<string, number>>
  /**
   * The number of keys not in `counts`: objects, arrays, values over 256 bytes, and all but the 64 most frequent. A
   * tally by item lists about 1,000 short items.
   */
  other: number
  /** The number of keys under the prefix. */
  total: number
  /** Only by item: the number of different people who have written these keys, for percentages. */
  users?: number
  /** The revision at which the servers counted. */
  rev: number
}

/** Subscribes to a tally on every connection of a room, and returns a function that ends the subscription. */
export function watchTally(
  core: Core,
  scope: { store: string; prefix: string } & TallyOptions,
  listener: (tally?: Tally) => void,
): () => void {
  const { connection } = core
  /** The id of the request on the present connection. */
  let id: number | undefined
  let timer: ReturnType<typeof setTimeout> | undefined
  let isShown = false
  const show = (tally?: Tally) => {
    isShown = !!tally
    listener(tally)
  }
  const start = () => {
    clearTimeout(timer)
    if (id || !stops.length || connection.status !== 'connected') return
    const options: RequestOptions = { once: true, numbered: (given: number) => (id = given) }
    connection.request({ ...scope, do: 'tally' }, options).catch((e: ConclaveError) => {
      id = undefined
      if (!stops.length || connection.status !== 'connected') return
      if (e.retry !== 'never') return void (timer = setTimeout(start, Number(e.details.retry_after_ms ?? 1000)))
      core.report(e)
      if (isShown && stops.length) show() // the counts of an earlier connection would never be updated
    })
  }
  const stops = [
    core.on('status', (_, { newSession }) => {
      id = undefined
      start()
      if (newSession) show()
    }),
    core.on('snapshot', start), // new rights come with a snapshot
    core.on('tally', (frame: Frame) => {
      const { counts, ...rest } = frame.tally!
      if (frame.for !== id) return
      show(counts ? freeze({ ...rest, counts: { __proto__: null as never, ...counts } } as Tally) : undefined)
    }),
  ]
  start()
  return () => {
    clearTimeout(timer)
    if (id && stops.length) connection.request({ do: 'unwatch', watch: id }, { once: true }).catch(() => undefined)
    for (const stop of stops.splice(0)) stop()
  }
}
