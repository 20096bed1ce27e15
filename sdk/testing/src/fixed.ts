/**
 * A room with a fixed state, which needs no server. It works in browsers, so Storybook can use it.
 *
 * @packageDocumentation
 */
import type { KeyOf, MessageOf, PeerDataOf, PresenceOf, RoleOf, TopicOf, WebSocketClass } from '@conclave/client'
import { socketClass } from './fixed-socket.js'
import { checkOptions } from './options.js'

/** A person in a fixed room. */
export interface FixedPeer<S> {
  /** The user's id, which is also the id of the peer. */
  user: string
  /** Default: the user's id. */
  name?: string
  /** Default: `guest`. */
  role?: RoleOf<S>
  data?: PeerDataOf<S>
  presence?: PresenceOf<S>
}

/** What a fixed room contains. */
export interface Fixture<S extends object = Record<string, any>> {
  /** The entries of the default store, in the order of their creation. */
  state?: Partial<S>
  /** The entries of other stores, by store. */
  stores?: Record<string, Record<string, unknown>>
  /** The person who is looking. Default: the guest `me`. */
  self?: FixedPeer<S>
  others?: FixedPeer<S>[]
  /** The user who holds each claim, such as `{ 'seat/1': 'ada' }`. */
  claims?: { [K in KeyOf<S>]?: string }
  /** The kept messages of each topic, oldest first. `from` is a user's id. */
  messages?: { [T in TopicOf<S>]?: { from: string; data: MessageOf<S, T> }[] }
  /** Receives each write, in the format of the protocol: `{ do: 'put', store, key, value }` and so on. */
  onWrite?: (operation: { do: string; [field: string]: unknown }) => void
}

let rooms = 0

/**
 * Returns options for `joinRoom` or props for `RoomProvider` that connect to a room in memory. Writes succeed and are
 * passed to `onWrite`, but the state never changes.
 */
export function fixedRoom<S extends object = Record<string, any>>(
  fixture: Fixture<S> = {},
): { servers: string; WebSocket: WebSocketClass } {
  checkOptions('fixedRoom', fixture, ['state', 'stores', 'self', 'others', 'claims', 'messages', 'onWrite'])
  // Providers with the same servers share a connection, so each fixture has its own address. Nothing is sent there.
  return { servers: `http://fixed-${++rooms}.invalid`, WebSocket: socketClass(fixture as Fixture) }
}
