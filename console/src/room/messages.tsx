import { useMemo, useState } from 'react'
import { act, path } from '../api.js'
import { oneLine } from '../json.js'
import { ActButton } from '../ui/acts.js'
import { List } from '../ui/list.js'
import { Card, Empty, matches, Search } from '../ui/parts.js'
import { Json, Key, Text } from '../ui/text.js'
import { Ago } from '../ui/time.js'
import { AskInRoom, type InRoom, inSession } from './dialog.js'
import type { Kept } from './kept.js'
import type { Seen } from './watch.js'

const keyOf = ({ message }: Kept): string => message.id

const senderOf = ({ message: { from } }: Kept): string => from.name || from.user || from.peer || 'A server'

const textOf = ({ message }: Kept, most?: number): string => oneLine([message, 'data'], most)

/** The messages that the topics of a room keep, newest first. */
export function Messages({ room, seen: { kept, session } }: { room: string; seen: Seen }) {
  const [search, setSearch] = useState('')
  const found = useMemo(
    () => kept.filter(k => !search || matches(search, k.topic, senderOf(k), k.message.from.user, textOf(k, 4096))),
    [kept, search],
  )
  const tools = <Search label="Find a message" value={search} onChange={setSearch} />
  return (
    <Card title="Kept messages" total={kept.length} tools={tools} className="part">
      {found.length === 0 ? (
        <Empty title={search ? 'No message matches' : 'No message is kept'} />
      ) : (
        <List label="Kept messages" items={found} keyOf={keyOf} height={80}>
          {item => (
            <div className="kept">
              <Message item={item} />
              {session && (
                <ActButton
                  on={`message of ${senderOf(item)}, ${textOf(item, 40)}`}
                  kind="danger"
                  opens={<DeleteMessage room={room} session={session} item={item} />}
                >
                  Delete
                </ActButton>
              )}
            </div>
          )}
        </List>
      )}
    </Card>
  )
}

function Message({ item }: { item: Kept }) {
  return (
    <div className="message">
      <p className="facts">
        <strong>
          <Text>{senderOf(item)}</Text>
        </strong>
        <Key store="default" name={item.topic} />
        <span>
          <Ago at={item.message.at} />
        </span>
      </p>
      <Json>{textOf(item, 600)}</Json>
    </div>
  )
}

function DeleteMessage({ room, session, item }: InRoom & { item: Kept }) {
  const run = async () => {
    const target = path`/v1/rooms/${room}/messages/${item.topic}/${item.message.id}`
    const { existed } = await act<{ existed: boolean }>('DELETE', target, { headers: inSession(session) })
    return existed ? 'The message is deleted.' : 'The message was already gone.'
  }
  return (
    <AskInRoom
      room={room}
      session={session}
      title="Delete this message for everybody?"
      confirm="Delete"
      danger
      run={run}
    >
      <Message item={item} />
    </AskInRoom>
  )
}
