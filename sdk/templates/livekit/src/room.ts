import { createLiveKitHooks } from '@conclave/livekit'

/** What the people in the room share. A new key also needs a line in policy.yaml. */
export interface State {
  [seat: `seat/${string}`]: unknown
  [vote: `vote/${string}`]: string | undefined
}

const hooks = createLiveKitHooks<State>()
export const { ConclaveRoom, useLiveKit } = hooks
export const { useCan, useClaim, useEntries, useOthers, useSaving, useSelf, useStatus, useValue } = hooks
