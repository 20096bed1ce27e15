// Breaking a lock, or ending its delay.
import type { ConclaveError } from '@conclave/client'
import { useId } from 'react'
import useSWR from 'swr'
import { act, ask, path, withQuery } from '../api.js'
import type { Holder, Lock, Locks } from '../shapes.js'
import { Key, printable, Text } from '../ui/text.js'
import { ownerName } from './acts.js'
import { AskInRoom, type InRoom, inSession } from './dialog.js'
import { replicaOf } from './replica.js'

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
  const present = usePresent(room, lock)
  const title = (
    <>
      Break the lock of <Key store={lock.store} name={lock.key} />?
    </>
  )
  const effect = <Effect lock={present} holder={holder} />
  return (
    <AskInRoom room={room} session={session} title={title} effect={effect} confirm="Break the lock" danger run={run} />
  )
}

/** The lock as it is now, or `null` if it is free. Only the list of locks has the names of the waiters. */
function usePresent(room: string, first: Lock): Lock | null {
  const query = { who: true, prefix: `${first.store}/${first.key}`, limit: 1 }
  const read = async () => {
    const { locks } = await ask<Locks>(withQuery(path`/v1/rooms/${room}/locks`, query))
    return locks.find(({ key }) => key === first.key) ?? null
  }
  // The id keeps this dialog from showing what an earlier one has read, which may be older than the grant.
  const { data = first } = useSWR(['lock', useId()], read, { refreshInterval: 1000 })
  return data
}

function Effect({ lock, holder }: { lock: Lock | null; holder?: Holder }) {
  const applies = holder ? lock?.holders.some(({ fence }) => fence === holder.fence) : lock?.holders.length === 0
  if (!lock || !applies) {
    return (
      <p className="note warn" role="status">
        <Text>{holder ? `${ownerName(holder)} no longer holds the lock.` : 'The delay is over.'}</Text>{' '}
        {lock?.holders.length ? 'Whoever holds it now would keep it. Look at it again.' : 'Nobody holds it now.'}
      </p>
    )
  }
  const [next, replica] = [lock.queue[0], replicaOf(holder)]
  return (
    <>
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
    </>
  )
}
