/**
 * A provider with a fixed state, for Storybook and unit tests.
 *
 * @packageDocumentation
 */
import { type ComponentType, type ReactNode, useMemo, useRef } from 'react'
import { type Fixture, fixedRoom } from './fixed.js'

export type { FixedPeer, Fixture } from './fixed.js'

/** The state type of a `RoomProvider`. */
type StateOf<Hooks> = Hooks extends { useRoom: () => { getState(): Readonly<infer S extends object> } } ? S : never

/** The props of the component that {@link createFixedProvider} returns. */
export type FixedProviderProps<S extends object> = Fixture<S> & { defaults?: Partial<S>; children?: ReactNode }

/**
 * Returns a component that stands in for your `RoomProvider`. Its props describe the room, and your hooks work inside
 * it without a server. Its children appear right after the first render, so use `findBy…` in tests.
 *
 * @param hooks - The result of your `createRoomHooks`, or the module that exports `RoomProvider` and `useRoom`.
 */
export function createFixedProvider<Hooks extends { RoomProvider: ComponentType<any>; useRoom: () => unknown }>(
  hooks: Hooks,
): (props: FixedProviderProps<StateOf<Hooks>>) => ReactNode {
  const Provider: ComponentType<any> = hooks.RoomProvider
  return function FixedProvider({ children, defaults, onWrite, ...fixture }) {
    const latest = useRef(onWrite)
    latest.current = onWrite
    // Inline props are new objects in each render. Only a change of their content makes a new room.
    const content = JSON.stringify(fixture)
    const options = useMemo(
      () => fixedRoom({ ...JSON.parse(content), onWrite: operation => latest.current?.(operation) }),
      [content],
    )
    return (
      <Provider room="fixed" defaults={defaults} {...options}>
        {children}
      </Provider>
    )
  }
}
