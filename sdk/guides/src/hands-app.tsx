'use client'
import { createRoomHooks } from '@conclave/react'
import { options, callFirstHand, raiseHand, type State } from './hands'

const { RoomProvider, useEntries, useRoom, useSelf, useValue } = createRoomHooks<State>()

function Hands() {
  const room = useRoom()
  const [self] = useSelf()
  const hands = useEntries('hand/')
  const raised = hands.some(hand => hand.by.peer === self?.peer)
  const [speaker] = useValue('speaker')
  const nameOf = (peer?: string) => room.peers.find(p => p.peer === peer)?.name
  return (
    <>
      <button type="button" disabled={raised} onClick={() => raiseHand(room).catch(alert)}>Raise</button>
      {self?.role !== 'guest' && <button type="button" onClick={() => callFirstHand(room).catch(alert)}>Call</button>}
      <p>Waiting: {hands.map(hand => nameOf(hand.by.peer)).join(', ')}</p>
      <p>Speaking: {nameOf(speaker)}</p>
    </>
  )
}

export default function App({ token }: { token?: string }) {
  return <RoomProvider room="standup" name="Ada" token={token} {...options}><Hands /></RoomProvider>
}
