import { act, path, stale, useRead } from '../api.js'
import { moment } from '../format.js'
import type { Ban } from '../shapes.js'
import { ActButton } from '../ui/acts.js'
import { List } from '../ui/list.js'
import { Card } from '../ui/parts.js'
import { printable, Text } from '../ui/text.js'
import { unlessGone } from './acts.js'
import { AskInRoom, type InRoom, inSession } from './dialog.js'

const keyOf = (ban: Ban): string => ban.user

/** The users who may not come back, if there are any. A ban is no event, so the list is read every few seconds. */
export function Bans({ room, session }: InRoom) {
  const bans = useRead<{ barred: Ban[] }>(stale(path`/v1/rooms/${room}/barred`), 5000).data?.barred
  if (!bans?.length) return null
  return (
    <Card title="Banned" total={bans.length} className="part">
      <List label="Banned users" items={bans} keyOf={keyOf} height={60}>
        {({ user, until }) => (
          <div className="kept">
            <div>
              <strong>
                <Text>{user}</Text>
              </strong>
              <p className="facts">until {until ? moment(until) : 'the session ends'}</p>
            </div>
            <ActButton on={user} opens={<AdmitUser room={room} session={session} user={user} />}>
              Unban
            </ActButton>
          </div>
        )}
      </List>
    </Card>
  )
}

function AdmitUser({ room, session, user }: InRoom & { user: string }) {
  const run = async () => {
    const target = path`/v1/rooms/${room}/barred/${user}`
    const lifted = await act('DELETE', target, { headers: inSession(session) }).catch(unlessGone)
    return lifted ? `${printable(user)} may join again.` : `The ban of ${printable(user)} had already ended.`
  }
  const title = (
    <>
      Unban <Text>{user}</Text>?
    </>
  )
  return (
    <AskInRoom room={room} session={session} title={title} confirm="Unban" run={run}>
      <p>The user can join this session again.</p>
    </AskInRoom>
  )
}
