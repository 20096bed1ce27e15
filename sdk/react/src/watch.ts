import type { ConclaveError, Room } from '@conclave/client'
import { useCallback, useEffect, useSyncExternalStore } from 'react'

/** Returns something of the room, and renders again when it changes. */
export function useWatched<S extends object, T>(
  room: Room<S>,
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
