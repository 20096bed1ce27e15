// crowd.ts
import type { Room, RoomOptions, RoomType } from '@conclave/client'

export type Show = RoomType<{
  state: {
    poll?: 'single' | 'multiple'
    [text: `${'ask' | 'q' | 'choice'}/${string}`]: string
    [mark: `${'up' | 'vote' | 'muted'}/${string}`]: true
  }
  messages: { chat: string }
}>

export const options = (me: string) => ({
  servers: 'http://127.0.0.1:7400',
  watch: {
    keys: ['q/*', 'poll*', 'choice/*', 'ask/*', 'muted/*', `up/${me}/*`, `vote/${me}/*`],
    topics: ['chat'],
    messages: 50,
  },
}) satisfies RoomOptions<Show>

const shortId = () => crypto.randomUUID().slice(0, 8)

export const ask = (room: Room<Show>, me: string, text: string) => room.set(`ask/${me}/${shortId()}`, text)

export async function upvote(room: Room<Show>, me: string, id: string, on: boolean) {
  // Upvotes of deleted questions would count towards max_keys.
  const unused = room.entries(`up/${me}/`).filter(({ key }) => !room.get(`q/${key.split('/').pop()}`))
  await Promise.all(unused.map(({ key }) => room.delete(key)))
  await (on ? room.set(`up/${me}/${id}`, true) : room.delete(`up/${me}/${id}`))
}

export const vote = (room: Room<Show>, me: string, id: string) => room.set(`vote/${me}/${id}`, true)

// The rest is for the host. A transaction may run several times, so ids are made outside of it.
export function publish(room: Room<Show>, key: `ask/${string}`) {
  const id = shortId()
  return room.transact(state => {
    if (state[key]) state[`q/${id}`] = state[key]
    delete state[key]
  }, { while: { [key]: room.get(key) } }) // only the text that the host has read
}

// A host who was offline must not replace or extend a poll that another host has started since.
function samePoll(room: Room<Show>) {
  const [choice] = room.entries('choice/')
  return { while: choice ? { [choice.key]: choice.value } : { poll: null } }
}

export function startPoll(room: Room<Show>, kind: 'single' | 'multiple', choices: string[], ttl = 60_000) {
  const id = shortId() // so a late vote for the last poll is refused
  return room.transact((state, tx) => {
    for (const prefix of ['poll', 'vote/', 'choice/'] as const) tx.deletePrefix(prefix)
    for (const [i, text] of choices.entries()) state[`choice/${id}-${100 + i}`] = text // listed in the keys' order
    tx.set('poll', kind, { ttl })
  }, samePoll(room))
}

export const extendPoll = (room: Room<Show>, ms: number) =>
  room.transact((state, tx) => {
    const end = room.entries('poll')[0]?.expires_at
    if (state.poll && end) tx.set('poll', state.poll, { ttl: Math.round(Date.parse(end) - room.time + ms) })
  }, samePoll(room))
