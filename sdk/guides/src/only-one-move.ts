import type { Room } from '@conclave/client'

export const move = (room: Room, user: string, from: string, to: string) =>
  room.transact((state, tx) => {
    if (state[from] !== user || to in state) return false
    delete state[from]
    tx.set(to, user, { bind: true })
    return true
  }, { optimistic: false }) // otherwise two people could each see themselves on the seat
