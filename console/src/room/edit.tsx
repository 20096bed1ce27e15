// Changes of a value. Each has a condition, so that an operator loses nobody's write either.
import type { ConclaveError, Entry } from '@conclave/client'
import { useCallback, useEffect, useId, useState } from 'react'
import useSWR from 'swr'
import { act, ask, now, path, send, withQuery } from '../api.js'
import { depthOf, indent, oneLine } from '../json.js'
import { checkedJson } from '../ui/acts.js'
import { Failure, Field, verbatim } from '../ui/parts.js'
import { Key, printable, Text } from '../ui/text.js'
import { Tree } from '../ui/tree.js'
import { AskInRoom, type InRoom, inSession } from './dialog.js'
import type { RoomWatch } from './watch.js'

interface Target extends InRoom {
  store: string
  name: string
}

const keyPath = ({ room, store, name }: Target): string => path`/v1/rooms/${room}/stores/${store}/keys/${name}`

/** Puts the refusals that an operator will meet into the words of this page. `deleted` is for a key that is gone. */
const explain =
  (conflict: string, deleted = conflict) =>
  (error: ConclaveError): never => {
    if (error.code === 'conflict') throw new Error(error.details.version ? conflict : deleted)
    if (error.code === 'locked') throw new Error('Somebody holds the lock of this key. Wait, or break the lock first.')
    throw error
  }

const create = (target: Target, text: string): Promise<unknown> =>
  act('PUT', keyPath(target), {
    body: checkedJson(text),
    headers: { ...inSession(target.session), 'If-None-Match': '*' },
  })

/** A request may be nested 128 deep, and a patch takes two levels itself. */
const deepestInPatch = 126

/** Replaces the value of an entry that is still at its revision. It keeps its time to live, and its peer. */
function change(target: Target, text: string, { rev, expires_at, bound_to }: Entry): Promise<unknown> {
  const headers = { ...inSession(target.session), 'If-Match': `"${rev}"` }
  if (depthOf(JSON.parse(checkedJson(text))) > deepestInPatch) {
    // Unlike a patch, a put has to name both again, so the expiry may move by the time that the request takes.
    const ttl_ms = expires_at && Math.max(1, Math.round(Date.parse(expires_at) - now()))
    return act('PUT', withQuery(keyPath(target), { ttl_ms, bind: bound_to }), { body: text, headers })
  }
  return act('PATCH', keyPath(target), {
    body: `[{"op":"add","path":"","value":${text}}]`,
    headers: { ...headers, 'Content-Type': 'application/json-patch+json' },
  })
}

/** The entry as it is now, or `null`. The dialog reads it itself, because it outlasts the page of the room. */
function usePresent(address: string, session: string, first: Entry): Entry | null {
  const read = () =>
    ask<Entry>(address, { headers: inSession(session) }).catch((error: ConclaveError) => {
      if (error.code !== 'not_found') throw error
      return null
    })
  // The id keeps this dialog from showing what an earlier one has read.
  const { data = first } = useSWR(['entry', address, useId()], read, { refreshInterval: 2000 })
  return data
}

