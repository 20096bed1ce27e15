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
type Work = (term: Term) => Promise<unknown>

export function lead(room: Room<State>, work: Work, signal?: AbortSignal): Promise<unknown> {
  let elected = false
  const run = (term: Term) => {
    elected = true
    return work(term)
  }
  return room.fenced('leader', run, { signal }).catch(error => {
    if (elected || signal?.aborted || error.code !== 'lock_timeout') throw error
    return lead(room, work, signal) // a long outage has ended the wait
  })
}

export const showSlide = (term: Term, slide: number) => term.store.set('slide', slide)
