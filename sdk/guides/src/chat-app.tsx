'use client'
import { createRoomHooks, type RoomType } from '@conclave/react'
import { useState } from 'react'

type Meeting = RoomType<{ state: object; messages: { chat: { text: string } } }>

const { RoomProvider, useMessages, useSelf } = createRoomHooks<Meeting>()

function Chat() {
  const { messages, send, remove } = useMessages('chat')
  const isGuest = useSelf()[0]?.role === 'guest'
  const [text, setText] = useState('Hello')
  return (
    <>
      {messages.map(({ id, from, data }) => (
        <p key={id}>
          <span>{from.name}: {data.text}</span>
          {!isGuest && <button type="button" onClick={() => remove(id)}>Delete</button>}
        </p>
      ))}
      <input aria-label="Message" maxLength={500} value={text} onChange={e => setText(e.target.value)} />
      <button type="button" onClick={() => send({ text }).catch(alert)}>Send</button>
    </>
  )
}

export default function App() {
  return (
    <RoomProvider room="standup" servers="http://127.0.0.1:7400" name="Ada" keep={{ chat: 100 }}>
      <Chat />
    </RoomProvider>
  )
}
