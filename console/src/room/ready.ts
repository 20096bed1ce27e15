import { useEffect } from 'react'
import useSWR, { useSWRConfig } from 'swr'
import { server } from '../api.js'
import { statusPath } from '../cluster/status.js'

async function isReady(): Promise<boolean> {
  try {
    const response = await fetch(`${server}/readyz`, { cache: 'no-store', signal: AbortSignal.timeout(3000) })
    return ((await response.json()) as { ready?: boolean }).ready !== false
  } catch {
    return true // a node that does not respond has a banner of its own
  }
}

/**
 * A socket stays open for ten seconds without a leader. The node's readiness probe tells at once, and costs next to
 * nothing. The cluster's status is then read again, so that the banner says why.
 */
export function useNodeIsReady(): boolean {
  const ready = useSWR('ready', isReady, { refreshInterval: 1000 }).data ?? true
  const { mutate } = useSWRConfig()
  useEffect(() => {
    if (!ready) void mutate(statusPath)
  }, [ready, mutate])
  return ready
}
