import { useEffect, useMemo, useState } from 'react'
import { useSWRConfig } from 'swr'
import { nodeAnswers } from '../api.js'
import { useMay } from '../caller.js'
import { statusPath, useCluster } from '../cluster/status.js'
import { bytes, clock, day, sentence } from '../format.js'
import { EndRoom } from '../rooms/acts.js'
import { link, useTitle } from '../route.js'
import type { RoomInfo } from '../shapes.js'
import { signalOf, useSignal } from '../signal.js'
import { ActButton } from '../ui/acts.js'
import { Choice, Meter, ReadFailure } from '../ui/parts.js'
import { Text } from '../ui/text.js'
import { Ago, In } from '../ui/time.js'
import { SendMessage } from './acts.js'
import { Bans } from './bans.js'
import { Connection } from './connection.js'
import { useNodeIsReady } from './ready.js'
import { Locks } from './locks.js'
import { Messages } from './messages.js'
import { Past } from './past.js'
import { People } from './people.js'
import { useRoomInfo } from './reads.js'
import { Revisions, type Wanted } from './revisions.js'
import { State } from './state.js'
import { RoomWatch, type Seen } from './watch.js'

const parts = { state: 'State', people: 'People', locks: 'Locks', timeline: 'Timeline' }
const allParts = { ...parts, messages: 'Messages' }

const narrowScreen = matchMedia('(max-width: 900px)')
const isNarrow = signalOf(narrowScreen, 'change', () => narrowScreen.matches)

/** One room, live. A phone shows one of its parts at a time. */
export function RoomPage({ name }: { name: string }) {
  useTitle(name)
  const [watch] = useState(() => new RoomWatch(name))
  const seen = useSignal(watch.seen)
  const info = useRoomInfo(name, seen)
  const narrow = useSignal(isNarrow)
  const [part, setPart] = useState<keyof typeof allParts>('state')
  const [wanted, setWanted] = useState<Wanted>({ text: '' })
  const shows = (which: keyof typeof allParts) => !narrow || part === which
  const showHistory = (store: string, key: string) => {
    setWanted({ text: key, store })
    setPart('timeline')
  }

  // A lost connection is the first sign of a node that is gone, or of a token that was revoked.
  const { mutate } = useSWRConfig()
  const probe = useMay('monitor') ? statusPath : '/v1/caller'
  useEffect(() => {
    if (seen.error) void mutate(probe)
  }, [seen.error, mutate, probe])

  const ended = seen.session === null && seen.revisions.length > 0
  const hasMessages = seen.kept.length > 0 || part === 'messages'
  const options = (hasMessages ? allParts : parts) as typeof allParts
  const fullness = !ended && <Fullness seen={seen} info={info} />
  return (
    <>
      <Connection watch={watch} />
      <Head name={name} seen={seen} info={info} />
      {(seen.status === 'closed' || seen.session === undefined) && <ReadFailure error={seen.error} />}
      {seen.copiedAt && (
        <p className="note warn">
          <strong>This is the node's own copy of {clock(seen.copiedAt)}.</strong> It may lack the last changes. The page
          is live as soon as it can connect. {seen.error && <Text>{sentence(seen.error.message)}</Text>}
        </p>
      )}
      {ended && (
        <p className="note warn" role="alert">
          <strong>The session has ended.</strong> The nodes have deleted it. This page keeps what it has seen, until you
          leave or the next session begins.
        </p>
      )}
      {seen.session === null && <Past room={name} seen={ended} />}
      {(seen.session || ended) && (
        <>
          {!narrow && fullness}
          {narrow && <Choice label="Parts of the room" options={options} value={part} onChange={setPart} />}
          <div className="room">
            <div>
              {shows('state') && <State watch={watch} seen={seen} showHistory={showHistory} />}
              {shows('timeline') && (
                <Revisions key={watch.session} watch={watch} seen={seen} wanted={wanted} setWanted={setWanted} />
              )}
            </div>
            <div>
              {shows('people') && <People watch={watch} seen={seen} />}
              {shows('people') && seen.session && <Bans room={name} session={seen.session} />}
              {shows('locks') && <Locks watch={watch} seen={seen} total={info?.counts.locks} />}
              {hasMessages && shows('messages') && <Messages room={name} seen={seen} />}
            </div>
          </div>
          {narrow && fullness}
        </>
      )}
    </>
  )
}

