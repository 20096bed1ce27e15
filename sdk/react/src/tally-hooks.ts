import type { PrefixOf, Room, Tally } from '@conclave/client'
import { useWatched } from './watch.js'

/** One subscription to a tally, shared by all components that show it. A connection may have only 32. */
interface Shared {
  tally?: Tally
  readonly listeners: Set<() => void>
  readonly stop: () => void
}

/** The hook for counts that the servers keep. */
export function createTallyHooks<S extends object>(useRoom: () => Room<S>) {
  const rooms = new WeakMap<Room<S>, Map<string, Shared>>()

  function subscribe(room: Room<S>, prefix: PrefixOf<S>, changed: () => void) {
    const tallies = rooms.get(room) ?? new Map<string, Shared>()
    const shared: Shared = tallies.get(prefix) ?? {
      listeners: new Set(),
      stop: room.onTally(prefix, tally => {
        shared.tally = tally
        for (const listener of shared.listeners) listener()
      }),
    }
    rooms.set(room, tallies.set(prefix, shared))
    shared.listeners.add(changed)
    return () => {
      shared.listeners.delete(changed)
      // A component that takes the place of this one subscribes in the same commit, and gets the counts at once.
      queueMicrotask(() => {
        if (shared.listeners.size || tallies.get(prefix) !== shared) return
        tallies.delete(prefix)
        shared.stop()
      })
    }
  }

  function useTally(prefix: PrefixOf<S>): Tally | undefined {
    const room = useRoom()
    return useWatched(
      room,
      changed => subscribe(room, prefix, changed),
      () => rooms.get(room)?.get(prefix)?.tally,
      prefix,
    )
  }

  return { useTally }
}
