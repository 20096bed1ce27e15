'use client'
import { createRoomHooks } from '@conclave/react'
import { useState } from 'react'
import { lead, options, type State, showSlide, type Term } from './election'

const { RoomProvider, useRoom, useValue } = createRoomHooks<State>()

function Election() {
  const room = useRoom()
  const [term, setTerm] = useState<Term>()
  const hold = (term: Term) => {
    setTerm(term)
    return new Promise(lost => term.signal.addEventListener('abort', lost))
  }
  const take = () => lead(room, hold).catch(() => setTerm(undefined))
  const [slide] = useValue('slide')
  return (
    <>
      <button type="button" onClick={() => (term ? showSlide(term, slide + 1) : take())}>
        {term ? 'Next' : 'Lead'}
      </button>
      <p>Slide {slide}</p>
    </>
  )
}

export default function App() {
  return <RoomProvider room="standup" name="Ada" {...options}><Election /></RoomProvider>
}
