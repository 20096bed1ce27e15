import type { Claim, ClaimOf, HeldLock, KeyOf, LockOf, PeerOf, Room, Store } from '@conclave/client'
import { ConclaveError } from '@conclave/client'
import { type ChangeEvent, useCallback, useEffect, useMemo, useRef, useState, useSyncExternalStore } from 'react'
import { asText, Editor } from './editor.js'
import type { StoreOption } from './hooks.js'
import { internals } from './internals.js'
import { storeOf, usePeers, useWatched } from './watch.js'

/** What `useLock` returns. */
export interface LockState<S = object> {
  /** This client holds the lock. */
  mine: boolean
  /** This client waits for the lock. */
  waiting: boolean
  /** Who holds it, if that is a peer. */
  holder: PeerOf<S> | undefined
  /** Like `held()`, but `undefined` without the lock. A variable with this value is out of date after `await take()`. */
  handle?: Store<S & object>
  /** Waits for the lock. Resolves to whether it was granted. */
  take(options?: { wait?: number }): Promise<boolean>
  /** Releases the lock, or ends the wait. */
  release(): void
}

/** What `useLock` returns for writing under the lock. */
export interface LockAccess<S = object> {
  /**
   * With `fenced`: returns a store whose writes to any key are applied only under the lock. It works at once after
   * `await take()`, and throws `stale_fence` if the lock is not held.
   */
  held(): Store<S & object>
}

/** One call of `take`, until the lock is released or lost. */
interface Turn<S extends object> {
  room: Store<S>
  key: string
  controller: AbortController
  granted: Promise<boolean>
  handle?: Store<S>
  release(): void
}

/** The options of `useLock`. */
export interface UseLockOptions extends StoreOption {
  /** Take the lock as `room.fenced` does: only `held()` can write the locked key. */
  fenced?: boolean
}

