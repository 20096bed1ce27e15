/**
 * Hooks for the state that the people in a room share. Begin with {@link createRoomHooks}.
 *
 * @packageDocumentation
 */
import { createClockHooks } from './clock-hooks.js'
import type { RoomHooks } from './hooks.js'
import { createLockHooks } from './lock-hooks.js'
import { createMessageHooks } from './message-hooks.js'
import { createPeerHooks } from './peer-hooks.js'
import { createProvider } from './provider.js'
import { createStateHooks } from './state-hooks.js'
import { createTallyHooks } from './tally-hooks.js'

export { DELETE, type RoomType } from '@conclave/client'
export type { EditLock, Messages, Queue, RoomHooks, SetterOptions, StoreOption } from './hooks.js'
export type { LockAccess, LockState, UseLockOptions } from './lock-hooks.js'
export type { RoomProviderProps } from './provider.js'
export type { SetValue } from './state-hooks.js'

/**
 * Makes the hooks for one kind of room. Call it once, and export what it returns.
 *
 * @typeParam S - The type of the state, or a `RoomType`, which also describes messages, presence, peer data and roles.
 */
export function createRoomHooks<S extends object = Record<string, any>>(): RoomHooks<S> {
  const { RoomProvider, useRoom } = createProvider<S>()
  return {
    RoomProvider,
    useRoom,
    ...createStateHooks(useRoom),
    ...createPeerHooks(useRoom),
    ...createMessageHooks(useRoom),
    ...createLockHooks(useRoom),
    ...createTallyHooks(useRoom),
    ...createClockHooks(useRoom),
  }
}
