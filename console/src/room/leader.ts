import { useEffect } from 'react'
import useSWR, { useSWRConfig } from 'swr'
import { server } from '../api.js'
import { statusPath } from '../cluster/status.js'

async function knowsLeader(): Promise<boolean> {
  try {
    const response = await fetch(`${server}/readyz`, { cache: 'no-store', signal: AbortSignal.timeout(3000) })
    const { reasons = [] } = (await response.json()) as { reasons?: string[] }
    return !reasons.some(reason => reason.includes('no leader'))
  } catch {
    return true // a node that does not respond has a banner of its own
  }
}

/** A socket stays open for ten seconds without a leader. The node's readiness probe tells at once, and costs nothing. */
export function useHasLeader(): boolean {
  const has = useSWR('leader', knowsLeader, { refreshInterval: 1000 }).data ?? true
  const { mutate } = useSWRConfig()
  useEffect(() => {
    if (!has) void mutate(statusPath)
  }, [has, mutate])
  return has
}
