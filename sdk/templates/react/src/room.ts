import { createRoomHooks } from '@conclave/react'

/** What the people in the room share. A new key also needs a line in policy.yaml. */
export interface State {
  [seat: `seat/${string}`]: unknown
  [vote: `vote/${string}`]: string | undefined
}

export const { RoomProvider, useCan, useClaim, useEntries, useOthers, useSaving, useSelf, useStatus, useValue } =
  createRoomHooks<State>()
