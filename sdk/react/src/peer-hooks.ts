import type { PeerOf, PresenceOf, Room, Status } from '@conclave/client'
import { useCallback, useEffect, useRef, useSyncExternalStore } from 'react'
import { useReason, useWatched } from './watch.js'

/** The hooks for the people in a room, their messages, and this client's connection. */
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

  /** Calls a function for each message with a topic. */
  function useMessage(topic: string, listener: (data: any, from: any) => void) {
    const room = useRoom()
    const latest = useRef(listener)
    useEffect(() => {
      latest.current = listener
    })
    useEffect(() => room.onMessage(topic, (data, from) => latest.current(data, from)), [room, topic])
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

  /** Why there is no connection, or `undefined`. */
  const useConnectionError = () => useReason(useRoom(), false)

  return { useSelf, useOthers, usePresence, useMessage, useStatus, useConnectionError }
}
