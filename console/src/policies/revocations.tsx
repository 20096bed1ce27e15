// Revoking tokens, the list of what is revoked, and undoing it.
import { useState } from 'react'
import { act, stale, useRead } from '../api.js'
import { moment, some } from '../format.js'
import type { Revocation, Sessions } from '../shapes.js'
import { ActButton, Ask, typedName } from '../ui/acts.js'
import { List } from '../ui/list.js'
import { Card, Check, Empty, Field, ReadFailure, verbatim } from '../ui/parts.js'
import { printable, Text } from '../ui/text.js'
import { Ago, useSettled } from '../ui/time.js'

const sessionsOf = (user: string): string => stale('/v1/sessions', { user })

const useRevocations = (every: number) => useRead<{ revocations: Revocation[] }>(stale('/v1/policy/revocations'), every)

const connectedIn = ({ sessions }: Sessions): string[] => sessions.filter(s => s.present).map(s => s.room)

/** Names a user with its signing key, if there is one. */
export const userOfKey = (user: string, key?: string): string => (key ? `${printable(user)} (key ${key})` : user)

export function Revoke(first: { what?: 'user' | 'key'; name?: string; ofKey?: string }) {
  const [what, setWhat] = useState<string>(first.what ?? 'user')
  const [typed, setTyped] = useState(first.name ?? '')
  const name = typedName(typed, first.name)
  const [typedKey, setTypedKey] = useState(first.ofKey ?? '')
  const key = (what === 'user' && typedName(typedKey, first.ofKey)) || undefined
  const whose = userOfKey(name, key)
  const run = async (field: (name: string) => string) => {
    const body = { key, [what]: name, for_ms: Number(field('hours')) * 3_600_000, force: !!field('force') || undefined }
    const { until, leaked } = await act<Pick<Revocation, 'until' | 'leaked'>>('POST', '/v1/policy/revoke', { body })
    const end = leaked ? ' for good' : until ? ` until ${moment(until)}` : ''
    return `The tokens of ${printable(whose)} are revoked${end}.`
  }
  const title = <>Revoke the tokens of {name ? <Text>{whose}</Text> : `a ${what}`}?</>
  return (
    <Ask title={title} confirm="Revoke" danger disabled={!name} basis={`${what} ${whose}`} run={run}>
      <p>
        They are refused in all rooms, and their connections are closed. Tokens that are issued later are accepted,
        except a user's LiveKit tokens: those are refused until the time is over or you undo the revocation. This may
        affect your own token.
      </p>
      <p>
        Their locks stay until the room's grace period is over, or until the lease ends if a lock was taken over HTTP.
        To free one sooner, break it.
      </p>
      <div className="pair">
        <Field label={what === 'user' ? 'User' : 'Id of the key'}>
          <input dir="auto" required value={typed} onChange={event => setTyped(event.target.value)} {...verbatim} />
        </Field>
        <Field label="Whose tokens">
          <select value={what} onChange={event => setWhat(event.target.value)}>
            <option value="user">Those of one user</option>
            <option value="key">All that a key has signed</option>
          </select>
        </Field>
      </div>
      {what === 'user' && (
        <Field label="Only with this signing key" hint="Leave it empty to revoke the users with this id of all keys.">
          <input dir="auto" value={typedKey} onChange={event => setTypedKey(event.target.value)} {...verbatim} />
        </Field>
      )}
      <div role="status">{what === 'user' && name && <Whereabouts user={name} ofKey={key} />}</div>
      {(what === 'key' || key) && <Check name="force">Force: accept a key that has left the node's keys file</Check>}
      <Field
        label="For how many hours"
        hint="Only LiveKit's tokens can be valid for longer than 24. A longer revocation that is in force stays."
      >
        <input name="hours" type="number" min={1} max={8760} defaultValue={24} required />
      </Field>
    </Ask>
  )
}

const namedRooms = 3

const notListed = 'Observers and callers over HTTP are not listed, but are revoked too.'

/** Any text can be revoked, so this shows where it is the id of a peer. The nodes keep no list of other callers. */
function Whereabouts({ user, ofKey }: { user: string; ofKey?: string }) {
  const { data, error } = useRead<Sessions>(useSettled(user, 200) === user ? sessionsOf(user) : null, 3000)
  const revoked = useRevocations(3000)
  if (!data || !revoked.data) return <ReadFailure error={error ?? revoked.error} />
  const rooms = connectedIn(data)
  const until = revoked.data.revocations.find(r => r.user === user && (!r.key || r.key === ofKey))?.until
  const more = rooms.length - namedRooms
  const where = (
    <>
      {rooms.slice(0, namedRooms).map((room, i) => (
        <strong key={room}>
          {i > 0 && ', '}
          <Text>{room}</Text>
        </strong>
      ))}
      {more > 0 && ` and ${data.more ? 'at least ' : ''}${some(more, 'other room')}`}
    </>
  )
  if (until) {
    return (
      <p className="note warn">
        <strong>
          The tokens of <Text>{user}</Text> are already revoked,
        </strong>{' '}
        until {moment(until)}.{' '}
        {rooms.length === 0 ? (
          `No participant has this id. ${notListed}`
        ) : (
          <>
            The user is still listed in {where}: disconnected and within the grace period, or back with a newer token.
          </>
        )}
      </p>
    )
  }
  if (rooms.length === 0) {
    return (
      <p className="note warn">
        <strong>
          No participant with the id <Text>{user}</Text> was found.
        </strong>{' '}
        {notListed} The id is the subject of the token, not the display name, and capitals count.
      </p>
    )
  }
  return (
    <p className="note good">
      <Text>{user}</Text> is in {where}.{ofKey && ' This list covers all keys.'}
    </p>
  )
}

const nameOf = ({ user, key }: Revocation): string => (user ? userOfKey(user, key) : (key ?? ''))

const keyOf = ({ user, key }: Revocation): string => JSON.stringify([user, key])

/** The revocations that are in force. */
export function Revocations() {
  const { data, error } = useRevocations(30_000)
  return (
    <Card title="Revoked tokens" total={data?.revocations.length} className="part">
      <ReadFailure error={error} />
      {data?.revocations.length === 0 && <Empty title="Nothing is revoked" />}
      {!!data?.revocations.length && (
        <List label="Revocations" items={data.revocations} keyOf={keyOf} height={60}>
          {revocation => <OneRevocation revocation={revocation} />}
        </List>
      )}
    </Card>
  )
}

function OneRevocation({ revocation }: { revocation: Revocation }) {
  const { user, at, until } = revocation
  return (
    <div className="kept">
      <div>
        <strong>
          <Text>{nameOf(revocation)}</Text>
        </strong>
        <p className="facts">
          <span>{user ? 'user' : 'signing key'}</span>
          <span>revoked {at ? <Ago at={at} /> : 'as leaked'}</span>
          <span>{until ? `until ${moment(until)}` : 'for good'}</span>
        </p>
      </div>
      <ActButton on={nameOf(revocation)} opens={<Unrevoke revocation={revocation} />}>
        Undo
      </ActButton>
    </div>
  )
}

function Unrevoke({ revocation }: { revocation: Revocation }) {
  const { user, key, until } = revocation
  const name = nameOf(revocation)
  const run = async () => {
    const { lifted } = await act<{ lifted: boolean }>('POST', '/v1/policy/unrevoke', { body: { user, key } })
    return lifted ? `The revocation of ${printable(name)} is undone.` : 'The revocation had already ended.'
  }
  const title = (
    <>
      Undo the revocation of <Text>{name}</Text>?
    </>
  )
  return (
    <Ask title={title} confirm="Undo" danger={!until} run={run}>
      {!until && <p className="note warn">This key has leaked. Whoever has it can sign valid tokens again.</p>}
      <p>All its tokens that have not expired are accepted again, including those from before the revocation.</p>
    </Ask>
  )
}
