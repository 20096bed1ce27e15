// hands.ts
import { joinRoom, type Room } from '@conclave/client'

export interface State {
  speaker?: string
  [hand: `hand/${string}`]: true | undefined
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: {} }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

export const raiseHand = (room: Room<State>) =>
  room.transact((state, tx) => {
    const hand = `hand/${room.self!.peer}` as const // in here, because a long outage makes this client a new peer
    if (!state[hand]) tx.set(hand, true, { bind: true })
  })

export const callFirstHand = async (room: Room<State>) => {
  const first = room.entries('hand/')[0]?.key
  if (!first) return
  return room.transact(state => {
    if (!state[first]) return // it went down meanwhile
    delete state[first]
    state.speaker = first.slice('hand/'.length)
  }, { optimistic: false })
}
