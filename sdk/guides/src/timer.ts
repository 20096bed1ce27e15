// timer.ts
import { joinRoom, type Room } from '@conclave/client'

export interface State {
  timer?: number
  paused?: number
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: {} }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

export const startTimer = (room: Room<State>, ms: number) =>
  room.transact((state, tx) => {
    const isRunning = state.timer && room.entries('timer')[0]?.expires_at // a tampered page can leave out the TTL
    if (!isRunning) tx.set('timer', ms, { ttl: ms })
  }, { optimistic: false })

export const timeLeft = (room: Room<State>) => {
  const length = room.get('timer')
  const end = room.entries('timer')[0]?.expires_at
  if (!length || !end) return length
  const left = Date.parse(end) - room.time // the room's time may be some milliseconds wrong
  return Math.min(length, Math.max(0, left))
}
