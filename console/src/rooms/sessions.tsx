// What a node remembers of sessions that have ended, and of the rooms of a user.
import { stale, useRead } from '../api.js'
import { moment, some, span } from '../format.js'
import { link } from '../route.js'
import type { SessionRecord, Sessions } from '../shapes.js'
import { Card, Empty, ReadFailure } from '../ui/parts.js'
import { printable, Text } from '../ui/text.js'
import { Ago } from '../ui/time.js'
import { answerOf } from '../webhooks/acts.js'

export const forgets = 'Nodes keep this in memory for up to a day. A node that restarts forgets it.'

type Search = { room: string } | { contains: string; user: string }

export const useSessions = (search: Search | null) => useRead<Sessions>(search && stale('/v1/sessions', search), 5000)

/** The sessions that have ended, or with `user` all those in which that user is or was. */
export function SessionList({ contains, user }: { contains: string; user: string }) {
  const { data, error } = useSessions({ contains, user })
  return (
    <>
      <ReadFailure error={error} />
      {data && (
        <div className="card sessions">
          {data.sessions.length === 0 && (
            <Empty title={user ? 'This node knows no room of this user' : 'No session has ended recently'}>
              {user && 'Search for the whole user id, which is the subject of the token.'}
            </Empty>
          )}
          <ul aria-label="Sessions">
            {data.sessions.map(session => (
              <li key={session.session}>
                <a href={link('rooms', session.room)}>
                  <Text>{session.room}</Text>
                </a>
                <Summary session={session} />
              </li>
            ))}
          </ul>
          <p className="footer">
            {data.more && 'These are the newest 100. Search for the others. '}
            {forgets}
          </p>
        </div>
      )}
    </>
  )
}

/** One session of a room, with everybody who was in it. */
export function EndedSession({ session }: { session: SessionRecord }) {
  return (
    <Card title={`Session ${session.session}`} className="sessions">
      <Summary session={session} />
      {session.users && (
        <ul aria-label="Who was there">
          {session.users.map(({ user, name, first_at, last_at }) => (
            <li key={user}>
              <strong>
                <Text>{name && name !== user ? `${printable(name)} (${printable(user)})` : user}</Text>
              </strong>
              <span className="soft">
                joined {moment(first_at)}, left {span(Date.parse(last_at) - Date.parse(first_at))} later
              </span>
            </li>
          ))}
        </ul>
      )}
    </Card>
  )
}

const fates = {
  waiting: ['warn', 'not delivered yet'],
  delivered: ['good', 'delivered'],
  gone: ['bad', 'rejected by the receiver'],
  expired: ['bad', 'given up after three days'],
  dropped: ['bad', 'dropped from a full outbox'],
} as const

function Summary({ session }: { session: SessionRecord }) {
  const { ended_at, started_at, user_count = 0 } = session
  if (!ended_at) return <p className="facts">Live. The user {session.present ? 'is in it now' : 'has left it'}.</p>
  return (
    <p className="facts">
      <span>
        Ended <Ago at={ended_at} /> <Text>{whyEnded(session)}</Text>
      </span>
      <span>lasted {span(Date.parse(ended_at) - Date.parse(started_at))}</span>
      <span>
        {session.more_users && 'more than '}
        {some(user_count, 'user')}
      </span>
      {session.webhooks?.map(({ webhook, state, last }) => (
        <span key={webhook} className={`dot ${fates[state][0]}`}>
          <Text>{`Webhook ${webhook}: ${fates[state][1]}${last ? ` (${answerOf(last)})` : ''}`}</Text>
        </span>
      ))}
    </p>
  )
}

function whyEnded({ reason, ended_by }: SessionRecord): string {
  if (reason === 'empty') return 'because everybody had left'
  if (reason === 'idle') return 'because it was inactive'
  return ended_by ? `by ${printable(ended_by)}` : 'on request'
}
