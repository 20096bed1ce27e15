// reveal.ts
import type { Room, RoomType } from '@conclave/client'

export type Poll = RoomType<{
  state: { round?: number; open?: boolean; result?: Record<string, string>; [vote: `vote/${string}`]: string }
}>

// Each function takes the round that is on the user's screen. If another one has begun, it rejects with `conflict`.
export const startRound = (room: Room<Poll>, round: number | undefined) =>
  room.transact((state, tx) => {
    tx.deletePrefix('vote/')
    delete state.result
    state.round = (round ?? 0) + 1
    state.open = true
  }, { while: { round } })

export const vote = (room: Room<Poll>, round: number, user: string, choice: string) =>
  room.set(`vote/${user}`, choice, { while: { round } })

export async function reveal(room: Room<Poll>, round: number) {
  await room.set('open', false, { while: { round } }) // from here on, the policy refuses votes
  await room.transact(
    (state, tx) => {
      state.result = Object.fromEntries(tx.entries('vote/').map(v => [v.key.slice('vote/'.length), v.value]))
    },
    { while: { round }, optimistic: false }, // the host sees only the final result
  )
}
