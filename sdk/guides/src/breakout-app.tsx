'use client'
import { createRoomHooks } from '@conclave/react'
import { options, groupOf, moveUser, type State } from './breakout'

const main = createRoomHooks<State>()
const side = createRoomHooks()
// tokenFor asks your token route for one room. Leave it out if the nodes check no tokens.
type Props = { me: string; tokenFor?: (room: string) => Promise<string> }

function Group() {
  return <p>{side.useOthers().length + 1} in {side.useRoom().name}</p>
}

function Breakout({ me, tokenFor }: Props) {
  const room = main.useRoom()
  const state = main.useSelect(state => state)
  const [self] = main.useSelf()
  const users = new Set([me, ...main.useOthers().flatMap(peer => peer.user ?? [])])
  const mine = groupOf(state, me)
  const token = tokenFor && (() => tokenFor(`standup:${mine}`))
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

export default function App({ me = 'ada', tokenFor }: Partial<Props>) {
  const token = tokenFor && (() => tokenFor('standup'))
  return (
    <main.RoomProvider room="standup" token={token} tokenUser={me} {...options}>
      <Breakout me={me} tokenFor={tokenFor} />
    </main.RoomProvider>
  )
}
