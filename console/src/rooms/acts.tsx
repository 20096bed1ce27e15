import { act, path } from '../api.js'
import { some } from '../format.js'
import { type InRoom, inSession } from '../room/acts.js'
import { link } from '../route.js'
import { Ask } from '../ui/acts.js'
import { Check, Field, verbatim } from '../ui/parts.js'
import { Text } from '../ui/text.js'

export function OpenRoom() {
  const run = async (field: (name: string) => string) => {
    const body = { profile: field('profile') || undefined, lasting: field('lasting') ? true : undefined }
    await act('PUT', path`/v1/rooms/${field('room')}`, { body })
    location.hash = link('rooms', field('room'))
    return `${field('room')} is open.`
  }
  return (
    <Ask title="Open a room" confirm="Open" run={run}>
      <Field label="Name">
        <input name="room" dir="auto" required pattern="(?!\.\.?$).*" {...verbatim} />
      </Field>
      <Field label="Profile" hint="It sets the limits of the room. Leave it empty for the nodes' default.">
        <input name="profile" {...verbatim} />
      </Field>
      <Check name="lasting">Persistent. Otherwise the room ends after five minutes without people or writes</Check>
    </Ask>
  )
}

export function EndRoom({ room, session, peers }: InRoom & { peers: number }) {
  const run = async () => {
    await act('DELETE', path`/v1/rooms/${room}`, { headers: inSession(session) })
    return `${room} has ended.`
  }
  const title = (
    <>
      End <Text>{room}</Text>?
    </>
  )
  return (
    <Ask title={title} confirm="End the room" danger run={run}>
      <p>
        {peers ? `${some(peers, 'person is', 'people are')} disconnected.` : 'Nobody is in it.'} All its keys and locks
        are deleted. This cannot be undone.
      </p>
    </Ask>
  )
}
