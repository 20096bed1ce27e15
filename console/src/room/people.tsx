import type { Peer } from '@conclave/client'
import { useMemo, useState } from 'react'
import useSWRImmutable from 'swr/immutable'
import { ask, path, stale } from '../api.js'
import { useCaller } from '../caller.js'
import { oneLine } from '../json.js'
import { Revoke } from '../policies/revocations.js'
import { link } from '../route.js'
import { ActButton } from '../ui/acts.js'
import { List, useUnfolded } from '../ui/list.js'
import { Card, Empty, matches, Search } from '../ui/parts.js'
import { CutName, Json, Text } from '../ui/text.js'
import { Ago, useSettled } from '../ui/time.js'
import { Tree } from '../ui/tree.js'
import { RemovePeer, SendMessage } from './acts.js'
import { nameOf, type RoomWatch, type Seen } from './watch.js'

interface Props {
  watch: RoomWatch
  seen: Seen
}

const keyOf = (peer: Peer): string => peer.peer

/** Who is in the room, in the order in which they came. */
export function People({ watch, seen }: Props) {
  const { peers } = seen
  const [search, setSearch] = useState('')
  const [isOpen, toggle] = useUnfolded<string>()
  const found = useMemo(
    () => peers.filter(({ name, user, ref, role, peer }) => matches(search, name, user, ref, role, peer)),
    [peers, search],
  )
  const tools = <Search label="Find somebody" value={search} onChange={setSearch} />
  return (
    <Card title="People" total={peers.length} tools={tools} className="part">
      {found.length === 0 ? (
        <Empty title={peers.length ? 'Nobody has this name or role' : 'Nobody is here'} />
      ) : (
        <List label="People" items={found} keyOf={keyOf} height={58}>
          {peer => (
            <>
              <Summary peer={peer} watch={watch} seen={seen} open={isOpen(peer.peer)} toggle={toggle} />
              {isOpen(peer.peer) && <Details peer={peer} watch={watch} seen={seen} />}
            </>
          )}
        </List>
      )}
    </Card>
  )
}

/** The first letter of a name, on a colour that stays with the peer. */
function Avatar({ peer }: { peer: Peer }) {
  const letter = /[\p{L}\p{N}]/u.exec(nameOf(peer))?.[0] ?? '?'
  return <span className={`avatar colour-${peer.joined_rev % 5}`} data-letter={letter.toUpperCase()} aria-hidden />
}

/** Events do not name the node of a peer. It is read for those who stay in sight, once for each connection. */
function useNodeOf(peer: Peer, watch: RoomWatch, { session }: Seen): string | undefined {
  const stays = useSettled(true, 150, false)
  const target = stale(path`/v1/rooms/${watch.name}/peers/${peer.peer}`, { who: true })
  const wanted = stays && session && peer.state === 'attached'
  const read = () => ask<{ node?: string }>(target).then(({ node }) => (node ? `on ${node}` : 'over HTTP'))
  return useSWRImmutable(wanted ? [target, session, watch.attached.get(peer.peer)] : null, read).data
}

function Summary(props: Props & { peer: Peer; open: boolean; toggle(peer: string): void }) {
  const { peer, watch, seen, open, toggle } = props
  const node = useNodeOf(peer, watch, seen)
  return (
    <button type="button" className="fold person" aria-expanded={open} onClick={() => toggle(peer.peer)}>
      <Avatar peer={peer} />
      <span className="name">
        <strong className="cut">
          <CutName>{nameOf(peer)}</CutName>
        </strong>
        {peer.role && (
          <span className="badge cut">
            <Text>{peer.role}</Text>
          </span>
        )}
      </span>
      <span className="facts">
        {peer.state === 'detached' ? <span className="dot warn">connection lost</span> : node && <span>{node}</span>}
        <span>
          joined <Ago at={peer.joined_at} />
        </span>
      </span>
      {!open && peer.data != null && <Json>{oneLine([peer, 'data'])}</Json>}
    </button>
  )
}

function Details({ peer, watch, seen: { session, presence } }: Props & { peer: Peer }) {
  const { tokens, may } = useCaller()
  const room = watch.name
  return (
    <div className="details">
      {peer.data != null && <Tree place={[peer, 'data']} />}
      {presence.has(peer.peer) && <Tree place={[[{ presence: presence.get(peer.peer) }], '0']} />}
      <p className="facts">
        {(['peer', 'user', 'ref'] as const).map(
          member =>
            peer[member] && (
              <span key={member}>
                {member} <Text>{peer[member]}</Text>
              </span>
            ),
        )}
      </p>
      <div className="buttons">
        {tokens && may.includes('operate') && (
          <a href={link('policies', '', { room, peer: peer.peer })}>What may they do?</a>
        )}
        {session && (
          <>
            <ActButton on={nameOf(peer)} opens={<SendMessage room={room} session={session} to={peer} />}>
              Message
            </ActButton>
            <ActButton on={nameOf(peer)} kind="danger" opens={<RemovePeer room={room} session={session} peer={peer} />}>
              Remove
            </ActButton>
          </>
        )}
        {peer.user && may.includes('operate') && (
          <ActButton on={nameOf(peer)} kind="danger" opens={<Revoke what="user" name={peer.user} />}>
            Revoke
          </ActButton>
        )}
      </div>
    </div>
  )
}
