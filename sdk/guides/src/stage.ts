// stage.ts
import { joinRoom, type Room } from '@conclave/client'

export interface State {
  stage?: string
}

export const options = { servers: 'http://127.0.0.1:7400', defaults: {} }
export const join = (name: string) => joinRoom<State>('standup', { ...options, name })

// If the stage is lost, the signal aborts, and this rejects with stale_fence.
export const onStage = (room: Room<State>, act: (signal: AbortSignal) => Promise<void>) =>
  room.fenced('stage', async ({ store, signal }) => {
    await store.set('stage', room.self!.peer, { bind: true })
    await act(signal).finally(() => store.delete('stage'))
  })

export async function clearStage(room: Room<State>) {
  const fence = room.lockOf('stage')?.holders[0]?.fence // of the person whom this moderator sees on stage
  if (fence) await room.breakLock('stage', { fence })
  await room.delete('stage').catch(e => {
    if (e.code !== 'locked') throw e // otherwise the next in line has the stage
  })
}
