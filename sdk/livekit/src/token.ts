import type { Participant, Room } from 'livekit-client'
import { useCallback, useEffect, useRef, useState } from 'react'
import { grantsOf, names } from './claims.js'
import { getToken, isStop, type TokenProps } from './source.js'

/** The pauses between attempts to get a token, in milliseconds. */
const retryDelays = [250, 1_000, 2_000]

/**
 * Returns the token that says which room to join, and a function that gets one for each connection. A source may name
 * another room each time: `useSession` asks it anew for each call.
 */
export function useToken(call: Room | undefined, props: TokenProps): [string | undefined, () => Promise<string>] {
  const { token, tokenOptions, tokenKey } = props
  const latest = useRef(props)
  latest.current = props
  const [fetched, setFetched] = useState<string>()
  const [error, setError] = useState<unknown>()
  /** The present token. It is `unused` until a connection has got it. */
  const held = useRef<{ token: string; source: unknown; unused: boolean }>(undefined)
  const fetches = useRef(0)

  const fetchToken = useCallback(async () => {
    const props = latest.current
    const turn = ++fetches.current
    const token = await getToken(props)
    if (turn === fetches.current) {
      const unused = !held.current || held.current.unused || grantsOf(held.current.token) !== grantsOf(token)
      held.current = { token, source: props.token, unused }
      setFetched(token)
    }
    return token
  }, [])

  /** Fetches a token, and retries for a few seconds unless a later fetch has replaced this one. */
  const refresh = useCallback(async () => {
    for (let attempt = 0; ; attempt++) {
      const turn = fetches.current + 1
      try {
        return void (await fetchToken())
      } catch (e) {
        const delay = isStop(e) ? undefined : retryDelays[attempt]
        if (delay !== undefined) await new Promise(resolve => setTimeout(resolve, delay))
        if (turn !== fetches.current) return
        if (delay === undefined) return setError(e)
      }
    }
  }, [fetchToken])

  const isSource = !!token && typeof token !== 'string'
  const wanted = isSource && JSON.stringify([tokenOptions ?? {}, tokenKey])
  useEffect(() => {
    if (!wanted) return
    void refresh()
    return () => void fetches.current++
  }, [wanted, refresh])

  useEffect(() => {
    if (!wanted || !call) return
    // After any other failure, the room goes on with its present rights.
    const failed = (error: unknown) => (isStop(error) ? setError(error) : console.error(error))
    const changed = (_: unknown, participant: Participant) => {
      if (participant === call.localParticipant) fetchToken().catch(failed)
    }
    call.on('participantPermissionsChanged', changed)
    return () => void call.off('participantPermissionsChanged', changed)
  }, [wanted, call, fetchToken])

  useEffect(() => {
    if (!wanted) return
    const fetchUnless = (fits: unknown) => void (fits || refresh())
    const fitsCall = () =>
      call?.state === 'connected' &&
      held.current &&
      names(held.current.token, { room: call.name, identity: call.localParticipant.identity })
    // A page with `useSession` renders again for each call, also if this component is outside of its context.
    if (held.current) fetchUnless(fitsCall() || fitsSource(held.current, props.token))
    const connected = () => fetchUnless(fitsCall())
    call?.on('connected', connected)
    return () => void call?.off('connected', connected)
  }, [props, wanted, call, refresh])

  const next = async () => {
    if (!held.current?.unused) return fetchToken()
    held.current.unused = false
    return held.current.token
  }
  // After a logout, the next source must not begin with the token of the previous user.
  if (!wanted && fetched) {
    held.current = undefined
    setFetched(undefined)
  }
  if (error) throw error
  return [wanted ? fetched : (token as string | undefined) || undefined, next]
}

/** LiveKit's own sources show the token that they have last fetched. */
interface Caching {
  getCachedResponseJwtPayload?(): { sub?: string; video?: { room?: string } } | null
}

function fitsSource(held: { token: string; source: unknown }, source: TokenProps['token']): boolean {
  if (typeof source !== 'object') return true // functions are often made anew in each render
  const cached = (source as Caching).getCachedResponseJwtPayload?.()
  return cached ? names(held.token, { room: cached.video?.room, identity: cached.sub }) : source === held.source
}
