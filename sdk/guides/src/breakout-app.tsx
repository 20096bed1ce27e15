'use client'
import { createRoomHooks } from '@conclave/react'
import { options, groupOf, moveUser, type State } from './breakout'

const main = createRoomHooks<State>()
const side = createRoomHooks()
type Props = { me: string; token?: string }

function Group() {
  return <p>{side.useOthers().length + 1} in {side.useRoom().name}</p>
}

function Breakout({ me, token }: Props) {
  const room = main.useRoom()
  const state = main.useSelect(state => state)
  const [self] = main.useSelf()
  const users = new Set([me, ...main.useOthers().flatMap(peer => peer.user ?? [])])
  const mine = groupOf(state, me)
  const move = (user: string) => {
    const from = groupOf(state, user)
    moveUser(room, user, from, from === 'red' ? 'blue' : 'red').catch(alert)
  }
  return (
    <>
      {self?.role !== 'guest' &&
        [...users].map(user => <button type="button" key={user} onClick={() => move(user)}>Move {user}</button>)}
      {mine && (
        <side.RoomProvider room={`standup:${mine}`} servers={options.servers} token={token} tokenUser={me}>
          <Group />
        </side.RoomProvider>
      )}
    </>
  )
}

export default function App({ me = 'ada', token }: Partial<Props>) {
  return (
    <main.RoomProvider room="standup" token={token} tokenUser={me} {...options}>
      <Breakout me={me} token={token} />
    </main.RoomProvider>
  )
}
