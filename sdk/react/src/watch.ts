import type { ConclaveError, Room, Store } from '@conclave/client'
import { useCallback, useEffect, useSyncExternalStore } from 'react'
import type { StoreOption } from './hooks.js'
import { internals } from './internals.js'

/**
 * Checks the options of a hook, which has `store` and those in `more`. Returns the store that they name. The room
 * itself is its default store, and has the defaults.
 */
export function storeOf<S extends object>(room: Room<S>, options?: StoreOption, more = ''): Store<S> {
  internals(room).checkOptions('a hook', options, `store ${more}`)
  const { store = 'default' } = options ?? {}
  return store === 'default' ? room : room.store<S>(store)
}

/** Returns something of a room or of one of its stores, and renders again when it changes. */
export function useWatched<S extends object, T>(
  room: Store<S>,
  subscribe: (changed: () => void) => () => void,
  get: () => T,
  by?: unknown,
): T {
  // biome-ignore lint/correctness/useExhaustiveDependencies: the room and `by` are all that subscribe depends on
  const start = useCallback(subscribe, [room, by])
  return useSyncExternalStore(start, get, get)
}

/** Everybody in the room. */
export const usePeers = <S extends object>(room: Room<S>) =>
  useWatched(
    room,
    changed => room.onPeers(changed),
    () => room.peers,
  )

/** Why a room has no connection. With `warn`, the page cannot show it, so it goes to the console if it lasts. */
export function useReason(
  room: Pick<Room, 'onStatus' | 'error'> | undefined,
  warn: boolean,
): ConclaveError | undefined {
  const start = useCallback((changed: () => void) => room?.onStatus(changed) ?? (() => undefined), [room])
  const get = () => room?.error
  const reason = useSyncExternalStore(start, get, get)
  const message = warn && reason?.message
  useEffect(() => {
    if (!message) return
    const timer = setTimeout(() => console.warn(`Conclave: ${message}`), 2000)
    return () => clearTimeout(timer)
  }, [message])
  return reason
}
