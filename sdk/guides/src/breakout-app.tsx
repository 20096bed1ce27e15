'use client'
import { createRoomHooks } from '@conclave/react'
import { options, groupOf, groups, moveUser, type State } from './breakout'

const main = createRoomHooks<State>()
const side = createRoomHooks()
type Props = { me?: string; token?: string }

function Group() {
  return <p>{side.useOthers().length + 1} in {side.useRoom().name}</p>
}

function Breakout({ me = 'ada', token }: Props) {
  const room = main.useRoom()
  const state = main.useSelect(state => state)
  const mine = groupOf(state, me)
  return (
    <>
      {groups.map(group => ( // show these buttons to hosts, for each user
        <button type="button" key={group} onClick={() => moveUser(room, me, mine, group)}>
          {group}: {state[`breakout/${group}`].length}
        </button>
      ))}
      {mine && (
        <side.RoomProvider room={`standup:${mine}`} servers={options.servers} token={token}><Group /></side.RoomProvider>
      )}
    </>
  )
}

export default function App(props: Props) {
  return <main.RoomProvider room="standup" token={props.token} {...options}><Breakout {...props} /></main.RoomProvider>
}
