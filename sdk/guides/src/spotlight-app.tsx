'use client'
import { createRoomHooks } from '@conclave/react'
import { options, type State, spotlight } from './spotlight'

const { RoomProvider, useOthers, useRoom, useSelf, useValue } = createRoomHooks<State>()

function Spotlight() {
  const room = useRoom()
  const isGuest = useSelf()[0]?.role === 'guest'
  const [spot] = useValue('spotlight')
  const show = (peer: string) => spotlight(room, { peer, track: 'camera' }).catch(alert)
  return useOthers().map(({ peer, name }) => (
    <button type="button" key={peer} disabled={isGuest} onClick={() => show(peer)}>
      {spot?.peer === peer ? `${name} is in the spotlight` : `Show ${name}`}
    </button>
  ))
}

export default function App() {
  return <RoomProvider room="standup" name="Ada" {...options}><Spotlight /></RoomProvider>
}