const statusWords = {
  connecting: 'Connecting to',
  connected: 'Live on',
  reconnecting: 'Reconnecting to',
  closed: 'Disconnected from',
  unready: 'Not live. Waiting for',
  empty: 'No session. Watching on',
}

/** An empty room has no end while it has a lock that is not passive. */
const isKeptByLock = ({ lasting, ends_at, counts }: RoomInfo): boolean =>
  !lasting && !ends_at && counts.peers === 0 && counts.locks > 0

function Head({ name, seen, info }: { name: string; seen: Seen; info?: RoomInfo }) {
  const cluster = useCluster().data
  const { session } = seen
  // A socket takes longer than a request to notice that its node hangs.
  const [answers, ready] = [useSignal(nodeAnswers), useNodeIsReady()]
  let status: keyof typeof statusWords = seen.status
  if (status === 'connected' && !answers) status = 'reconnecting'
  else if (status === 'connected' && !ready) status = 'unready'
  else if (status === 'connected' && session === null) status = 'empty'
  return (
    <div className="head">
      <div>
        <a href={link('rooms')} className="back">
          All rooms
        </a>
        <h1>
          <Text>{name}</Text>
        </h1>
        <p className="facts">
          <span className={`dot ${status === 'connected' ? 'good' : 'warn'}`} role="status">
            {statusWords[status]} {cluster?.id ?? 'this node'}
          </span>
          {info && (
            <>
              <span>
                started <Ago at={info.started_at} />
              </span>
              <span>
                profile <Text>{info.profile}</Text>
              </span>
              {info.lasting && <span>persistent</span>}
              {info.ends_at && (
                <span>
                  deleted {info.lasting && `on ${day(info.ends_at)}, `}
                  <In at={info.ends_at} />
                  {info.lasting
                    ? ', unless somebody writes or joins'
                    : ` unless ${info.idle_timeout_ms ? 'it is used' : 'somebody joins'}`}
                </span>
              )}
              {isKeptByLock(info) && <span>kept open by a backend's lock</span>}
              <span>session {info.session}</span>
            </>
          )}
        </p>
      </div>
      {session && (
        <div className="buttons">
          <ActButton opens={<SendMessage room={name} session={session} />}>Send a message</ActButton>
          <ActButton kind="danger" opens={<EndRoom room={name} session={session} peers={seen.peers.length} />}>
            End the room
          </ActButton>
        </div>
      )}
    </div>
  )
}

/** Answers "why is this room full?". */
function Fullness({ seen: { entries, peers }, info }: { seen: Seen; info?: RoomInfo }) {
  const [stores, mostKeys] = useMemo(() => {
    const keys = new Map<string, number>()
    for (const { store } of entries) keys.set(store, (keys.get(store) ?? 0) + 1)
    return [keys.size, Math.max(0, ...keys.values())]
  }, [entries])
  // No profile allows more in a store, so a higher limit is a backend's, which is for all stores together.
  const perStore = !info || info.limits.keys_per_store <= 20_000
  return (
    <div className="card meters">
      {info && (
        <>
          <Meter label="People" used={peers.length} limit={info.limits.peers} />
          <Meter label="Size" used={info.counts.bytes} limit={info.limits.session_bytes} format={bytes} />
          <Meter
            label={stores > 1 && perStore ? 'Keys in the fullest store' : 'Keys'}
            used={perStore ? mostKeys : info.counts.keys}
            limit={info.limits.keys_per_store}
          />
          <Meter label="Locks" used={info.counts.locks} limit={info.limits.locks} />
        </>
      )}
    </div>
  )
}
