import type { PrefixOf, Room, Store, Tally, TallyOptions } from '@conclave/client'
import type { StoreOption } from './hooks.js'
import { storeOf, useWatched } from './watch.js'

/** One subscription to a tally, shared by all components that show it. A connection may have only 32. */
interface Shared {
  tally?: Tally
  readonly listeners: Set<() => void>
  readonly stop: () => void
}

/** The hook for counts that the servers keep. */
export function createTallyHooks<S extends object>(useRoom: () => Room<S>) {
  const stores = new WeakMap<Store<S>, Map<string, Shared>>()

  function subscribe(store: Store<S>, prefix: PrefixOf<S>, by: TallyOptions['by'], changed: () => void) {
    const name = nameOf(prefix, by)
    const tallies = stores.get(store) ?? new Map<string, Shared>()
    const show = (tally?: Tally) => {
      shared.tally = tally
      for (const listener of shared.listeners) listener()
    }
    const shared: Shared = tallies.get(name) ?? { listeners: new Set(), stop: store.onTally(prefix, show, { by }) }
    stores.set(store, tallies.set(name, shared))
    shared.listeners.add(changed)
    return () => {
      shared.listeners.delete(changed)
      // A component that takes the place of this one subscribes in the same commit, and gets the counts at once.
      queueMicrotask(() => {
        if (shared.listeners.size || tallies.get(name) !== shared) return
        tallies.delete(name)
        shared.stop()
      })
    }
  }

  function useTally(prefix: PrefixOf<S>, options: TallyOptions & StoreOption = {}): Tally | undefined {
    const store = storeOf(useRoom(), options, 'by')
    const name = nameOf(prefix, options.by)
    return useWatched(
      store,
      changed => subscribe(store, prefix, options.by, changed),
      () => stores.get(store)?.get(name)?.tally,
      name,
    )
  }

  return { useTally }
}

const nameOf = (prefix: string, by = 'value') => `${by} ${prefix}`
