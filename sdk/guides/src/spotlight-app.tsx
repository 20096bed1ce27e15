'use client'
import { createRoomHooks } from '@conclave/react'
import { options, type State, spotlight } from './spotlight'

const { RoomProvider, useOthers, useRoom, useSelf, useValue } = createRoomHooks<State>()

function Spotlight() {
  const room = useRoom()
  const isGuest = useSelf()[0]?.role === 'guest'
  const [spot] = useValue('spotlight')
  return useOthers().map(({ peer, name }) => (
    <button type="button" key={peer} disabled={isGuest} onClick={() => spotlight(room, { peer, track: 'camera' })}>
      {spot?.peer === peer ? `${name} is in the spotlight` : `Show ${name}`}
    </button>
  ))
}

export default function App() {
  return <RoomProvider room="standup" name="Ada" {...options}><Spotlight /></RoomProvider>
}
