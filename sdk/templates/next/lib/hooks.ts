'use client'
import { createRoomHooks } from '@conclave/react'
import type { Poker, Result } from './poker'

export const hooks = createRoomHooks<Poker>()
export const { RoomProvider, useRoom, useSelf, useOthers, useStatus, usePresence, useMessages } = hooks
export const { useValue, useEntries, useClaim, useCountdown, useCan, useSaving } = hooks

export const useIsHost = () => useSelf()[0]?.role === 'host'

/** The result of the current round, once it is revealed. */
export function useResult(): Result | undefined {
  const [round] = useValue('round')
  return useValue(`result/${round?.number ?? 0}`)[0]
}
