'use client'
import { createRoomHooks } from '@conclave/react'
import { options, addJob, doNextJob, type State } from './queue'

const { RoomProvider, useEntries, useRoom, useSelf } = createRoomHooks<State>()

function Queue() {
  const room = useRoom()
  const isGuest = useSelf()[0]?.role === 'guest'
  const jobs = useEntries('job/')
  const results = useEntries('result/')
  return (
    <>
      <button type="button" disabled={isGuest} onClick={() => addJob(room, crypto.randomUUID(), 'hello')}>Add</button>
      <button type="button" onClick={() => doNextJob(room, async task => task.toUpperCase())}>Work</button>
      <p>{jobs.length} waiting, {results.length} done</p>
    </>
  )
}

export default function App() {
  return <RoomProvider room="jobs" name="Ada" {...options}><Queue /></RoomProvider>
}
