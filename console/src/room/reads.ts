// What the events of a room do not tell is read over HTTP, again after each event that may have changed it.
import type { ConclaveError } from '@conclave/client'
import { useEffect, useMemo, useRef, useState } from 'react'
import useSWR, { type SWRResponse } from 'swr'
import { ask, now, path, stale, useRead } from '../api.js'
import type { Lock, Locks, RoomInfo } from '../shapes.js'
import { throttle } from '../ui/time.js'
import type { Seen } from './watch.js'

/** Reads again when a count changes, at most once in so many ms. */
function useAgain(again: () => unknown, changes: number, ms: number): void {
  const isMounted = useRef(true) // the last call may come after the page has gone, when SWR can throw
  useEffect(() => () => void (isMounted.current = false), [])
  const soon = useMemo(() => throttle(() => void (isMounted.current && again()), ms), [again, ms])
  useEffect(() => {
    if (changes > 1) soon() // the first is the snapshot with which the page begins
  }, [soon, changes])
}

/** The limits of the session, and how much of them is used. */
export function useRoomInfo(room: string, { session, changes }: Seen): RoomInfo | undefined {
  const { data, mutate } = useRead<RoomInfo>(session ? stale(path`/v1/rooms/${room}`) : null)
  useAgain(mutate, changes, 1000)
  return data?.session === session ? data : undefined
}

export interface LocksRead {
  locks: Lock[]
  more: boolean
  /** When the node has said how much time is left. */
  at: number
}

const locksPage = 100

/** The first pages of the locks. A renewal is no event, so they are also read every few seconds while a lease runs. */
export function useLocks(room: string, seen: Seen, pages: number): SWRResponse<LocksRead, ConclaveError> {
  const read = async (): Promise<LocksRead> => {
    const locks: Lock[] = []
    let after: string | undefined
    for (let page = 0; page < pages && (page === 0 || after); page++) {
      const got = await ask<Locks>(stale(path`/v1/rooms/${room}/locks`, { who: true, limit: locksPage, after }))
      locks.push(...got.locks)
      after = got.next
    }
    return { locks, more: !!after, at: now() }
  }
  const [every, setEvery] = useState(0)
  const answer = useSWR<LocksRead, ConclaveError>(seen.session ? ['locks', room, seen.session, pages] : null, read, {
    refreshInterval: every,
    keepPreviousData: true,
  })
  useEffect(() => setEvery(nextLook(answer.data)), [answer.data])
  useAgain(answer.mutate, seen.lockChanges, 500)
  return answer
}

/** A third of the shortest lease, from one to five seconds; 0 if nothing runs out. The end of a delay is no event. */
function nextLook(read?: LocksRead): number {
  const times = read?.locks.flatMap(lock => (lock.holders.length ? lock.holders.flatMap(h => h.ttl_ms ?? []) : [0]))
  return times?.length
    ? Math.max(
        1000,
        times.reduce((least, ms) => Math.min(least, ms / 3), 5000),
      )
    : 0
}
