'use client'
import { createRoomHooks } from '@conclave/react'
import { clearStage, options, type State } from './stage'

const { RoomProvider, useLock, useRoom, useSelf } = createRoomHooks<State>()

function Stage() {
  const room = useRoom()
  const [self] = useSelf()
  const { mine, waiting, holder, take, release } = useLock('stage')
  return (
    <>
      <button type="button" onClick={() => (mine || waiting ? release() : take())}>
        {mine || waiting ? 'Leave' : 'Ask for the stage'}
      </button>
      {self?.role !== 'guest' && <button type="button" onClick={() => clearStage(room).catch(alert)}>Clear</button>}
      <p>On stage: {holder?.name}</p>
    </>
  )
}

export default function App({ token }: { token?: string }) {
  return <RoomProvider room="standup" name="Ada" token={token} {...options}><Stage /></RoomProvider>
}
