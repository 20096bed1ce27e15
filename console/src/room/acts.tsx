// What an operator does to the people of a room.
import type { ConclaveError, Peer } from '@conclave/client'
import { useId } from 'react'
import useSWR from 'swr'
import { act, ask, path, withQuery } from '../api.js'
import { useCaller } from '../caller.js'
import type { Owner, PolicyTest, Sessions } from '../shapes.js'
import { checkedJson } from '../ui/acts.js'
import { Check, Failure, Field, verbatim } from '../ui/parts.js'
import { printable, Text } from '../ui/text.js'
import { AskInRoom, type InRoom, inSession, useSession } from './dialog.js'
import { nameOf } from './watch.js'

/** Backends often share a user or an address, so their names end with the start of the id that the API shows. */
export function ownerName({ owner, name, user, peer, address }: Omit<Owner, 'since'>): string {
  if (peer) return name || user || peer
  return `${user || 'Server'} ${owner.slice(0, 8)}${address ? ` at ${address}` : ''}`
}

/** Makes `undefined` of the refusal for a peer that has left, or a ban that has ended. */
export function unlessGone(error: ConclaveError): undefined {
  if (error.code !== 'not_found') throw error
  return undefined
}

/** Reports whether the user of a peer that has left is in the room all the same, for example in a new tab. */
async function isStillIn(room: string, { user }: Peer): Promise<boolean> {
  if (!user) return false
  const { sessions } = await ask<Sessions>(withQuery('/v1/sessions', { room, user }))
  return sessions.some(({ present }) => present)
}

const asAnotherPeer = 'is now in the room as another peer'

/** Without a peer, the message is for everybody. */
export function SendMessage({ room, session, to }: InRoom & { to?: Peer }) {
  const { tokens, may } = useCaller()
  // The nodes accept a message that the policy lets nobody receive. Only an operator may test the policy.
  const testsPolicy = tokens && !!to && may.includes('operate')
  const caveat = tokens && !testsPolicy ? ' Only those whom the policy allows receive it.' : ''
  const run = async (field: (name: string) => string) => {
    const data = field('json') ? checkedJson(field('data')) : JSON.stringify(field('data'))
    const rest = JSON.stringify({ topic: field('topic'), to: to && { peers: [to.peer] } })
    const body = `{"data":${data},${rest.slice(1)}` // the data goes as it was typed, with all its digits
    const headers = inSession(session)
    const question = { room, as_peer: to?.peer, action: 'receive', key: field('topic') }
    const test = testsPolicy && (await ask<PolicyTest>('/v1/policy/test', { method: 'POST', body: question }))
    // The nodes accept a message for a peer that is not there. The test says no to it, so this check comes second.
    const present = to && (await ask<Peer>(path`/v1/rooms/${room}/peers/${to.peer}`, { headers }).catch(unlessGone))
    if (to && !present) {
      const why = (await isStillIn(room, to)) ? asAnotherPeer : 'has left the room'
      throw new Error(`The message was not sent, because ${nameOf(to)} ${why}.`)
    }
    if (to && test && !test.allowed) {
      throw new Error(`The message was not sent, because ${nameOf(to)} would not receive it: ${test.reason}`)
    }
    await act('POST', path`/v1/rooms/${room}/messages`, { body, headers })
    if (present?.state !== 'detached') return `The message is sent.${caveat}`
    return `The message is sent, but ${printable(nameOf(present))} has lost the connection and may never get it.${caveat}`
  }
  const title = <>Send a message to {to ? <Text>{nameOf(to)}</Text> : 'everybody'}</>
  return (
    <AskInRoom room={room} session={session} title={title} confirm="Send" run={run}>
      <Field
        label="Topic"
        hint="People see the message only if their app listens to this topic, and the policy lets them receive it."
      >
        <input name="topic" dir="auto" required {...verbatim} />
      </Field>
      <Field label="Message">
        <textarea name="data" dir="auto" rows={3} required />
      </Field>
      <Check name="json">The message is JSON, not plain text</Check>
    </AskInRoom>
  )
}

/** Follows a peer while a dialog is open. */
function useHasLeft({ room, session }: InRoom, { peer }: Peer): boolean {
  const target = path`/v1/rooms/${room}/peers/${peer}`
  const read = async () => !(await ask<Peer>(target, { headers: inSession(session) }).catch(unlessGone))
  return useSWR(['left', useId()], read, { refreshInterval: 1000 }).data ?? false
}

export function RemovePeer({ room, session, peer }: InRoom & { peer: Peer }) {
  const { tokens } = useCaller()
  const { data: info, error } = useSession({ room, session })
  const hasLeft = useHasLeft({ room, session }, peer)
  // All instances of a service share one user, so the nodes never ban it.
  const isBackend = tokens && (peer.role === 'server' || peer.role === 'operator')
  const run = async (field: (name: string) => string) => {
    const bar = !!field('bar')
    const target = withQuery(path`/v1/rooms/${room}/peers/${peer.peer}`, { bar })
    const [name, headers] = [printable(nameOf(peer)), inSession(session)]
    const removed = await act('DELETE', target, { headers }).catch(unlessGone)
    if (removed) return `${name} is removed${bar ? ' and banned' : ''}.`
    const isIn = !isBackend && (await isStillIn(room, peer))
    if (isIn && !bar) throw new Error(`Nobody was removed, because ${name} ${asAnotherPeer}.`)
    if (!bar) return `${name} had already left.`
    await act('PUT', path`/v1/rooms/${room}/barred/${peer.user!}`, { headers })
    return `${name} ${isIn ? 'is removed and' : 'had already left, and is'} banned.`
  }
  const title = (
    <>
      Remove <Text>{nameOf(peer)}</Text> from <Text>{room}</Text>?
    </>
  )
  const effect = hasLeft ? (
    <p className="note warn" role="status">
      Peer {peer.peer} has left the room.
    </p>
  ) : (
    <p>The connection of peer {peer.peer} is closed. Its locks are released, and the entries bound to it go.</p>
  )
  return (
    <AskInRoom
      room={room}
      session={session}
      title={title}
      effect={effect}
      confirm="Remove"
      danger
      disabled={!info}
      run={run}
    >
      <Failure error={error} />
      {info && isBackend && <p>A backend cannot be banned, so it can join again. To keep it out, revoke its tokens.</p>}
      {info && !peer.user && <p>This peer has no token, so it can join again.</p>}
      {info !== null && peer.user && !isBackend && (
        <Check name="bar" on>
          Also remove all other peers of the user <Text>{peer.user}</Text>, and keep the user out{' '}
          {info && (info.lasting ? 'for 24 hours' : 'until the session ends')}
        </Check>
      )}
    </AskInRoom>
  )
}
