import { useState } from 'react'
import { useRead, withQuery } from '../api.js'
import { bytes, count } from '../format.js'
import { Revoke, userOfKey } from '../policies/revocations.js'
import { link } from '../route.js'
import type { Load, Top } from '../shapes.js'
import { ActButton } from '../ui/acts.js'
import { Card, Choice, ReadFailure } from '../ui/parts.js'
import { CutName, printable } from '../ui/text.js'

const figures = { writes: 'Writes', bytes: 'Bytes', sockets: 'Sockets' }
type Figure = keyof typeof figures
type Kind = 'Tenant' | 'Room' | 'User' | 'Address'

/** What `conclave top` shows. Every node works for the answer, so it is asked for only while this is unfolded. */
export function Heaviest() {
  const [open, setOpen] = useState(false)
  const [sort, setSort] = useState<Figure>('writes')
  const target = open ? withQuery('/v1/cluster/top', { sort, limit: 8 }) : null
  const { data, error } = useRead<Top>(target, 5000, { keepPreviousData: true })
  const tools = (
    <>
      {open && <Choice label="Sort by" options={figures} value={sort} onChange={setSort} />}
      <button type="button" aria-expanded={open} onClick={() => setOpen(!open)}>
        {open ? 'Hide' : 'Show'}
      </button>
    </>
  )
  return (
    <Card title="Top sources of load" tools={tools} className="heaviest">
      <ReadFailure error={error} />
      {open && data && (
        <div className="loads">
          <Loads kind="Tenant" loads={data.tenants} sort={sort} />
          <Loads kind="Room" loads={data.rooms} sort={sort} />
          <Loads kind="User" loads={data.users} sort={sort} />
          <Loads kind="Address" loads={data.addresses} sort={sort} />
        </div>
      )}
    </Card>
  )
}

function Loads({ kind, loads, sort }: { kind: Kind; loads: Load[]; sort: Figure }) {
  return (
    <table>
      <thead>
        <tr>
          <th>{kind}</th>
          <th>{sort === 'sockets' ? 'Sockets' : `${figures[sort]}/min`}</th>
        </tr>
      </thead>
      <tbody>
        {loads.length === 0 && (
          <tr>
            <td colSpan={2} className="soft">
              None in the last minute
            </td>
          </tr>
        )}
        {loads.map(({ name, key, [sort]: figure }) => (
          <tr key={JSON.stringify([name, key])}>
            <td>
              <Name kind={kind} name={name} ofKey={key} />
            </td>
            <td>
              {kind === 'User' && (
                <ActButton
                  on={userOfKey(name, key)}
                  kind="danger"
                  opens={<Revoke what="user" name={name} ofKey={key} />}
                >
                  Revoke
                </ActButton>
              )}{' '}
              {sort === 'bytes' ? bytes(figure) : count(figure)}
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  )
}

function Name({ kind, name, ofKey }: { kind: Kind; name: string; ofKey?: string }) {
  if (!name) return <span className="soft">Rooms without a policy</span>
  if (kind === 'User' || kind === 'Address') return <CutName>{userOfKey(name, ofKey)}</CutName>
  return (
    <a
      href={kind === 'Room' ? link('rooms', name) : link('policies', '', { rooms: name })}
      aria-label={printable(name)}
    >
      <CutName>{name}</CutName>
    </a>
  )
}
