'use client'
import { createRoomHooks } from '@conclave/react'
import { ask, options, type Show, vote } from './crowd'

const { RoomProvider, useRoom, useValue, usePeerCount, useTally } = createRoomHooks<Show>()

function Poll() {
  const room = useRoom()
  const [choices] = useValue('choices')
  const people = usePeerCount()
  const tally = useTally('vote/')
  if (!choices) return <button type="button" onClick={() => ask(room, ['pizza', 'soup'])}>Ask</button>
  return (
    <>
      {choices.map(choice => (
        <button type="button" key={choice} onClick={() => vote(room, choice)}>
          {tally ? `${choice}: ${tally.counts[choice] ?? 0}` : choice}
        </button>
      ))}
      <p>{people} in the room</p>
    </>
  )
}

export default function App() {
  return <RoomProvider room="show" {...options}><Poll /></RoomProvider>
}
