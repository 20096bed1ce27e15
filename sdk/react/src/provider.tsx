import { ConclaveError, openRoom, type Room, type RoomOptions, type WebSocketClass } from '@conclave/client'
import {
  createContext,
  type ReactNode,
  useContext,
  useEffect,
  useInsertionEffect,
  useLayoutEffect,
  useReducer,
  useState,
  useSyncExternalStore,
} from 'react'
import { authorsOf } from './authors.js'
import type { RoomRequest } from './request.js'
import { RoomSlot } from './room-slot.js'
import { useReason } from './watch.js'

/**
 * The props of `RoomProvider`.
 *
 * ### Without `tokenUser`
 *
 * The provider then infers the user from `tokenKey`, which should be the user id, or begin with that id and a space.
 * That lets a provider that is mounted again offline show its earlier room. It also lets an `optional` provider save
 * its writes if it unmounts before its first token. **If people share a device, also pass the id as React's `key`.**
 *
 * - After a change of `tokenKey`, children keep the previous room until the token arrives. While that room is
 *   connected, their writes are saved as its user. Otherwise they wait, and fail if the token is another user's.
 * - Once a token has matched `tokenKey`, that user's waiting writes fail rather than go out as the next user's. To
 *   recognize users after a reload, a provider with `deadline` or `optional` keeps hashes of the last 100 ids in
 *   `localStorage`, under `conclave-users`.
 * - An unrecognized `tokenKey` may be a placeholder such as "loading", so its writes count as those of the room's user,
 *   with a warning in the console. Do not use a real id as a placeholder.
 */
export type RoomProviderProps<S extends object> = RoomOptions<S> & {
  /** The name of the room. */
  room: string
  /**
   * Shown until the first copy of the room is there, and on the server. A function gets the reason if no server
   * answers. The room goes on trying.
   */
  fallback?: ReactNode | ((error?: ConclaveError) => ReactNode)
  /** Render the children at once, also on the server. Until the room is there, they see defaults and writes wait. */
  optional?: boolean
  /** Your own id of this person or device: the option `ref` of `joinRoom`. React keeps that name for itself. */
  peerRef?: string
  /**
   * The id of the user who is logged in, as your tokens have it: their `user_id` claim, or else `sub`. Writes are saved
   * as that user, or not at all. Ids are compared as strings.
   *
   * Another user's token counts as a failed call of the token function. When this prop changes, the provider rejoins,
   * and the writes that wait for a connection fail. While it is present but `null` or `undefined`, the provider does
   * not connect or call the token function, and every write fails.
   */
  tokenUser?: string | number | null | undefined
  /**
   * If `token` is a function, it is called again whenever this value changes, for example with the user's role. A new
   * function alone has no effect, because an inline function is new in each render.
   *
   * Without `tokenUser`, the provider also infers from this value who has made a write: see `RoomProviderProps`.
   */
  tokenKey?: string | number | boolean | null
  ref?: never
  children?: ReactNode
}

export function createProvider<S extends object>() {
  const Context = createContext<Room<S> | null>(null)

  /** Joins a room for its children, and leaves it a second after the unmount, but not before its writes have ended. */
  function RoomProvider(props: RoomProviderProps<S>) {
    const { room: name, peerRef, tokenUser, tokenKey, fallback = null, optional = false, children, ...rest } = props
    // Build tools add props such as `data-component` or `dataSentryElement` to every element.
    const options = Object.fromEntries(Object.entries(rest).filter(([prop]) => !/^(data[-A-Z]|__)/.test(prop)))
    const request: RoomRequest = { room: name, options: { ...options, ref: peerRef }, tokenKey, optional }
    if ('tokenUser' in props) request.user = tokenUser == null ? null : String(tokenUser)
    const [, rerender] = useReducer((renders: number) => renders + 1, 0)
    const [slot] = useState(() => new RoomSlot(rerender))
    const prerendering = usePrerendering()
    const onServer = prerendering && typeof document === 'undefined'

    // The room is looked up by the props of this render, so children never get the room of earlier props.
    let managed = slot.find(request)
    if (!managed && optional && !onServer && (prerendering || slot.used)) managed = slot.prepare(request)
    // If the room is left while a concurrent render is in progress, this makes React render again before it commits.
    const find = () => slot.find(request)
    useSyncExternalStore(subscribeToNothing, find, find)
    // Unlike other effects, insertion effects stay mounted inside a hidden Activity.
    useInsertionEffect(() => slot.enterTree(), [slot])
    useInsertionEffect(() => slot.retain(managed), [slot, managed])
    // This runs before the children's effects, which may write.
    useInsertionEffect(() => managed && authorsOf(managed.room).setTokenKey(tokenKey), [managed, tokenKey])
    useCommitEffect(() => slot.cancelLeave(managed), [slot, managed])
    useEffect(() => slot.acquire(request))
    useEffect(() => () => slot.unmount(), [slot])

    let shown = managed && !managed.unverified && (optional || managed.ready) ? managed.room : undefined
    if (optional && onServer) shown = offlineRoom(request)
    useEffect(() => void (shown && managed?.ready && managed.markRendered()))
    const connecting = managed?.waitsForToken ? managed.probe : managed?.room
    const reason = useReason(shown ? undefined : connecting, typeof fallback !== 'function')
    if (managed?.refusal) throw managed.refusal
    const content = shown ? children : typeof fallback === 'function' ? fallback(reason) : fallback
    return <Context.Provider value={(shown ?? null) as Room<S> | null}>{content}</Context.Provider>
  }

  /** The room itself, for everything that has no hook. */
  function useRoom(): Room<S> {
    const room = useContext(Context)
    if (!room) throw new ConclaveError('bad_request', 'this component is not inside of a RoomProvider')
    return room
  }

  return { RoomProvider, useRoom }
}

const subscribeToNothing = () => () => undefined

/** React 18 warns about layout effects on the server. */
const useCommitEffect = typeof document === 'undefined' ? useEffect : useLayoutEffect

/** True on the server, and in the render that hydrates the server's HTML. */
function usePrerendering(): boolean {
  return useSyncExternalStore(
    subscribeToNothing,
    () => false,
    () => true,
  )
}

/** A room for rendering on the server. It has the defaults, never gets a token to connect with, and leaves no timer. */
function offlineRoom({ room: name, options }: RoomRequest): Room {
  const room = openRoom(name, {
    defaults: options.defaults,
    servers: 'http://localhost',
    WebSocket: class {} as unknown as WebSocketClass,
    token: () => new Promise<string>(() => undefined),
  })
  queueMicrotask(() => void room.leave())
  return room
}
