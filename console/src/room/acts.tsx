// What an operator does to the people and locks of a room.
import type { ConclaveError, Peer } from '@conclave/client'
import { act, ask, path, stale, useRead, withQuery } from '../api.js'
import { useCaller } from '../caller.js'
import type { Holder, Lock, Locks, Owner, PolicyTest, Sessions } from '../shapes.js'
import { checkedJson } from '../ui/acts.js'
import { Check, Failure, Field, verbatim } from '../ui/parts.js'
import { Key, printable, Text } from '../ui/text.js'
import { AskInRoom, type InRoom, inSession, useSession } from './dialog.js'
import { replicaOf } from './replica.js'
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
      const why = `the policy does not let ${nameOf(to)} receive the topic ${field('topic')}`
      throw new Error(`The message was not sent, because ${why}.`)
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

export function RemovePeer({ room, session, peer }: InRoom & { peer: Peer }) {
  const { tokens } = useCaller()
  const { data: info, error } = useSession({ room, session })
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
  return (
    <AskInRoom room={room} session={session} title={title} confirm="Remove" danger disabled={!info} run={run}>
      {info !== null && (
        <p>The connection of peer {peer.peer} is closed. Its locks are released, and the entries bound to it go.</p>
      )}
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

/** In ms. A request that leaves this long before the end of a delay is very likely to arrive in time. */
const delayMargin = 3000

/** Without a fence, a break ends every grant. This throws if the delay may be over when the break arrives. */
function checkDelay({ holders, delay_ends_in_ms: left }: Lock): void {
  if (holders.length > 0) throw new Error('The delay is over, and somebody holds the lock now. Nothing was broken.')
  if (!left) throw new Error('The delay is over, or the leader has not said when it ends. Nothing was broken.')
  if (left < delayMargin) throw new Error('The delay ends by itself in a moment. Nothing was broken.')
}

/** Ends the grant that the operator has seen, and no later one. Without a holder, it ends the lock's delay. */
export function BreakLock({ room, session, lock, holder }: InRoom & { lock: Lock; holder?: Holder }) {
  const target = path`/v1/rooms/${room}/locks/${lock.store}/${lock.key}`
  const run = async () => {
    if (!holder) checkDelay(await ask<Lock>(target))
    const breaking = withQuery(target, { break: true, fence: holder?.fence })
    await act('DELETE', breaking, { headers: inSession(session) }).catch((error: ConclaveError) => {
      if (!holder || error.code !== 'not_holder') throw error
      throw new Error(`Nothing was broken, because ${ownerName(holder)} no longer holds the lock.`)
    })
    return `The lock of ${printable(lock.key)} is broken.`
  }
  // Only the list of locks has the names of the waiters.
  const query = { who: true, prefix: `${lock.store}/${lock.key}`, limit: 1 }
  const listed = useRead<Locks>(stale(path`/v1/rooms/${room}/locks`, query), 1000).data?.locks
  const live = listed?.find(({ key }) => key === lock.key) ?? lock
  const next = live.queue[0]
  const replica = replicaOf(holder)
  // Only greater fences prove this, because the response may be older than the grant.
  const hasPassedOn = !!holder && live.holders.length > 0 && live.holders.every(({ fence }) => fence > holder.fence)
  const title = (
    <>
      Break the lock of <Key store={lock.store} name={lock.key} />?
    </>
  )
  return (
    <AskInRoom room={room} session={session} title={title} confirm="Break the lock" danger run={run}>
      <p>
        {holder ? (
          <>
            <Text>{ownerName(holder)}</Text> loses it, and writes with fence {holder.fence} are refused from now on.
            While nobody holds the lock, anybody who may write the key can.
          </>
        ) : (
          'Its delay ends now, although the last holder may still be at work.'
        )}{' '}
        {next ? (
          <>
            <Text>{ownerName(next)}</Text> is next in the queue.
          </>
        ) : (
          replica === undefined && 'Nobody waits for it.'
        )}
      </p>
      {replica !== undefined && (
        <p>
          The replica <Text>{replica}</Text> serves this room, and will stop its handler. A replica will then take the
          room again, perhaps the same one.
        </p>
      )}
      <div role="status">
        {hasPassedOn && <p className="note warn">The lock has a new holder, who would keep it. Look at it again.</p>}
      </div>
    </AskInRoom>
  )
}
