import { type ReactNode, useEffect, useState } from 'react'
import { count, span } from '../format.js'
import { oneLine } from '../json.js'
import type { Holder, Lock } from '../shapes.js'
import { ActButton } from '../ui/acts.js'
import { List } from '../ui/list.js'
import { Card, Empty, ReadFailure } from '../ui/parts.js'
import { CutName, Json, Key, Text } from '../ui/text.js'
import { Ago, useNow } from '../ui/time.js'
import { ownerName } from './acts.js'
import { BreakLock } from './break.js'
import type { InRoom } from './dialog.js'
import { useLocks } from './reads.js'
import type { RoomWatch, Seen } from './watch.js'

const keyOf = (lock: Lock): string => `${lock.store}/${lock.key}`

/** Who holds each lock, for how long, and who waits. */
export function Locks({ watch, seen, total }: { watch: RoomWatch; seen: Seen; total?: number }) {
  const [pages, setPages] = useState(1)
  const { data, error, isLoading } = useLocks(watch.name, seen, pages)
  const { session } = seen
  const locks = session ? data?.locks : []
  useEffect(() => {
    for (const holder of locks?.flatMap(lock => lock.holders) ?? []) watch.names.set(holder.owner, ownerName(holder))
  }, [locks, watch])
  const more = data?.more && (
    <button type="button" className="quiet footer" disabled={isLoading} onClick={() => setPages(pages + 1)}>
      Show more locks
    </button>
  )
  return (
    <Card title="Locks" total={data?.more ? total : locks?.length} className="part">
      <ReadFailure error={session ? error : undefined} />
      {locks?.length === 0 && <Empty title="No lock is held" />}
      {session && data && data.locks.length > 0 && (
        <List label="Locks" items={data.locks} keyOf={keyOf} height={100} footer={more}>
          {lock => <OneLock room={watch.name} session={session} lock={lock} readAt={data.at} />}
        </List>
      )}
    </Card>
  )
}

type LockProps = InRoom & { lock: Lock; readAt: number }

function OneLock(props: LockProps) {
  const { lock } = props
  return (
    <div className="lock">
      <h3>
        <Key store={lock.store} name={lock.key} />
        {lock.mode === 'shared' && <span className="badge">shared</span>}
        {lock.permits > 1 && <span className="badge">{count(lock.permits)} permits</span>}
      </h3>
      {lock.holders.length === 0 && (
        <div className="holder">
          <p className="soft">
            A lease has expired. Nobody gets the lock
            {lock.delay_ends_in_ms ? ` for another ${span(lock.delay_ends_in_ms + 999)}.` : ' during its delay.'}
          </p>
          <ActButton on={lock.key} kind="danger" opens={<BreakLock {...props} />}>
            Break
          </ActButton>
        </div>
      )}
      <Some label="Holders" items={lock.holders}>
        {holder => <Holds {...props} holder={holder} />}
      </Some>
      <Some label="Queue" items={lock.queue}>
        {waiter => (
          <>
            <span className="cut">
              <CutName>{ownerName(waiter)}</CutName>
            </span>
            <span className="facts">
              <span>
                asked <Ago at={waiter.since} />
              </span>
              {waiter.passive && <span>passive</span>}
            </span>
          </>
        )}
      </Some>
    </div>
  )
}

/** The first few of a list that may have thousands. */
function Some<T extends { owner: string }>(props: { label: string; items: T[]; children(item: T): ReactNode }) {
  const { label, items, children } = props
  const [shown, setShown] = useState(5)
  if (items.length === 0) return null
  return (
    <>
      <ol className={label.toLowerCase()} aria-label={label}>
        {items.slice(0, shown).map(item => (
          <li key={item.owner}>{children(item)}</li>
        ))}
      </ol>
      {items.length > shown && (
        <button type="button" className="quiet" onClick={() => setShown(shown * 5)}>
          Show more of {count(items.length)}
        </button>
      )}
    </>
  )
}

function Holds(props: LockProps & { holder: Holder }) {
  const { lock, holder, readAt } = props
  const { ttl_ms, expires_in_ms } = holder
  const passed = Math.max(0, useNow() - readAt)
  const left = expires_in_ms === undefined ? undefined : Math.max(0, expires_in_ms - passed)
  return (
    <div className="holder">
      <Ring left={left} whole={ttl_ms} />
      <div>
        <strong>
          <Text>{ownerName(holder)}</Text>
        </strong>
        <p className="facts">
          <span>
            got it <Ago at={holder.since} />
          </span>
          <span>{ttl_ms ? `lease of ${span(ttl_ms)}` : 'until they leave'}</span>
          <span>fence {holder.fence}</span>
          {holder.passive && <span title="This lock does not keep the room open.">passive</span>}
        </p>
        {holder.data != null && <Json>{oneLine([holder, 'data'])}</Json>}
      </div>
      <ActButton on={`${lock.key}, held by ${ownerName(holder)}`} kind="danger" opens={<BreakLock {...props} />}>
        Break
      </ActButton>
    </div>
  )
}

/** The time that is left of a lease. Only the leader knows it. */
function Ring({ left, whole }: { left?: number; whole?: number }) {
  const share = !whole ? 1 : Math.min(1, (left ?? 0) / whole)
  const time = left === undefined ? undefined : span(left + 999)
  const label = !whole ? 'No time limit' : time ? `${time} left` : 'The time left is not known'
  return (
    <svg className={share < 0.2 ? 'ring low' : 'ring'} viewBox="0 0 44 44" role="img" aria-label={label}>
      <circle cx="22" cy="22" r="19.5" />
      <circle cx="22" cy="22" r="19.5" pathLength="1" strokeDashoffset={1 - share} />
      <text x="22" y="22">
        {!whole ? '∞' : (time?.replace(/ (.).*/, '$1') ?? '?')}
      </text>
    </svg>
  )
}
