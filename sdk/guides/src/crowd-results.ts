// crowd-results.ts
import type { Backend } from '@conclave/server'
import type { Show } from './crowd.js'

/** Returns the result in a webhook delivery. A delivery may arrive twice, so store it under its `id`. */
export async function pollResult(backend: Backend, request: Request, secret: string) {
  const event = await backend.receiveWebhook<Show>(request, { secret })
  if (event.type !== 'key.ended' || event.test) return undefined
  if (event.data.ended?.[0]?.reason === 'changed') return undefined // the poll was only extended
  const state = event.data.stores?.default
  if (!state) throw new Error(`the result of ${event.data.room} was too large for the outbox`)
  const votes = Object.keys(state).filter(key => key.startsWith('vote/'))
  const choices = Object.keys(state).filter(key => key.startsWith('choice/')).sort().map(key => {
    const id = key.slice('choice/'.length)
    return { id, text: state[`choice/${id}`]!.value, votes: votes.filter(vote => vote.endsWith(`/${id}`)).length }
  })
  return { id: event.id, room: event.data.room, choices }
}
