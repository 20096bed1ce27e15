import type { Action, PeerOf, PresenceOf, Room, Status } from '@conclave/client'
import { useCallback, useSyncExternalStore } from 'react'
import type { StoreOption } from './hooks.js'
import { storeOf, useReason, useWatched } from './watch.js'

/** The hooks for the people in a room, and this client's connection. */
export function createPeerHooks<S extends object>(useRoom: () => Room<S>) {
  /** This peer, and how to change what others see of it. */
  function useSelf(): [PeerOf<S> | undefined, Room<S>['setSelf']] {
    const room = useRoom()
    return [
      useWatched(
        room,
        changed => room.onPeers(changed),
        () => room.self,
      ),
      useCallback(self => room.setSelf(self), [room]),
    ]
  }

  /** Everybody else in the room. */
  function useOthers(): readonly PeerOf<S>[] {
    const room = useRoom()
    return useWatched(
      room,
      changed => room.onPeers(changed),
      () => room.others,
    )
  }

  /** The presence of the others by peer, and how to change one's own. */
  function usePresence<T extends PresenceOf<S> = PresenceOf<S>>(): [ReadonlyMap<string, T>, (value: T) => void] {
    const room = useRoom()
    const others = useWatched(
      room,
      changed => room.onPresence(changed),
      () => room.presence,
    ) as ReadonlyMap<string, T>
    return [others, useCallback(value => room.setPresence(value), [room])]
  }

  function usePeerCount(): number {
    const room = useRoom()
    return useWatched(
      room,
      changed => room.onPeers(changed),
      () => room.peerCount,
    )
  }

  /** How the connection is. On the server it is always `connecting`. */
  function useStatus(): Status {
    const room = useRoom()
    const subscribe = useCallback((changed: () => void) => room.onStatus(changed), [room])
    return useSyncExternalStore<Status>(
      subscribe,
      () => room.status,
      () => 'connecting',
    )
  }

  function useCan(action: Action, name?: string, options?: StoreOption): boolean {
    const store = storeOf(useRoom(), options)
    return useWatched(
      store,
      changed => store.onRights(changed),
      () => store.can(action, name),
    )
  }

  function useSaving(): boolean {
    const room = useRoom()
    return useWatched(
      room,
      changed => room.onSaving(changed),
      () => room.saving,
    )
  }

  /** Why there is no connection, or `undefined`. */
  const useConnectionError = () => useReason(useRoom(), false)

  return { useCan, useSelf, useOthers, usePeerCount, usePresence, useStatus, useSaving, useConnectionError }
}