/** The hooks for what only one person has at a time. */
export function createLockHooks<S extends object>(useRoom: () => Room<S>) {
  /**
   * Something that only one person has at a time, like a seat. It stays when the component is unmounted and through a
   * reload, until `release` or until the person leaves the room.
   */
  function useClaim(key: ClaimOf<S>, options?: StoreOption): Pick<Claim<S>, 'mine' | 'holder' | 'take' | 'release'> {
    const { subscribe, getState, take, release } = storeOf(useRoom(), options).claim(key)
    return { ...useSyncExternalStore(subscribe, getState, getState), take, release }
  }

  /** The lock of a key. It is released when the component is unmounted. */
  function useLock(key: LockOf<S>, options?: UseLockOptions): LockState<S> & LockAccess<S> {
    const wholeRoom = useRoom()
    const room = storeOf(wholeRoom, options, 'fenced')
    const method = options?.fenced ? 'fenced' : 'lock'
    const [taken, setTaken] = useState<{ room: Store<S>; key: string; state: 'waiting' | 'mine'; handle?: Store<S> }>()
    // The effect that releases the lock of an earlier room or key runs only after this render.
    const state = taken?.room === room && taken.key === key ? taken.state : 'free'
    const current = useRef<Turn<S>>(undefined)
    const emptyHandle = useRef<'read' | 'reported'>(undefined)
    const holder = useHolder(wholeRoom, room, key)

    const release = useCallback(() => {
      current.current?.release()
      current.current?.controller.abort()
      current.current = undefined
      setTaken(undefined)
    }, [])

    const take = useCallback(
      (how?: { wait?: number }): Promise<boolean> => {
        internals(wholeRoom).checkOptions('take', how, 'wait')
        if (current.current) return current.current.granted
        if (method === 'fenced' && emptyHandle.current === 'read') {
          emptyHandle.current = 'reported'
          console.warn(`useLock('${key}'): a handle that was read before take() stays undefined; write with held()`)
        }
        const controller = new AbortController()
        let free!: () => void
        const released = new Promise<void>(done => (free = done))
        const forget = () => {
          if (current.current !== mine) return
          current.current = undefined
          setTaken(undefined)
        }
        setTaken({ room, key, state: 'waiting' })
        const granted = new Promise<boolean>((resolve, reject) => {
          const hold = async (held: HeldLock & { store?: Store<S> }) => {
            mine.handle = held.store
            resolve(true)
            if (current.current === mine) setTaken({ room, key, state: 'mine', handle: held.store })
            const lost = new Promise(done => held.signal.addEventListener('abort', done, { once: true }))
            await Promise.race([released, lost])
            forget() // `room.lock` still waits for the release, which takes seconds on a dead connection
          }
          room[method](key, hold, { wait: how?.wait, signal: controller.signal })
            .catch(e => {
              if (e.code === 'locked' || e.code === 'lock_timeout') resolve(false)
              else reject(e)
            })
            .finally(forget)
        })
        granted.catch(() => undefined) // many callers only look at the state
        const mine: Turn<S> = (current.current = { room, key, controller, release: free, granted })
        return granted
      },
      [wholeRoom, room, key, method],
    )

    const latest = useCallback(
      () => (current.current?.room === room && current.current.key === key ? current.current.handle : undefined),
      [room, key],
    )
    const held = useCallback(() => {
      if (method !== 'fenced') throw new ConclaveError('bad_request', 'held() needs useLock(key, { fenced: true })')
      const handle = latest()
      if (!handle) throw new ConclaveError('stale_fence', `the lock of ${key} is not held`)
      return handle as Store<S & object>
    }, [latest, key, method])

    // biome-ignore lint/correctness/useExhaustiveDependencies: another room or key releases the lock
    useEffect(() => release, [release, room, key])
    return {
      mine: state === 'mine',
      waiting: state === 'waiting',
      holder,
      get handle() {
        const handle = state === 'mine' ? taken?.handle : latest()
        if (!handle) emptyHandle.current ??= 'read'
        return handle as Store<S & object> | undefined
      },
      held,
      take,
      release,
    }
  }

  /**
   * A text field that one person edits at a time. Spread `field` into an `input` or `textarea`. The lock is taken when
   * the field gets the focus. It is released when the field has lost the focus, or after a minute without input, but
   * not before the text is saved.
   */
  function useEditLock(key: KeyOf<S>, options?: StoreOption) {
    const room = useRoom()
    const store = storeOf(room, options)
    const shared = useWatched(
      store,
      changed => store.subscribe(key, changed),
      () => store.get(key),
      key,
    )
    const editor = useMemo(() => new Editor(room, key, store, options?.store), [room, key, store, options?.store])
    const { phase, draft, rejected } = useSyncExternalStore(editor.subscribe, editor.getState, editor.getState)
    useEffect(() => editor.blur, [editor])
    const holder = useHolder(room, store, key)
    const other = holder?.peer === room.self?.peer ? undefined : holder
    return {
      mine: phase === 'editing',
      /** Who else edits the field now. */
      editor: other,
      /** What was typed and could not be saved, because somebody else edits or the servers have refused it. */
      rejected,
      /** Forgets the rejected text. */
      dismiss: editor.dismiss,
      field: {
        value: draft ?? asText(shared),
        readOnly: !!other && phase !== 'waiting',
        onFocus: editor.focus,
        onChange: (e: ChangeEvent<HTMLInputElement | HTMLTextAreaElement>) => editor.type(e.target.value),
        onBlur: editor.blur,
      },
    }
  }

  return { useClaim, useLock, useEditLock }
}

/** The peer that holds the lock of a key. */
function useHolder<S extends object>(room: Room<S>, store: Store<S>, key: string): PeerOf<S> | undefined {
  const owner = useWatched(
    room,
    changed => room.onLocks(changed),
    () => store.lockOf(key)?.holders[0]?.owner,
  )
  return usePeers(room).find(p => p.peer === owner)
}
