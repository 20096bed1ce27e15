'use client'
import { createRoomHooks } from '@conclave/react'
import { useEffect, useState } from 'react'
import type { Space } from './spaces'

const { RoomProvider, useEntries, useRoom, useStatus, useValue } = createRoomHooks<Space>()
type Props = { me: string; spaces: string[]; token: () => Promise<string> }

function Badge({ me, open }: { me: string; open: () => void }) {
  const [room, status, [seen = '']] = [useRoom(), useStatus(), useValue(`seen/${me}`)]
  const unread = useEntries('post/').filter(({ at = '' }) => at > seen).length
  return status !== 'closed' && <button type="button" onClick={open}>{room.name} ({unread} unread)</button>
}

function Page({ me }: { me: string }) {
  const [room, status, posts, members] = [useRoom(), useStatus(), useEntries('post/'), useEntries('member/')]
  const isAdmin = useValue(`member/${me}`)[0] === 'admin'
  const [text, setText] = useState('')
  const newest = posts.map(({ at = '' }) => at).sort().at(-1) ?? ''
  useEffect(() => void room.set(`seen/${me}`, newest).catch(console.warn), [room, me, newest])
  if (status === 'closed') return <p>You are no longer in this space.</p>
  return (
    <>
      {posts.map(({ key, value }) => <p key={key}>{value}</p>)}
      <input aria-label="Post or user ID" maxLength={2000} value={text} onChange={e => setText(e.target.value)} />
      <button type="button" onClick={() => room.set(`post/${me}/${crypto.randomUUID()}`, text).catch(alert)}>Post</button>
      {isAdmin && (
        <button type="button" onClick={() => room.set(`member/${text}`, 'writer', { absent: true }).catch(alert)}>Add</button>
      )}
      {members.filter(({ key }) => isAdmin || key === `member/${me}`).map(({ key }) => (
        <button type="button" key={key} onClick={() => room.delete(key).catch(alert)}>Remove {key}</button>
      ))}
    </>
  )
}

export default function App({ me, spaces, token }: Props) {
  const [open, setOpen] = useState<string>()
  const connection = { servers: 'http://127.0.0.1:7400', token, tokenUser: me }
  return (
    <>
      {spaces.map(space => (
        <RoomProvider key={space} room={space} observe {...connection}>
          <Badge me={me} open={() => setOpen(space)} />
        </RoomProvider>
      ))}
      {open && <RoomProvider room={open} {...connection}><Page me={me} /></RoomProvider>}
    </>
  )
}
