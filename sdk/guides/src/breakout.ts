// breakout.ts
import { joinRoom, type Room } from '@conclave/client'

export const groups = ['red', 'blue'] as const
export type Group = (typeof groups)[number]
export type Move = (user: string, from: Group | undefined, to: Group) => Promise<unknown>

// Each group lists user IDs, which survive a rejoin, unlike peer IDs.
export interface State {
  'breakout/red': string[]
  'breakout/blue': string[]
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: { 'breakout/red': [], 'breakout/blue': [] } }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

export const groupOf = (state: Record<keyof State, readonly string[]>, user: string) =>
  groups.find(group => state[`breakout/${group}`].includes(user))

export const moveUser = (room: Room<State>, user: string, from: Group | undefined, to: Group) =>
  room.transact(state => {
    if (groupOf(state, user) !== from) throw new Error(`somebody else has moved ${user}`)
    if (from) state[`breakout/${from}`] = state[`breakout/${from}`].filter(other => other !== user)
    state[`breakout/${to}`].push(user)
  })
