import type { ConclaveError } from '@conclave/client'
import { useMemo } from 'react'
import useSWRImmutable from 'swr/immutable'
import { ask, stale, useRead } from '../api.js'
import type { Policy, PolicyCheck } from '../shapes.js'

/** All policies by their patterns. The first is that of all rooms: one that is set, or the built-in one. */
export function usePolicies(): { policies?: Policy[]; builtIn?: Policy; error?: ConclaveError } {
  const set = useRead<{ policies: Policy[] }>(stale('/v1/policy'), 30_000)
  const builtIn = useSWRImmutable<Policy, ConclaveError>('/v1/policy/default')
  const policies = useMemo(() => {
    if (!set.data || !builtIn.data) return undefined
    const ofAll = set.data.policies.find(({ rooms }) => rooms === '*') ?? builtIn.data
    return [ofAll, ...set.data.policies.filter(({ rooms }) => rooms !== '*')]
  }, [set.data, builtIn.data])
  return { policies, builtIn: builtIn.data, error: set.error ?? builtIn.error }
}

/** The policy that decides in a room: that of its very name, or that of the longest prefix. */
export function policyOf(room: string, policies: Policy[]): Policy | undefined {
  const fitting = policies.filter(({ rooms }) => rooms.endsWith('*') && room.startsWith(rooms.slice(0, -1)))
  return policies.find(({ rooms }) => rooms === room) ?? fitting.sort((a, b) => b.rooms.length - a.rooms.length)[0]
}

/** The node reads the text, so that the page takes exactly what `conclave policy set` takes. */
export const checkPolicy = (text: string, rooms?: string): Promise<PolicyCheck> =>
  ask('/v1/policy/check', { method: 'POST', body: { text, rooms } })

/** The check of a text. Until that is there, this has the check of the text before. */
export function useCheck(text: string | undefined) {
  const read = async () => ({ ...(await checkPolicy(text!)), text })
  const key = text === undefined ? null : ['check', text]
  return useSWRImmutable<PolicyCheck & { text?: string }, ConclaveError>(key, read, { keepPreviousData: true })
}
