'use client'
import { createRoomHooks } from '@conclave/react'
import { options, groupOf, moveUser, type Move, type State } from './breakout'

const main = createRoomHooks<State>()
const side = createRoomHooks()
// token and move call your backend. Leave them out if the nodes check no tokens.
type Props = { me: string; token?: () => Promise<string>; move?: Move }

function Group() {
  return <p>{side.useOthers().length + 1} in {side.useRoom().name}</p>
}

function Breakout({ me, token, move }: Props) {
  const room = main.useRoom()
  const state = main.useSelect(state => state)
  const [self] = main.useSelf()
  const users = new Set([me, ...main.useOthers().flatMap(peer => peer.user ?? [])])
  const mine = groupOf(state, me)
  const swap = (user: string) => {
    const from = groupOf(state, user)
    const to = from === 'red' ? 'blue' : 'red'
    const moved = move ? move(user, from, to) : moveUser(room, user, from, to)
    moved.catch(alert)
  }
  return (
    <>
      {self?.role !== 'guest' &&
        [...users].map(user => <button type="button" key={user} onClick={() => swap(user)}>Move {user}</button>)}
      {mine && (
        <side.RoomProvider room={`standup:${mine}`} servers={options.servers} token={token} tokenUser={me}>
          <Group />
        </side.RoomProvider>
      )}
    </>
  )
}

export default function App({ me = 'ada', token, move }: Partial<Props>) {
  return (
    <main.RoomProvider room="standup" token={token} tokenUser={me} {...options}>
      <Breakout me={me} token={token} move={move} />
    </main.RoomProvider>
  )
}
