import { useEffect, useState } from 'react'
import { some } from '../format.js'
import { link, replaceRoute, useTitle } from '../route.js'
import { ActButton } from '../ui/acts.js'
import { Choice, Empty, Search } from '../ui/parts.js'
import { Text } from '../ui/text.js'
import { useSettled } from '../ui/time.js'
import { OpenRoom } from './acts.js'
import { SessionList } from './sessions.js'
import { type Order, orders, RoomTable } from './table.js'

/** Where the list was last. Without its length, the page would be too short to scroll there. */
let last: { hash: string; top: number; total?: number } | undefined

/** All rooms. The node sorts and searches. Both are in the address, so the Back button finds them again. */
export function RoomsPage({ query }: { query: URLSearchParams }) {
  useTitle('Rooms')
  const asked = query.get('sort') ?? ''
  const sort = (Object.hasOwn(orders, asked) ? asked : 'peers') as Order
  const search = query.get('search') ?? ''
  const [user, show] = [query.get('user') ?? '', query.get('show') === 'ended' ? 'ended' : 'live'] as const
  const [total, setTotal] = useTotalAndPosition(location.hash)
  const change = (changed: Record<string, string>) =>
    replaceRoute(link('rooms', '', { ...Object.fromEntries(query), ...changed }))
  const listsLive = show === 'live' && !user
  const counted = (n: number) => (search ? `${some(n, 'room has', 'rooms have')} this in the name` : some(n, 'room'))
  return (
    <>
      <div className="head">
        <div>
          <h1>Rooms</h1>
          <p className="facts" role="status">
            {listsLive && total !== undefined && counted(total)}
            {user && 'The live and recently ended rooms of this user'}
          </p>
        </div>
        <div className="buttons">
          {!user && (
            <Choice
              label="Which rooms"
              options={{ live: 'Live', ended: 'Recently ended' }}
              value={show}
              onChange={chosen => change({ show: chosen === 'live' ? '' : chosen })}
            />
          )}
          <SearchInAddress label="Find a room" value={search} onSettled={search => change({ search })} />
          <SearchInAddress label="Find a user" value={user} onSettled={user => change({ user })} />
          <ActButton opens={<OpenRoom />}>Open a room</ActButton>
        </div>
      </div>
      {!listsLive && <SessionList contains={search} user={user} />}
      {listsLive && <RoomTable sort={sort} search={search} total={total} setTotal={setTotal} />}
      {listsLive && total === 0 && (
        <div className="card">
          <NoRooms search={search} />
        </div>
      )}
    </>
  )
}

/** Keeps the number of rooms, and scrolls back to where somebody has left this list. */
function useTotalAndPosition(hash: string): [number | undefined, (total: number) => void] {
  const [left] = useState(last?.hash === hash ? last : undefined)
  const [total, setTotal] = useState(left?.total)
  useEffect(() => {
    if (left) scrollTo(0, left.top)
  }, [left])
  useEffect(() => {
    const note = () => {
      if (location.hash === hash) last = { hash, top: scrollY, total }
    }
    addEventListener('scroll', note)
    return () => removeEventListener('scroll', note)
  }, [hash, total])
  return [total, setTotal]
}

/** A search field whose text goes into the address when the typing pauses, and follows the address otherwise. */
function SearchInAddress({ label, value, onSettled }: { label: string; value: string; onSettled(text: string): void }) {
  const [typed, setTyped] = useState(value)
  const settled = useSettled(typed.trim(), 200)
  useEffect(() => setTyped(typed => (typed.trim() === value ? typed : value)), [value])
  // biome-ignore lint/correctness/useExhaustiveDependencies: only typing changes the address here
  useEffect(() => {
    if (settled !== value) onSettled(settled)
  }, [settled])
  return <Search label={label} value={typed} onChange={setTyped} />
}

function NoRooms({ search }: { search: string }) {
  if (search) {
    return (
      <Empty title="No room has this in its name">
        Only rooms with a live session are listed.{' '}
        <a href={link('rooms', search)}>
          See the earlier sessions of <Text>{search}</Text>, or wait for a new one
        </a>
      </Empty>
    )
  }
  return (
    <Empty title="There are no rooms yet">
      A room appears when somebody joins it or opens it. To try that:
      <pre>conclave put demo pinned '"Hello"' --open 5m</pre>
    </Empty>
  )
}
