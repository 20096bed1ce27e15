// election.ts
import { type FencedLock, joinRoom, type Room } from '@conclave/client'

export interface State {
  leader?: string
  slide: number
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: { slide: 1 } }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

// Its signal aborts if somebody else may lead, and from then on the servers refuse the writes of its store.
export type Term = FencedLock<State>

export function lead(room: Room<State>, work: (term: Term) => Promise<unknown>): Promise<unknown> {
  let elected = false
  const run = (term: Term) => {
    elected = true
    return work(term)
  }
  return room.fenced('leader', run).catch(error => {
    if (elected || error.code !== 'lock_timeout') throw error
    return lead(room, work) // a long outage has ended the wait
  })
}

export const showSlide = (term: Term, slide: number) => term.store.set('slide', slide)
