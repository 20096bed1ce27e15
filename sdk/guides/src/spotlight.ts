// spotlight.ts
import { joinRoom, type Room } from '@conclave/client'

interface Spot {
  peer: string
  track: string
}

export interface State {
  spotlight?: Spot
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: {} }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

export const spotlight = (room: Room<State>, spot: Spot) =>
  room.set('spotlight', spot, { bind: spot.peer, while: { spotlight: room.get('spotlight') }, optimistic: false })
