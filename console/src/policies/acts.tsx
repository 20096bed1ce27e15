import type { ConclaveError } from '@conclave/client'
import { useState } from 'react'
import { act, withQuery } from '../api.js'
import { oneLine } from '../json.js'
import { Ask } from '../ui/acts.js'
import { Field, verbatim } from '../ui/parts.js'
import { Text } from '../ui/text.js'
import { checkPolicy } from './reads.js'

/** A change counts only if the policy is still the one that the operator has seen. Revision 0 means none. */
const ifStill = (rev: number): Record<string, string> => (rev ? { 'If-Match': `"${rev}"` } : { 'If-None-Match': '*' })

function explain(error: ConclaveError): never {
  if (error.code !== 'conflict') throw error
  throw new Error('Nothing has changed, because somebody else has changed this policy since you began.')
}

const Rooms = ({ pattern }: { pattern: string }) => (pattern === '*' ? 'all rooms' : <Text>{pattern}</Text>)

export function NewPolicy({ begin }: { begin(rooms: string): void }) {
  const run = async (field: (name: string) => string) => {
    if (field('rooms').slice(0, -1).includes('*')) throw new Error('A * can stand only at the end.')
    begin(field('rooms'))
    return 'Nothing changes until you set the policy.'
  }
  return (
    <Ask title="New policy" confirm="Start a draft" run={run}>
      <Field label="Rooms" hint="The name of a room, or a prefix and *, such as acme:*">
        <input name="rooms" dir="auto" required {...verbatim} />
      </Field>
    </Ask>
  )
}

interface SetPolicyProps {
  rooms: string
  text: string
  rev: number
  /** No role has a right in the policy. */
  closes: boolean
  done(): void
}

export function SetPolicy({ rooms, text, rev, closes, done }: SetPolicyProps) {
  const run = async () => {
    const body = oneLine([await checkPolicy(text), 'policy'], Infinity)
    await act('PUT', withQuery('/v1/policy', { rooms }), { body, headers: ifStill(rev) }).catch(explain)
    done()
    return 'The policy is set.'
  }
  const title = (
    <>
      Set the policy of <Rooms pattern={rooms} />?
    </>
  )
  return (
    <Ask title={title} confirm={closes ? 'Close the rooms' : 'Set the policy'} danger={closes} run={run}>
      {closes && <p className="note warn">No role has a right in this policy. Everybody has to leave, hosts too.</p>}
      <p>It takes effect at once, on all nodes. People whose role may no longer join are disconnected.</p>
      <p>The nodes keep no comments, and sort the lines.</p>
    </Ask>
  )
}

export function DeletePolicy({ rooms, rev }: { rooms: string; rev: number }) {
  const run = async () => {
    await act('DELETE', withQuery('/v1/policy', { rooms }), { headers: ifStill(rev) }).catch(explain)
    return 'The policy is deleted.'
  }
  const title = (
    <>
      Delete the policy of <Rooms pattern={rooms} />?
    </>
  )
  return (
    <Ask title={title} confirm="Delete the policy" danger run={run}>
      <p>Its rooms get the policy of the next shorter pattern, or the built-in one. That may allow more.</p>
    </Ask>
  )
}

export function Revoke(first: { what?: 'user' | 'key'; name?: string }) {
  const [what, setWhat] = useState<string>(first.what ?? 'user')
  const [name, setName] = useState(first.name ?? '')
  const run = async (field: (name: string) => string) => {
    await act('POST', '/v1/policy/revoke', { body: { [what]: name, for_ms: Number(field('hours')) * 3_600_000 } })
    return `The tokens of ${name} are revoked.`
  }
  const title = <>Revoke the tokens of {name ? <Text>{name}</Text> : `a ${what}`}?</>
  return (
    <Ask title={title} confirm="Revoke" danger run={run}>
      <p>
        They are refused in all rooms, and their connections are closed. Tokens that are issued later are accepted,
        except a user's LiveKit tokens: those are refused until the time is over or you run{' '}
        <code>conclave policy unrevoke</code>. This may affect your own token.
      </p>
      <div className="pair">
        <Field label={what === 'user' ? 'User' : 'Id of the key'}>
          <input dir="auto" required value={name} onChange={event => setName(event.target.value)} {...verbatim} />
        </Field>
        <Field label="Whose tokens">
          <select value={what} onChange={event => setWhat(event.target.value)}>
            <option value="user">Those of one user</option>
            <option value="key">All that a key has signed</option>
          </select>
        </Field>
      </div>
      <Field label="For how many hours" hint="Only LiveKit's tokens can be valid for longer than 24.">
        <input name="hours" type="number" min={1} max={8760} defaultValue={24} required />
      </Field>
    </Ask>
  )
}
