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

export const lead = (room: Room<State>, work: (term: Term) => Promise<unknown>) => room.fenced('leader', work)

export const showSlide = (term: Term, slide: number) => term.store.set('slide', slide)
