'use client'
import { createRoomHooks } from '@conclave/react'
import { options, pinMessage, type State, unpinMessage } from './pinned'

const { RoomProvider, useRoom, useSelf, useValue } = createRoomHooks<State>()

function Pinned() {
  const room = useRoom()
  const isGuest = useSelf()[0]?.role === 'guest'
  const [pins] = useValue('pinned')
  if (isGuest) return pins.map(pin => <p key={pin.message}>{pin.text}</p>)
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
