import { useWindowVirtualizer } from '@tanstack/react-virtual'
import { useEffect, useLayoutEffect, useRef, useState } from 'react'
import { stale, useRead } from '../api.js'
import { bytes, count } from '../format.js'
import { link, replaceRoute } from '../route.js'
import type { RoomSummary, Rooms } from '../shapes.js'
import { signalOf, useSignal } from '../signal.js'
import { ActButton, useActing } from '../ui/acts.js'
import { ReadFailure } from '../ui/parts.js'
import { CutName, printable } from '../ui/text.js'
import { Ago, useSettled } from '../ui/time.js'
import { EndRoom } from './acts.js'

export const orders = { name: 'Room', peers: 'People', bytes: 'Size', writes: 'Writes/min' }
export type Order = keyof typeof orders

const pageSize = 100

const phone = matchMedia('(max-width: 640px)')
/** On a phone, a name has a line of its own. */
const heightOfRows = signalOf(phone, 'change', () => (phone.matches ? 60 : 44))

/** Browsers cannot scroll through much more. */
const mostRows = 300_000

interface Props {
  sort: Order
  search: string
  /** How many rooms fit the search. The table learns it with each page. */
  total?: number
  setTotal(total: number): void
}

/** Has only the rows in sight, and asks the node only for their pages. */
export function RoomTable({ sort, search, total, setTotal }: Props) {
  const acting = useActing()
  const rowHeight = useSignal(heightOfRows)
  const body = useRef<HTMLTableSectionElement>(null)
  const [top, setTop] = useState(0)
  useLayoutEffect(() => setTop(Math.round((body.current?.getBoundingClientRect().top ?? 0) + scrollY)))
  const virtual = useWindowVirtualizer({
    count: Math.min(total ?? 0, mostRows),
    estimateSize: () => rowHeight,
    overscan: 6,
    scrollMargin: top,
  })
  // biome-ignore lint/correctness/useExhaustiveDependencies: the rows are measured again with a new height
  useEffect(() => virtual.measure(), [rowHeight])
  const rows = virtual.getVirtualItems()
  const [first, last] = [rows[0]?.index ?? 0, rows.at(-1)?.index ?? 0]
  const { roomAt, told, error } = useRows(sort, search, first, last)
  useEffect(() => {
    if (told !== undefined) setTotal(told)
  }, [told, setTotal])

  if (total === 0) return <ReadFailure error={error} />
  const listed = new Set<string>()
  return (
    <>
      <ReadFailure error={error} />
      <div className="card rooms">
        <table aria-label="Rooms" aria-rowcount={(total ?? 0) + 1}>
          <Columns sort={sort} search={search} acting={acting} />
          <tbody ref={body}>
            <tr aria-hidden style={{ height: first * rowHeight }} />
            {rows.map(({ index }) => {
              const room = roomAt(index)
              // Two pages may be of two rankings, and have the same room.
              if (!room || listed.has(room.room)) return <tr key={index} aria-hidden className="row" />
              listed.add(room.room)
              return <Row key={`/${room.room}`} room={room} index={index} acting={acting} />
            })}
            <tr aria-hidden style={{ height: Math.max(0, virtual.getTotalSize() - (last + 1) * rowHeight) }} />
          </tbody>
        </table>
        {(total ?? 0) > mostRows && (
          <p className="footer">These are the first {count(mostRows)}. Search for the rest.</p>
        )}
      </div>
    </>
  )
}

/** A screen has fewer rows than a page, so it shows at most two pages. Those that only fly by are not asked for. */
function useRows(sort: Order, contains: string, first: number, last: number) {
  const [upper, lower] = [useSettled(Math.floor(first / pageSize), 60), useSettled(Math.floor(last / pageSize), 60)]
  const target = (page: number) => stale('/v1/rooms', { sort, contains, offset: page * pageSize, limit: pageSize })
  const above = useRead<Rooms>(target(upper), 5000)
  const below = useRead<Rooms>(lower === upper ? null : target(lower), 5000)
  const roomAt = (index: number) =>
    above.data?.rooms[index - upper * pageSize] ?? below.data?.rooms[index - lower * pageSize]
  return { roomAt, told: above.data?.total, error: above.error ?? below.error }
}

function Columns({ sort, search, acting }: { sort: Order; search: string; acting: boolean }) {
  return (
    <thead>
      <tr aria-rowindex={1}>
        {(Object.keys(orders) as Order[]).map(order => (
          <th key={order} aria-sort={order !== sort ? undefined : order === 'name' ? 'ascending' : 'descending'}>
            <button type="button" onClick={() => replaceRoute(link('rooms', '', { sort: order, search }))}>
              {orders[order]}
            </button>
          </th>
        ))}
        <th className="began">Started</th>
        {acting && (
          <th className="acts">
            <span className="unseen">Actions</span>
          </th>
        )}
      </tr>
    </thead>
  )
}

function Row({ room, index, acting }: { room: RoomSummary; index: number; acting: boolean }) {
  return (
    <tr className="row" aria-rowindex={index + 2}>
      <td>
        <div className="name">
          <a href={link('rooms', room.room)} aria-label={printable(room.room)}>
            <CutName>{room.room}</CutName>
          </a>
          {room.lasting && <span className="badge">persistent</span>}
        </div>
      </td>
      <td className={room.peers ? undefined : 'soft'}>{count(room.peers)}</td>
      <td className={room.bytes ? undefined : 'soft'}>{bytes(room.bytes)}</td>
      <td className={room.writes ? undefined : 'soft'}>{count(room.writes)}</td>
      <td className="began soft">
        <Ago at={room.started_at} />
      </td>
      {acting && (
        <td className="acts">
          <ActButton on={room.room} kind="danger" opens={<EndRoom {...room} />}>
            End
          </ActButton>
        </td>
      )}
    </tr>
  )
}
