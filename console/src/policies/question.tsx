import type { Peer } from '@conclave/client'
import { type FormEvent, useEffect, useState } from 'react'
import useSWR from 'swr'
import { ask, path, stale, useRead } from '../api.js'
import { useCaller } from '../caller.js'
import { sentence } from '../format.js'
import { nameOf } from '../room/watch.js'
import type { Policy, PolicyTest } from '../shapes.js'
import { checkedJson, typedName } from '../ui/acts.js'
import { Card, Failure, Field, verbatim } from '../ui/parts.js'
import { printable, Text } from '../ui/text.js'
import { useSettled } from '../ui/time.js'
import { checkPolicy, policyOf } from './reads.js'
import { actions } from './rights.js'

interface Props {
  /** The page of a room links here with the first values of the fields. */
  query: URLSearchParams
  policies: Policy[]
  /** Shows the policy of this pattern. */
  show(rooms: string): void
  answered(answer?: Answer): void
}

interface Asked {
  room: string
  body: string
  /** Tells two equal questions apart. */
  at: number
}

export interface Answer extends PolicyTest {
  /** The pattern of the policy that has decided, and the number of its line. */
  rooms?: string
  number?: number
  /** No policy is set for the room. */
  unset?: boolean
}

/** Answers "may Bob change pinned in this room, and which line says so?". The node decides, as for a real request. */
export function Question({ query, policies, show, answered }: Props) {
  const [typed, setTyped] = useState(query.get('room') ?? '')
  const room = typedName(typed, query.get('room'))
  const [peer, setPeer] = useState(query.get('peer') ?? '')
  const [action, setAction] = useState(query.get('action') ?? 'change')
  const [asked, setAsked] = useState<Asked | Error>()
  const { data: answer, error } = useAnswer(asked instanceof Error ? undefined : asked, policies)
  useEffect(() => answered(answer), [answer, answered])
  const peers = usePeers(useSettled(room, 300), query.get('room') === room ? query.get('peer') : null)
  const asPeer = peers.some(other => other.peer === peer) ? peer : ''
  const about = Object.hasOwn(actions, action) ? actions[action] : ''

  const submit = (event: FormEvent<HTMLFormElement>) => {
    event.preventDefault()
    try {
      setAsked({ room, body: bodyOf(new FormData(event.currentTarget), query), at: Date.now() })
      show(policyOf(room, policies)?.rooms ?? '*')
    } catch (error) {
      setAsked(error as Error)
    }
  }
  return (
    <Card title="May somebody do this?">
      <form className="question" onSubmit={submit} onInput={() => setAsked(undefined)}>
        <Field label="Room">
          <input name="room" dir="auto" required value={typed} onChange={e => setTyped(e.target.value)} {...verbatim} />
        </Field>
        <Field label="Who">
          <select name="as_peer" value={asPeer} onChange={event => setPeer(event.target.value)}>
            <option value="">A role</option>
            {peers.map(peer => (
              <option key={peer.peer} value={peer.peer}>
                {printable(`${nameOf(peer)} (${peer.role || peer.peer})`)}
              </option>
            ))}
          </select>
        </Field>
        {!asPeer && (
          <>
            <Field label="Role">
              <input name="role" defaultValue="guest" required {...verbatim} />
            </Field>
            <Field label="User">
              <input name="user" dir="auto" {...verbatim} />
            </Field>
            <Field label="Variables">
              <input name="vars" placeholder="group=red" {...verbatim} />
            </Field>
          </>
        )}
        <Field label="Action">
          <select name="action" value={action} onChange={event => setAction(event.target.value)}>
            {Object.keys(actions).map(action => (
              <option key={action}>{action}</option>
            ))}
          </select>
        </Field>
        {about && (
          <Field label={about}>
            <input name="key" dir="auto" required defaultValue={query.get('key') ?? ''} {...verbatim} />
          </Field>
        )}
        {about === 'Key' && (
          <Field label="Store">
            <input name="store" defaultValue={query.get('store') ?? 'default'} {...verbatim} />
          </Field>
        )}
        {/create|change|claim/.test(action) && (
          <Field label="Value, as JSON">
            <input name="value" placeholder="any" {...verbatim} />
          </Field>
        )}
        <button type="submit" className="primary">
          Test
        </button>
      </form>
      <Failure error={asked instanceof Error ? asked : error} />
      <div role="status">{answer && !error && <Verdict answer={answer} />}</div>
    </Card>
  )
}

/** An answer rests on the policy and on the room's state. So it is asked again with each new policy, and every 5 s. */
function useAnswer(asked: Asked | undefined, policies: Policy[]) {
  const policy = asked && policyOf(asked.room, policies)
  const read = async (): Promise<Answer> => {
    const test = await ask<PolicyTest>('/v1/policy/test', { method: 'POST', body: asked!.body })
    return { ...test, rooms: policy?.rooms, unset: !policy?.rev, number: await lineOf(test.line, policy) }
  }
  return useSWR<Answer, Error>(asked && ['test', asked, policy?.rooms, policy?.rev], read, { refreshInterval: 5000 })
}

/** The first people of a room, and the one that a link names. */
function usePeers(room: string, named: string | null): Peer[] {
  const isName = room && !/^\.\.?$/.test(room)
  const first = useRead<{ peers: Peer[] }>(isName ? stale(path`/v1/rooms/${room}/peers`, { limit: 200 }) : null, 10_000)
  const one = useRead<Peer>(isName && named ? stale(path`/v1/rooms/${room}/peers/${named}`) : null).data
  const peers = first.data?.peers ?? []
  return one && !peers.some(({ peer }) => peer === one.peer) ? [one, ...peers] : peers
}

function bodyOf(form: FormData, first: URLSearchParams): string {
  const fields = [...form].map(([name, text]) => [name, typedName(String(text), first.get(name))])
  const { vars = '', value, ...rest } = Object.fromEntries(fields.filter(([, text]) => text)) as Record<string, string>
  const pairs = vars.split(/[\s,]+/).flatMap(pair => (pair ? [pair.split(/=(.*)/, 2)] : []))
  if (pairs.some(pair => pair.length < 2)) throw new Error('Write variables as name=value, with commas between them.')
  const body = JSON.stringify({ ...rest, vars: pairs.length ? Object.fromEntries(pairs) : undefined })
  return value ? `{"value":${checkedJson(value)},${body.slice(1)}` : body
}

/** Returns the number that a line has in the YAML which the page shows. */
async function lineOf(path?: string, policy?: Policy): Promise<number | undefined> {
  if (!path || !policy) return undefined
  const { yaml = '' } = await checkPolicy(JSON.stringify(policy.policy))
  return (await checkPolicy(yaml)).rules?.find(rule => rule.path === path)?.line
}

function Verdict({ answer: { allowed, line, reason, rooms = '*', number, unset } }: { answer: Answer }) {
  const noneApplies = useCaller().needs_policy && unset
  const policy = unset ? (
    'the built-in policy'
  ) : (
    <>
      the policy of <code>{printable(rooms)}</code>
    </>
  )
  return (
    <p className={allowed ? 'note good' : 'note bad'}>
      <strong>{allowed ? 'Yes.' : 'No.'}</strong>{' '}
      {line && !noneApplies && (
        <>
          {number ? `Line ${number}` : 'A line'} of {policy} says so: <code>{printable(line)}</code>.{' '}
        </>
      )}
      {allowed && (!line || noneApplies) && 'This caller needs no line: it may do everything. '}
      {reason && <Text>{sentence(reason)}</Text>}
      {!allowed && !noneApplies && <> Here {policy} decides.</>}
    </p>
  )
}
