// reveal.ts
import type { Room, RoomType } from '@conclave/client'

export type Poll = RoomType<{
  state: { open?: boolean; result?: Record<string, string>; [vote: `vote/${string}`]: string }
}>

export const startRound = (room: Room<Poll>) =>
  room.transact((state, tx) => {
    tx.deletePrefix('vote/')
    delete state.result
    state.open = true
  })

export const vote = (room: Room<Poll>, user: string, choice: string) => room.set(`vote/${user}`, choice)

export async function reveal(room: Room<Poll>) {
  await room.set('open', false) // from here on, the policy refuses votes
  await room.transact(
    (state, tx) => {
      state.result = Object.fromEntries(tx.entries('vote/').map(v => [v.key.slice('vote/'.length), v.value]))
    },
    { optimistic: false }, // the host sees only the final result
  )
}
