// crowd.ts
import { joinRoom, type Room, type RoomOptions, type RoomType } from '@conclave/client'

export type Show = RoomType<{
  state: { phase?: 'open' | 'closed'; choices?: string[]; [vote: `vote/${string}`]: string }
}>

export const options = {
  servers: 'http://127.0.0.1:7400',
  watch: { keys: ['phase', 'choices'], topics: [], peers: 'count' },
} satisfies RoomOptions<Show>

export const join = (token?: string) => joinRoom<Show>('show', { ...options, token })

export const ask = (room: Room<Show>, choices: string[]) =>
  room.transact((state, tx) => {
    tx.deletePrefix('vote/')
    state.choices = choices
    state.phase = 'open'
  })

export const vote = (room: Room<Show>, choice: string) =>
  room.set(`vote/${room.self!.user ?? room.self!.peer}`, choice, { deadline: 30_000 })

export const close = (room: Room<Show>) => room.set('phase', 'closed')
