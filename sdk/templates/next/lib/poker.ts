import type { Room, RoomType } from '@conclave/client'

export const cards = ['1', '2', '3', '5', '8', '13', '21', '?'] as const
export type Card = (typeof cards)[number]

export interface Round {
  number: number
  story: string
}

export interface Result {
  story: string
  votes: { user: string; name: string; card: Card }[]
  /** The mean of the numeric cards, if there are any. */
  average: number | null
}

/** Everything that the people at a table share. A new key or topic also needs a line in policy.yaml. */
export type Poker = RoomType<{
  state: {
    /** The user who created the table. */
    owner?: string
    /** Votes are accepted while this key exists. It expires with the countdown, even if no host is there. */
    open?: true
    round?: Round
    [seat: `seat/${number}`]: unknown
    [vote: `vote/${string}`]: Card
    /** Tells the other guests that somebody has voted, but not how. It has the voter's name, in case they leave. */
    [voted: `voted/${string}`]: string
    [result: `result/${number}`]: Result
  }
  presence: { x: number; y: number } | null
  messages: { chat: string }
  roles: 'host' | 'guest'
}>

// These writes are shown only once the nodes have accepted them.
const confirmed = { optimistic: false }

/** Starts the round after the one that the host sees. The deadline is on the nodes' clock, the same for everybody. */
export function startRound(room: Room<Poker>, round: Round | undefined, story: string, seconds: number) {
  return room.transact((state, tx) => {
    tx.deletePrefix('vote/')
    tx.deletePrefix('voted/')
    state.round = { number: (round?.number ?? 0) + 1, story }
    tx.set('open', true, { ttl: seconds * 1000 })
  }, { ...confirmed, while: { round } })
}

/** Votes in the round that the player sees. Without `while`, a vote that is cast offline could count for the next. */
export function vote(room: Room<Poker>, round: Round | undefined, card: Card) {
  const { user, name } = room.self ?? {}
  return room.transact(state => {
    state[`vote/${user}`] = card
    state[`voted/${user}`] = name?.slice(0, 100) || 'Somebody' // the policy allows no more
  }, { while: { round, open: true } })
}

/** Reveals a round. Every vote that was acknowledged is in the result, even if it had not reached this host yet. */
export async function reveal(room: Room<Poker>, number: number) {
  // Close the poll first. Otherwise each new vote would make the count start over.
  await room.transact(state => {
    if (state.round?.number === number) delete state.open
  }, confirmed)
  await room.transact((state, tx) => {
    if (state.round?.number !== number || state[`result/${number}`]) return // another host was faster
    const votes = tx.entries('vote/').map(({ key, value }) => {
      const user = key.slice('vote/'.length)
      // A peer's name comes from its token, so it is preferred to the one that the voter has written.
      const name = room.peers.find(peer => peer.user === user)?.name ?? state[`voted/${user}`] ?? 'Somebody'
      return { user, name, card: value }
    })
    const points = votes.map(({ card }) => Number(card)).filter(Number.isFinite)
    const average = points.length ? Math.round((10 * points.reduce((a, b) => a + b)) / points.length) / 10 : null
    state[`result/${number}`] = { story: state.round.story, votes, average }
  }, confirmed)
}
