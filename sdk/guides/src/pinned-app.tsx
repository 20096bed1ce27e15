'use client'
import { createRoomHooks } from '@conclave/react'
import { options, pinMessage, type State, unpinMessage } from './pinned'

const { RoomProvider, useRoom, useValue } = createRoomHooks<State>()

function Pinned() {
  const room = useRoom()
  const [pins] = useValue('pinned')
  return (
    <>
      <button type="button" onClick={() => pinMessage(room, { message: 'm1', text: 'Welcome' })}>Pin</button>
      {pins.map(pin => (
        <button type="button" key={pin.message} onClick={() => unpinMessage(room, pin)}>Unpin {pin.text}</button>
      ))}
    </>
  )
}

export default function App() {
  return <RoomProvider room="standup" name="Ada" {...options}><Pinned /></RoomProvider>
}
