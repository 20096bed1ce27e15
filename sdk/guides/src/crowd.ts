// crowd.ts
import type { Room, RoomOptions, RoomType } from '@conclave/client'

export type Show = RoomType<{
  state: {
    poll?: 'single' | 'multiple'
    [text: `${'ask' | 'q' | 'choice'}/${string}`]: string
    [mark: `${'up' | 'vote'}/${string}`]: true
  }
  messages: { chat: string }
}>

export const options = (me: string) => ({
  servers: 'http://127.0.0.1:7400',
  watch: { keys: ['q/*', 'poll', 'choice/*', 'ask/*', `up/${me}/*`, `vote/${me}/*`], topics: ['chat'], messages: 50 },
}) satisfies RoomOptions<Show>

const shortId = () => crypto.randomUUID().slice(0, 8)

export const ask = (room: Room<Show>, me: string, text: string) => room.set(`ask/${me}/${shortId()}`, text)

export const upvote = (room: Room<Show>, me: string, id: string, on: boolean) =>
  on ? room.set(`up/${me}/${id}`, true) : room.delete(`up/${me}/${id}`)

export const vote = (room: Room<Show>, me: string, id: string) => room.set(`vote/${me}/${id}`, true)

// The rest is for the host.
export const publish = (room: Room<Show>, key: `ask/${string}`) =>
  room.transact(state => {
    if (state[key]) state[`q/${shortId()}`] = state[key]
    delete state[key]
  })

export const startPoll = (room: Room<Show>, kind: 'single' | 'multiple', choices: string[], ttl = 60_000) =>
  room.transact((state, tx) => {
    tx.deletePrefix('vote/')
    tx.deletePrefix('choice/')
    for (const text of choices) state[`choice/${shortId()}`] = text // new ids, so a late vote is refused
    tx.set('poll', kind, { ttl })
  })