export function ChangeValue({ entry, watch, ...target }: Target & { entry: Entry; watch: RoomWatch }) {
  const { room, store, name, session } = target
  const [text, setText] = useState('')
  /** The revision of the entry that the operator has seen, 0 for none. Unlike its version, that never comes again. */
  const [rev, setRev] = useState<number>()
  const [error, setError] = useState<Error>()
  const address = keyPath(target)
  const present = usePresent(address, session, entry)

  // The text comes as it is stored. Through JavaScript, numbers and the order of members could change.
  const load = useCallback(() => {
    send(`${address}?raw`, { headers: inSession(session) }).then(
      answer => {
        setError(undefined)
        setText(indent(answer.text.trim()))
        setRev(Number(/\d+/.exec(answer.headers.get('ETag') ?? '')?.[0]))
      },
      (error: ConclaveError) => {
        if (error.code !== 'not_found') return setError(error)
        setText(indent(oneLine([entry, 'value'], Infinity, '')))
        setRev(entry.rev)
      },
    )
  }, [address, session, entry])
  useEffect(load, [load])

  const run = async () => {
    await (rev ? change(target, text, { ...(present ?? entry), rev }) : create(target, text)).catch(
      explain(
        'Nothing was written, because the value is no longer the one that you began with.',
        'Nothing was written, because the key was deleted.',
      ),
    )
    return `${printable(name)} is ${rev ? 'changed' : 'created'}.`
  }

  const title = (
    <>
      {rev === 0 ? 'Create' : 'Change'} <Key store={store} name={name} />
    </>
  )
  return (
    <AskInRoom
      room={room}
      session={session}
      title={title}
      confirm={rev === 0 ? 'Create' : 'Write'}
      wide
      disabled={rev === undefined}
      basis={rev}
      run={run}
    >
      <Field label="Value, as JSON" hint="It is written only if nobody else has changed it meanwhile.">
        <textarea
          rows={12}
          value={text}
          readOnly={rev === undefined}
          onChange={e => setText(e.target.value)}
          {...verbatim}
        />
      </Field>
      <Failure error={error} />
      {!present && !!rev && (
        <div className="note warn" role="status">
          <p>This key was deleted meanwhile. A new one has no time to live, and is bound to no peer.</p>
          <button type="button" onClick={() => setRev(0)}>
            Use my text for a new key
          </button>
        </div>
      )}
      {present && rev !== undefined && present.rev > rev && (
        <div className="note warn" role="status">
          <p>
            <Text>{watch.who(present.by)}</Text> has written version {present.version} meanwhile:
          </p>
          <Tree place={[present, 'value']} />
          <div className="buttons">
            <button type="button" onClick={load}>
              Begin again with this
            </button>
            <button type="button" onClick={() => setRev(present.rev)}>
              Keep my text
            </button>
          </div>
        </div>
      )}
    </AskInRoom>
  )
}

export function AddKey({ room, session }: InRoom) {
  const run = async (field: (name: string) => string) => {
    await create({ room, session, store: field('store'), name: field('key') }, field('value')).catch(
      explain('This key exists already. Open it in the list to change it.'),
    )
    return `${field('key')} is added.`
  }
  return (
    <AskInRoom room={room} session={session} title="Add a key" confirm="Add" wide run={run}>
      <div className="pair">
        <Field label="Key">
          <input name="key" dir="auto" required pattern="(?!\.\.?$).*" {...verbatim} />
        </Field>
        <Field label="Store">
          <input name="store" defaultValue="default" required pattern="(?!\.\.?$).*" {...verbatim} />
        </Field>
      </div>
      <Field label="Value, as JSON">
        <textarea name="value" rows={6} required {...verbatim} />
      </Field>
    </AskInRoom>
  )
}

export function DeleteKey({ entry, ...target }: Target & { entry: Entry }) {
  const { rev } = entry
  const present = usePresent(keyPath(target), target.session, entry)
  const run = async () => {
    await act('DELETE', keyPath(target), { headers: { ...inSession(target.session), 'If-Match': `"${rev}"` } }).catch(
      explain(
        'Nothing was deleted, because somebody has changed the key meanwhile. Look at it again.',
        'The key was already deleted.',
      ),
    )
    return `${printable(target.name)} is deleted.`
  }
  const title = (
    <>
      Delete <Key store={target.store} name={target.name} />?
    </>
  )
  const effect =
    present?.rev === rev ? (
      <p>Everybody in the room sees it go. It is deleted only if it still has the value that you have seen.</p>
    ) : (
      <p className="note warn" role="status">
        {present ? 'This key was changed meanwhile, and would stay. Look at it again.' : 'This key is gone already.'}
      </p>
    )
  const { room, session } = target
  return (
    <AskInRoom room={room} session={session} title={title} effect={effect} confirm="Delete the key" danger run={run} />
  )
}
