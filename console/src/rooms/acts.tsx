import type { ConclaveError } from '@conclave/client'
import { useRef, useState } from 'react'
import useSWR from 'swr'
import { act, ask, path } from '../api.js'
import { useCaller } from '../caller.js'
import { some } from '../format.js'
import { AskInRoom, type InRoom, inSession, useSession } from '../room/dialog.js'
import { useReplicas } from '../room/replica.js'
import { link } from '../route.js'
import type { Caller, RoomInfo } from '../shapes.js'
import { Ask } from '../ui/acts.js'
import { Check, Field, verbatim } from '../ui/parts.js'
import { printable, Text } from '../ui/text.js'
import { useSettled } from '../ui/time.js'

/** Returns the live session of a room, or `null`. */
const findRoom = (room: string): Promise<RoomInfo | null> =>
  ask<RoomInfo>(path`/v1/rooms/${room}`).catch((error: ConclaveError) => {
    if (error.code === 'no_session') return null
    throw error
  })

/** Returns the profiles that a room can change to: those that lower none of its limits. */
function raisesOf(room: RoomInfo, profiles: NonNullable<Caller['profiles']>): string[] {
  // The limits of a persistent room may be a backend's, which are higher than those of its profile.
  const present = Object.entries<number>(profiles[room.profile] ?? room.limits)
  const lowers = (name: string) => present.some(([limit, was]) => (profiles[name]![limit] ?? was) < was)
  return Object.keys(profiles).filter(name => name !== room.profile && !lowers(name))
}

/** The API opens a room that exists without a word, and leaves its profile as it is. So this looks first. */
export function OpenRoom() {
  const [room, setRoom] = useState('')
  const [chosen, choose] = useState('')
  const [lasting, setLasting] = useState(false)
  const isName = useSettled(room, 200) === room && !/^\.{0,2}$/.test(room)
  const existing = useSWR(isName && ['find', room], () => findRoom(room)).data
  const { profiles = {} } = useCaller()
  const offered = existing ? raisesOf(existing, profiles) : Object.keys(profiles)
  const profile = offered.includes(chosen) ? chosen : ''
  const raises = !!existing && !!profile
  const changes = existing
    ? [raises && `raise it to ${profile}`, lasting && !existing.lasting && 'make it persistent']
    : []
  const change = changes.filter(Boolean).join(' and ')

  const run = async () => {
    const found = await findRoom(room)
    if (found?.session !== existing?.session) {
      throw new Error(`Nothing was changed, because this room ${found ? 'exists already' : 'has ended meanwhile'}.`)
    }
    const body = { profile: profile || undefined, lasting: lasting || undefined, raise: raises || undefined }
    const headers = found ? inSession(found.session) : {}
    const now = found && !change ? found : await act<RoomInfo>('PUT', path`/v1/rooms/${room}`, { body, headers })
    location.hash = link('rooms', room)
    const kind = now.lasting ? 'persistent, with' : 'open with'
    return `${printable(room)} ${found && !change ? 'was already' : 'is'} ${kind} the profile ${now.profile}.`
  }
  const confirm = !existing ? 'Open' : change ? change[0]!.toUpperCase() + change.slice(1) : 'Go to the room'
  return (
    <Ask title="Open a room" confirm={confirm} basis={`${room} ${chosen}`} run={run}>
      <Field label="Name">
        <input
          dir="auto"
          required
          pattern="(?!\s*\.{0,2}\s*$).*"
          onChange={e => setRoom(e.target.value.trim())}
          {...verbatim}
        />
      </Field>
      <Field label="Profile" hint="It sets the limits of the room.">
        <select value={profile} onChange={event => choose(event.target.value)}>
          <option value="">{existing ? `Keep ${existing.profile}` : 'The default'}</option>
          {offered.map(name => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </Field>
      <Check name="lasting" onChange={setLasting}>
        Persistent. Otherwise the room ends after five minutes without people or writes
      </Check>
      <div role="status">
        {existing && (
          <p className="note warn">
            <strong>This room exists,</strong> with the profile <Text>{existing.profile}</Text>. Its limits can be
            raised, but never lowered.
          </p>
        )}
      </div>
    </Ask>
  )
}

/** People keep coming into a large room. It could never be ended if each of them made the dialog ask again. */
const toleratedGrowth = 1.1

export function EndRoom({ room, session, peers }: InRoom & { peers: number }) {
  const target = path`/v1/rooms/${room}`
  const live = useSession({ room, session }).data
  const replicas = useReplicas(room)
  const people = live?.counts.peers ?? peers
  /** The count that the operator has certainly seen. The live one may have changed just before the click. */
  const confirmed = useRef(peers)
  const run = async () => {
    const headers = inSession(session)
    const now = (await ask<RoomInfo>(target, { headers })).counts.peers
    if (now > confirmed.current * toleratedGrowth) {
      confirmed.current = now
      throw new Error(
        `The room was not ended, because somebody has joined. Confirm again to disconnect ${some(now, 'person', 'people')}.`,
      )
    }
    await act('DELETE', target, { headers })
    return `${printable(room)} has ended.`
  }
  const title = (
    <>
      End <Text>{room}</Text>?
    </>
  )
  const effect = (
    <>
      <p>
        {people ? `${some(people, 'person is', 'people are')} in it, and will be disconnected.` : 'Nobody is in it.'}{' '}
        All its keys and locks are deleted. This cannot be undone.
      </p>
      {replicas.map(replica => (
        <p key={replica}>
          The replica <Text>{replica}</Text> is serving it, and will stop its handler.
        </p>
      ))}
    </>
  )
  return (
    <AskInRoom room={room} session={session} title={title} effect={effect} confirm="End the room" danger run={run} />
  )
}
