'use client'
import type { ConclaveError } from '@conclave/client'
import { createRoomHooks } from '@conclave/react'
import { useState } from 'react'
import { options, type Show, upvote } from './crowd'

const { RoomProvider, useRoom, useEntries, useTally, useMessages } = createRoomHooks<Show>()

function Audience({ me }: { me: string }) {
  const room = useRoom()
  const questions = useEntries('q/')
  const mine = useEntries(`up/${me}/`)
  const ups = useTally('up/', { by: 'item' })
  const { messages, send, hasOlder, loadOlder } = useMessages('chat')
  const [note, setNote] = useState('')
  const explain = ({ details, message }: ConclaveError) =>
    setNote(details.reason === 'every' ? `Wait ${Math.ceil(Number(details.retry_after_ms) / 1000)} s` : message)
  return (
    <>
      {questions.map(({ key, value }) => {
        const id = key.slice('q/'.length)
        const on = mine.some(up => up.key === `up/${me}/${id}`)
        return (
          <button type="button" key={id} aria-pressed={on} onClick={() => upvote(room, me, id, !on).catch(explain)}>
            {value} ({ups?.counts[id] ?? 0})
          </button>
        )
      })}
      {hasOlder && <button type="button" onClick={() => loadOlder().catch(explain)}>Older</button>}
      {messages.map(({ id, data }) => <p key={id}>{data}</p>)}
      <button type="button" onClick={() => send('Bravo!').catch(explain)}>Applaud</button>
      <p role="status">{note}</p>
    </>
  )
}

export default function App({ me = 'ada', token }: { me?: string; token?: string }) {
  return <RoomProvider room="show" token={token} tokenUser={me} {...options(me)}><Audience me={me} /></RoomProvider>
}
