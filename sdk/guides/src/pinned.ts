// pinned.ts
import { joinRoom, type Room } from '@conclave/client'

interface Pin {
  message: string
  text: string
}

export interface State {
  pinned: Pin[]
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: { pinned: [] } }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

export const pinMessage = (room: Room<State>, pin: Pin) => room.append('pinned', [pin], { unique: true })

export const unpinMessage = (room: Room<State>, pin: Pin) => room.remove('pinned', [pin])
