// The writes that the nodes have refused. They have no revision, so the timeline sorts them in by their time.
import { path, useRead } from '../api.js'
import { clock, count, moment, sentence } from '../format.js'
import type { RefusedWrite, RefusedWrites } from '../shapes.js'
import { matches } from '../ui/parts.js'
import { Key, printable, Text } from '../ui/text.js'

/** A refusal is no event, so the list is read every few seconds. */
export function useRefusals(room: string): RefusedWrites | undefined {
  return useRead<RefusedWrites>(path`/v1/rooms/${room}/refusals`, 5000).data
}

export const idOf = (refused: RefusedWrite): string => JSON.stringify({ ...refused, at: 0, count: 0 })

export const hasText = (refused: RefusedWrite, search: string): boolean =>
  matches(search, refused.user, refused.name, refused.key, refused.topic, 'refused')

export function Refused({ refused }: { refused: RefusedWrite }) {
  const { at, user, name, peer, role, store, key, topic, code, why, message } = refused
  return (
    <div className="revision">
      <p className="when">
        <time dateTime={at} title={moment(at)}>
          {clock(at)}
        </time>
        {refused.count > 1 && <small>{count(refused.count)} times</small>}
      </p>
      <div className="step said">
        <span className="refused">Refused</span>{' '}
        <strong>
          <Text>{name || user || peer || 'A server'}</Text>
        </strong>
        {role && (
          <>
            {' '}
            <Text>{`(${name && user ? `${printable(user)}, ` : ''}${printable(role)})`}</Text>
          </>
        )}
        : {refused.do} {(key || topic) && <Key store={store ?? 'default'} name={key || topic!} />}
        <small className="reason">
          <code>{code}</code>: <Text>{why ?? sentence(message)}</Text>
        </small>
      </div>
    </div>
  )
}
