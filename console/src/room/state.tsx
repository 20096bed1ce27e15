import type { Entry } from '@conclave/client'
import { useMemo, useState } from 'react'
import { useCaller } from '../caller.js'
import { bytes, clock, count, moment } from '../format.js'
import { oneLine, sizeOf } from '../json.js'
import { link } from '../route.js'
import { ActButton } from '../ui/acts.js'
import { List, useUnfolded } from '../ui/list.js'
import { Card, Empty, matches, Search } from '../ui/parts.js'
import { CutName, Json, Text } from '../ui/text.js'
import { Ago, useNow } from '../ui/time.js'
import { Tree } from '../ui/tree.js'
import { AddKey, ChangeValue, DeleteKey } from './edit.js'
import type { RoomWatch, Seen } from './watch.js'

interface Props {
  watch: RoomWatch
  seen: Seen
  showHistory(store: string, key: string): void
}

/** An entry, or the name of the store whose entries follow. */
type Item = Entry | string

const keyOf = (item: Item): string => (typeof item === 'string' ? item : `${item.store}/${item.key}`)

/** The stores of a room, with their keys and values. */
export function State({ watch, seen: { entries, session }, showHistory }: Props) {
  const [search, setSearch] = useState('')
  const [isOpen, toggle] = useUnfolded<string>()
  const items = useMemo(() => {
    const found = entries.filter(({ store, key }) => matches(search, key, store))
    if (entries.every(({ store }) => store === 'default')) return found
    return found.flatMap((entry, i): Item[] => (entry.store === found[i - 1]?.store ? [entry] : [entry.store, entry]))
  }, [entries, search])
  const tools = (
    <>
      <Search label="Find a key" value={search} onChange={setSearch} />
      {session && <ActButton opens={<AddKey room={watch.name} session={session} />}>Add a key</ActButton>}
    </>
  )
  return (
    <Card title="State" total={entries.length} tools={tools} className="part">
      {items.length === 0 ? (
        <Empty title={entries.length ? 'No key has this in its name' : 'Nothing is stored yet'} />
      ) : (
        <List label="Keys" items={items} keyOf={keyOf} height={58}>
          {item =>
            typeof item === 'string' ? (
              <h3 className="store">Store {item}</h3>
            ) : (
              <>
                <Summary entry={item} watch={watch} open={isOpen(keyOf(item))} toggle={() => toggle(keyOf(item))} />
                {isOpen(keyOf(item)) && (
                  <Details entry={item} watch={watch} session={session} showHistory={showHistory} />
                )}
              </>
            )
          }
        </List>
      )}
    </Card>
  )
}

function Summary(props: { entry: Entry; watch: RoomWatch; open: boolean; toggle(): void }) {
  const { entry, watch, open, toggle } = props
  const isFresh = useNow() - Date.parse(entry.at) < 1500
  return (
    <button type="button" className={`fold entry ${isFresh ? 'fresh' : ''}`} aria-expanded={open} onClick={toggle}>
      <code className={open ? 'key' : 'key cut'}>
        {open ? <Text>{entry.key}</Text> : <CutName>{entry.key}</CutName>}
      </code>
      <span className="facts">
        <span>version {count(entry.version)}</span>
        <span className="author cut">
          <CutName>{watch.who(entry.by)}</CutName>
        </span>
        <Ago at={entry.at} />
      </span>
      {!open && <Json>{oneLine([entry, 'value'])}</Json>}
    </button>
  )
}

function Details(props: {
  entry: Entry
  watch: RoomWatch
  session?: string | null
  showHistory: Props['showHistory']
}) {
  const { entry, watch, session, showHistory } = props
  const { store, key } = entry
  const { tokens, may } = useCaller()
  const size = useMemo(() => sizeOf([entry, 'value']), [entry])
  const target = session && { room: watch.name, session, store, name: key }
  return (
    <div className="details">
      <Tree place={[entry, 'value']} />
      <p className="facts">
        <span>{bytes(size)}</span>
        <span>revision {count(entry.rev)}</span>
        <span>written at {clock(entry.at)}</span>
        {entry.expires_at && <span>expires on {moment(entry.expires_at)}</span>}
        {entry.bound_to && (
          <span>
            goes with <Text>{watch.who({ kind: 'peer', peer: entry.bound_to })}</Text>
          </span>
        )}
      </p>
      <div className="buttons">
        <button type="button" className="quiet" onClick={() => showHistory(store, key)}>
          Who has changed it?
        </button>
        {tokens && may.includes('operate') && (
          <a href={link('policies', '', { room: watch.name, action: 'change', store, key })}>Who may change it?</a>
        )}
        {target && (
          <>
            <ActButton on={key} opens={<ChangeValue {...target} entry={entry} watch={watch} />}>
              Change
            </ActButton>
            <ActButton on={key} kind="danger" opens={<DeleteKey {...target} entry={entry} />}>
              Delete
            </ActButton>
          </>
        )}
      </div>
    </div>
  )
}
