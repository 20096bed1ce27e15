import type { Room } from '@conclave/client'
import { createRoomHooks } from '@conclave/react'

export const options = ['Pizza', 'Soup', 'Salad'] as const
export type Option = (typeof options)[number]

/** What the people in the room share. */
export interface State {
  pinned?: { text: string; by: string }
  /** The name of who is on stage. */
  stage?: string
  /** Who has voted for what. */
  lunch: Record<string, Option>
  /** The same poll for one run of the race, written by reading it and writing it back. */
  [run: `lunch-overwritten/${string}`]: Record<string, Option>
  note?: string
  [hand: `hands/${string}`]: true
}

export const defaults = { lunch: {} }
export const roomName = 'demo'

export const hooks = createRoomHooks<State>()

// Anybody can write any JSON into this room, also from the command line. So the page checks what it reads.

export const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export const asText = (value: unknown) => (typeof value === 'string' ? value : JSON.stringify(value))

/** Changes the votes. If the key has something other than votes, it begins anew. */
export const changeVotes = (room: Room<State>, change: (votes: State['lunch']) => void) =>
  isRecord(room.get('lunch'))
    ? room.change('lunch', change)
    : room.transact(state => {
        if (!isRecord(state.lunch)) state.lunch = {}
        change(state.lunch)
      })

/** A node, as `conclave dev` sees it. */
export interface Node {
  id: string
  url: string
  up: boolean
  leads: boolean
}

export const nodes = (): Promise<Node[]> => fetch('nodes').then(r => r.json())
