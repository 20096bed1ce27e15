// stage.ts
import { joinRoom, type Room } from '@conclave/client'

export interface State {
  stage?: string
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: {} }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

export const onStage = (room: Room<State>, act: (signal: AbortSignal) => Promise<void>) =>
  room.fenced('stage', async ({ store, signal }) => {
    await store.set('stage', room.self!.peer, { bind: true })
    await act(signal) // aborts if the stage is lost
    await store.delete('stage')
  })

// For a moderator. The holder's signal aborts, and the next in line gets the stage.
export const clearStage = (room: Room<State>) => room.breakLock('stage')
