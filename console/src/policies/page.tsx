import { useState } from 'react'
import { useCaller } from '../caller.js'
import { link, replaceRoute, useTitle } from '../route.js'
import { useSignal } from '../signal.js'
import { ActButton } from '../ui/acts.js'
import { ReadFailure } from '../ui/parts.js'
import { NewPolicy } from './acts.js'
import { Document } from './document.js'
import { drafts, setDraft } from './drafts.js'
import { type Answer, Question } from './question.js'
import { policyOf, usePolicies } from './reads.js'
import { Revocations, Revoke } from './revocations.js'

/** What each role may do, and why. */
export function PoliciesPage({ query }: { query: URLSearchParams }) {
  useTitle('Policies')
  const { tokens, needs_policy } = useCaller()
  const { policies, error } = usePolicies()
  const unset = useSignal(drafts)
  const [deciding, setDeciding] = useState<Answer>()
  const choose = (rooms: string) => replaceRoute(link('policies', '', { ...Object.fromEntries(query), rooms }))
  const patterns = [...new Set([...(policies ?? []).map(({ rooms }) => rooms), ...unset.keys()])]
  const wanted = query.get('rooms') ?? policyOf(query.get('room') ?? '', policies ?? [])?.rooms
  const rooms = patterns.find(pattern => pattern === wanted) ?? '*'

  const begin = (pattern: string) => {
    if (!patterns.includes(pattern)) setDraft(pattern, { text: example, rev: 0 })
    choose(pattern)
  }
  return (
    <>
      <div className="head">
        <div>
          <h1>Policies</h1>
          <p className="facts">
            Only the longest pattern that matches a room applies. What it does not list is denied.
          </p>
        </div>
        <div className="buttons">
          <ActButton opens={<NewPolicy begin={begin} />}>New policy</ActButton>
          <ActButton kind="danger" opens={<Revoke />}>
            Revoke tokens
          </ActButton>
        </div>
      </div>
      <ReadFailure error={error} />
      {!tokens && (
        <p className="note warn">
          <strong>These nodes check no tokens,</strong> so every caller may do everything. Policies count with{' '}
          <code>--auth jwt</code>.
        </p>
      )}
      {tokens && policies?.[0]?.rev === 0 && (
        <p className="note warn">
          <strong>No policy is set for all rooms,</strong> so{' '}
          {needs_policy
            ? 'users are refused in rooms that no other pattern matches.'
            : 'these development nodes apply the built-in roles. In production, users are refused instead.'}
        </p>
      )}
      {policies && (
        <>
          <Question query={query} policies={policies} show={choose} answered={setDeciding} />
          <Document
            rooms={rooms}
            patterns={patterns}
            choose={choose}
            policy={policies.find(policy => policy.rooms === rooms)}
            draft={unset.get(rooms)}
            deciding={deciding?.rooms === rooms ? deciding.line : undefined}
          />
        </>
      )}
      <Revocations />
    </>
  )
}

const example = `reserve: 10%
roles:
  host: {all: true}
  guest:
    join: true
    peers: true
    read: true
    write: hand/$peer
`
