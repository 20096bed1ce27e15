import type { Changer, Item, Items, KeyOf, PrefixOf, QueueOf, Room, Tx } from '@conclave/client'
import { useCallback, useMemo, useRef, useSyncExternalStore } from 'react'
import type { SetterOptions, StoreOption } from './hooks.js'
import { sameSelection } from './same-selection.js'
import { storeOf, usePeers, useWatched } from './watch.js'

/**
 * Writes a value, or changes it by a function that gets a draft. Passing `undefined` deletes the key. A function that
 * returns `undefined` keeps its draft; to delete the key, it returns `DELETE`.
 */
export type SetValue<V> = (value: V | undefined | Changer<V>) => Promise<void>

/** The hooks that read and write the keys of a room. */
export function createStateHooks<S extends object>(useRoom: () => Room<S>) {
  /** A shared value and how to change it, like `useState`. */
  function useValue<K extends KeyOf<S>>(key: K, options?: SetterOptions<S> & StoreOption): [S[K], SetValue<S[K]>] {
    const room = storeOf(useRoom(), options, 'while optimistic deadline')
    const value = useWatched(
      room,
      changed => room.subscribe(key, changed),
      () => room.get(key),
      key,
    )
    const condition = options?.while && { while: options.while }
    const how = { ...condition, optimistic: options?.optimistic, defaultDeadline: options?.deadline }
    // A setter keeps the values of its own render, which are what the user saw, even if it is called much later.
    const seen = JSON.stringify(how, (_, field) => field ?? null)
    // biome-ignore lint/correctness/useExhaustiveDependencies: `seen` stands for `how`, which is new in each render
    const set = useCallback<SetValue<S[K]>>(
      next => {
        if (next === undefined) return room.delete(key, how)
        return typeof next === 'function'
          ? room.change(key, next as Changer<S[K]>, how)
          : room.set(key, next as S[K], how)
      },
      [room, key, seen, how.defaultDeadline],
    )
    return [value, set]
  }

  /** A part of the state that a function picks. Renders again only if this part changes. */
  function useSelect<T>(select: (state: Readonly<S>) => T, options?: StoreOption): T {
    const room = storeOf(useRoom(), options)
    const last = useRef<{ value: T; state: Readonly<S> }>(undefined)
    // React asks again and again, and takes a new object for a change. So the function runs once for each state.
    const get = useMemo(() => {
      let seen: Readonly<S> | undefined
      return () => {
        const state = room.getState()
        if (seen !== state) {
          const value = select(state)
          const before = last.current
          const same = before && sameSelection(before.value, value, before.state !== state)
          last.current = { value: same ? before.value : value, state }
          seen = state
        }
        return last.current!.value
      }
    }, [room, select])
    const start = useCallback((changed: () => void) => room.subscribeAll(changed), [room])
    return useSyncExternalStore(start, get, get)
  }

  /** The entries whose keys begin with a prefix, in the order of their creation. */
  function useEntries<P extends PrefixOf<S>>(prefix: P, options?: StoreOption): Items<S, P> {
    const room = storeOf(useRoom(), options)
    return useWatched(
      room,
      changed => room.subscribeAll(changed),
      () => room.entries(prefix),
      prefix,
    )
  }

  /** A line in which people stand once each, like raised hands. Everybody sees the same order. */
  function useQueue<D = true>(name: QueueOf<S>, options?: StoreOption) {
    const room = useRoom()
    const store = storeOf(room, options)
    const items = useEntries(`${name}/`, options) as readonly Item<D>[]
    const peers = usePeers(room)
    const self = useWatched(
      room,
      changed => room.onPeers(changed),
      () => room.self?.peer,
    )
    const list = useMemo(
      () =>
        items.map(i => {
          const peer = i.key.slice(name.length + 1)
          return { peer, data: i.value, person: peers.find(p => p.peer === peer) }
        }),
      [items, peers, name],
    )
    const key = (peer: string) => `${name}/${peer}` as KeyOf<S>
    // The key is made in the write's turn: there is no peer before the join, and perhaps another after an outage.
    const withOwnKey = (change: (own: KeyOf<S>, state: S, tx: Tx<S>) => void) =>
      store.transact((state, tx) => void (room.self && change(key(room.self.peer), state, tx)))
    return {
      /** Who stands in the line, the first one first. */
      list,
      /** The place of this client, from 1; 0 if it does not stand in the line. */
      place: list.findIndex(i => i.peer === self) + 1,
      /** Joins the line. Does nothing if this client stands in it already. */
      join: (data?: D): Promise<void> =>
        withOwnKey((own, state, tx) => {
          if (state[own] === undefined) tx.set(own, (data ?? true) as S[KeyOf<S>], { bind: true })
        }),
      /** Leaves the line, or takes somebody else out of it. */
      leave: (peer?: string): Promise<void> =>
        peer ? store.delete(key(peer)) : withOwnKey((own, state) => void delete state[own]),
    }
  }

  return { useValue, useSelect, useEntries, useQueue }
}
