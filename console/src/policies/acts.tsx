import type { ConclaveError } from '@conclave/client'
import { act, withQuery } from '../api.js'
import { oneLine } from '../json.js'
import type { Rule } from '../shapes.js'
import { Ask } from '../ui/acts.js'
import { Failure, Field, verbatim } from '../ui/parts.js'
import { Text } from '../ui/text.js'
import { LockoutWarning, useEffectOfChange } from './lockout.js'
import { ReachedWarning, useReached } from './reached.js'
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
  rules: Rule[]
  done(): void
}

export function SetPolicy({ rooms, text, rev, rules, done }: SetPolicyProps) {
  const { lockout, error } = useEffectOfChange(rooms, rules)
  const reached = useReached(rooms, text)
  const closes = lockout?.closes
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
    <Ask
      title={title}
      confirm={closes ? 'Close the rooms' : 'Set the policy'}
      danger={closes || !!reached.data?.length}
      disabled={!lockout || !reached.data}
      run={run}
    >
      <LockoutWarning lockout={lockout} />
      <ReachedWarning reached={reached.data} />
      <Failure error={error ?? reached.error} />
      <p>It takes effect at once, on all nodes.</p>
      <p>The nodes keep no comments, and sort the lines.</p>
    </Ask>
  )
}

export function DeletePolicy({ rooms, rev }: { rooms: string; rev: number }) {
  const { lockout, fallback, error } = useEffectOfChange(rooms)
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
    <Ask title={title} confirm="Delete the policy" danger disabled={!lockout} run={run}>
      <LockoutWarning lockout={lockout} />
      <Failure error={error} />
      {lockout && !fallback && <p>No other policy covers its rooms.</p>}
      {fallback && (
        <p>
          Its rooms get{' '}
          {fallback.rev ? (
            <>
              the policy of <Rooms pattern={fallback.rooms} />
            </>
          ) : (
            'the built-in policy'
          )}
          , which may allow more.
        </p>
      )}
    </Ask>
  )
}
