import { useMemo, useRef, useState } from 'react'
import { clock, count, moment } from '../format.js'
import type { RefusedWrite } from '../shapes.js'
import { List, useUnfolded } from '../ui/list.js'
import { Card, matches, Search } from '../ui/parts.js'
import { hasText, idOf, Refused, useRefusals } from './refusals.js'
import { OneStep } from './step.js'
import type { Earlier, Revision } from './timeline.js'
import type { RoomWatch, Seen } from './watch.js'

/** What the timeline is searched for. With a store, `text` is exactly one key, and only its changes are wanted. */
export interface Wanted {
  text: string
  store?: string
}

interface Props {
  watch: RoomWatch
  seen: Seen
  wanted: Wanted
  setWanted(wanted: Wanted): void
}

const keyOf = (item: Revision | RefusedWrite): number | string => ('rev' in item ? item.rev : idOf(item))

const endings: Record<Earlier, string> = {
  more: 'Loading earlier revisions…',
  nothing: 'The session has nothing earlier.',
  forgotten:
    'The node has forgotten earlier events. It keeps about a megabyte until it restarts or the room is inactive for ten minutes, and then only the last ones of a persistent room.',
  dropped: 'This page keeps only the newest revisions. conclave history may have earlier changes.',
}

/** How many events of one transaction are shown at first, and at most. */
const firstSteps = 4
const mostSteps = 200

/** Who did what, the newest first. The list stands still while somebody reads further down. */
export function Revisions({ watch, seen, wanted, setWanted }: Props) {
  const search = wanted.text
  const { revisions, earlier } = seen
  const [held, setHeld] = useState<{ revisions: readonly Revision[]; byScrolling: boolean }>()
  const [isOpen, toggle] = useUnfolded<string>()
  const refusals = useRefusals(watch.name)
  const scroller = useRef<HTMLDivElement>(null)

  const shown = useMemo(() => {
    const oldest = held?.revisions.at(-1)?.rev ?? 0
    const all = held ? [...held.revisions, ...revisions.filter(({ rev }) => rev < oldest)] : revisions
    // Refusals that are older than the loaded revisions would seem to come right before them.
    const [from, to] = [earlier === 'more' ? (all.at(-1)?.at ?? '') : '', held ? (all[0]?.at ?? '') : '9']
    const refused = refusals?.refusals.filter(
      no =>
        no.session === watch.session &&
        no.at >= from &&
        no.at <= to &&
        (wanted.store ? isOfKey(no, wanted) : hasText(no, wanted.text)),
    )
    return byTime(wanted.text ? all.flatMap(revision => narrowed(revision, wanted, watch)) : all, refused ?? [])
  }, [held, revisions, wanted, watch, refusals, earlier])

  const scrolled = (top: number) => {
    if (top > 0 && !held) setHeld({ revisions, byScrolling: true })
    if (top <= 0 && held?.byScrolling) setHeld(undefined)
  }
  const pauseOrResume = () => {
    setHeld(held ? undefined : { revisions, byScrolling: false })
    if (held) scroller.current?.scrollTo(0, 0)
  }
  const waiting = held ? revisions.filter(({ rev }) => rev > (held.revisions[0]?.rev ?? 0)).length : 0
  const tools = (
    <>
      <Search label="Key or name" value={search} onChange={text => setWanted({ text })} />
      <button type="button" onClick={pauseOrResume}>
        {!held ? 'Pause' : waiting ? `Show ${count(waiting)} new` : 'Resume'}
      </button>
    </>
  )
  const footer = earlier && (
    <p className="footer">
      {search && shown.length === 0 && earlier !== 'more' && 'Nothing matches. '}
      {endings[earlier]}
      {!!refusals?.missing.length && ` Refused writes at ${refusals.missing.join(', ')} are missing.`}
    </p>
  )
  const list = { items: shown, keyOf, footer, scroller, onScroll: scrolled, onEnd: watch.loadEarlier }
  return (
    <Card title="Timeline" tools={tools} className="part">
      <List label="Revisions" height={64} {...list}>
        {item => {
          if (!('rev' in item)) return <Refused refused={item} />
          const { rev, at, by, steps } = item
          return (
            <div className="revision">
              <p className="when">
                <time dateTime={at} title={moment(at)}>
                  {clock(at)}
                </time>
                <small>rev {count(rev)}</small>
              </p>
              <div>
                {steps.slice(0, isOpen(`${rev}`) ? mostSteps : firstSteps).map((step, i) => {
                  const id = `${rev}/${i}`
                  const fold = { open: isOpen(id), toggle: () => toggle(id) }
                  return <OneStep key={id} step={step} by={by} watch={watch} {...fold} />
                })}
                {steps.length > firstSteps && (
                  <button type="button" className="quiet" onClick={() => toggle(`${rev}`)}>
                    {isOpen(`${rev}`) ? 'Show fewer' : `Show more of ${count(steps.length)} events`}
                  </button>
                )}
                {isOpen(`${rev}`) && steps.length > mostSteps && <small> Search to find the others.</small>}
              </div>
            </div>
          )
        }}
      </List>
    </Card>
  )
}

/** Sorts refusals, the oldest first, in among revisions, the newest first. */
function byTime(revisions: readonly Revision[], refusals: RefusedWrite[]): (Revision | RefusedWrite)[] {
  const items: (Revision | RefusedWrite)[] = []
  for (const revision of revisions) {
    while (refusals.length && refusals.at(-1)!.at >= revision.at) items.push(refusals.pop()!)
    items.push(revision)
  }
  return [...items, ...refusals.reverse()]
}

const isOfKey = ({ store = 'default', key }: { store?: string; key?: string }, wanted: Wanted): boolean =>
  store === wanted.store && key === wanted.text

/** Returns a revision with only the events that somebody searches, or nothing. */
function narrowed(revision: Revision, wanted: Wanted, watch: RoomWatch): Revision[] {
  const search = wanted.text
  if (!wanted.store && revision.by && matches(search, watch.who(revision.by), revision.by.user)) return [revision]
  const steps = revision.steps.filter(({ event }) => {
    if (wanted.store) return (event.type === 'put' || event.type === 'delete') && isOfKey(event, wanted)
    if (event.type === 'session') return false
    if ('topic' in event) return matches(search, event.topic)
    if (event.type === 'peer') return matches(search, event.peer.name, event.peer.user, event.peer.peer)
    return matches(search, event.key, event.type === 'lock' ? watch.names.get(event.owner ?? '') : undefined)
  })
  return steps.length ? [{ ...revision, steps }] : []
}
