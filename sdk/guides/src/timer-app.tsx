'use client'
import { createRoomHooks } from '@conclave/react'
import { options, type State, startTimer } from './timer'

const { RoomProvider, useRoom, useEntries, useCountdown } = createRoomHooks<State>()

function Timer() {
  const room = useRoom()
  const [timer] = useEntries('timer')
  const length = timer?.value ?? 0
  const left = useCountdown(timer?.expires_at ? Date.parse(timer.expires_at) : undefined)
  if (timer?.expires_at) return <p>{Math.min(left, length) / 1000} seconds left</p>
  return <button type="button" onClick={() => startTimer(room, 300_000)}>Start</button>
}

export default function App() {
  return <RoomProvider room="standup" name="Ada" {...options}><Timer /></RoomProvider>
}
