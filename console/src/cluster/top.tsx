import { useState } from 'react'
import { useRead, withQuery } from '../api.js'
import { bytes, count } from '../format.js'
import { Revoke } from '../policies/revocations.js'
import { link } from '../route.js'
import type { Load, Top } from '../shapes.js'
import { ActButton } from '../ui/acts.js'
import { Card, Choice, ReadFailure } from '../ui/parts.js'
import { CutName, printable } from '../ui/text.js'

const figures = { writes: 'Writes', bytes: 'Bytes', sockets: 'Sockets' }
type Figure = keyof typeof figures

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
          <Loads kind="Room" loads={data.rooms} sort={sort} />
          <Loads kind="User" loads={data.users} sort={sort} />
          <Loads kind="Address" loads={data.addresses} sort={sort} />
        </div>
      )}
    </Card>
  )
}

function Loads({ kind, loads, sort }: { kind: 'Room' | 'User' | 'Address'; loads: Load[]; sort: Figure }) {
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
        {loads.map(({ name, [sort]: figure }) => (
          <tr key={name}>
            <td>
              {kind === 'Room' ? (
                <a href={link('rooms', name)} aria-label={printable(name)}>
                  <CutName>{name}</CutName>
                </a>
              ) : (
                <CutName>{name}</CutName>
              )}
            </td>
            <td>
              {kind === 'User' && (
                <ActButton on={name} kind="danger" opens={<Revoke what="user" name={name} />}>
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
