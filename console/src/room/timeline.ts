// The revisions of one session, put together from the events that come live and from the pages of the node's history.
import type { By, Entry } from '@conclave/client'
import type { Place } from '../json.js'
import type { History, PastEvent } from '../shapes.js'

/** An event, with the value before it if it is a change and that value is known. */
export interface Step {
  event: PastEvent
  before?: Place
  /** It has happened because a peer has left or lost its connection. */
  follows?: boolean
}

export interface Revision {
  rev: number
  at: string
  /** Live events of locks and peers do not say who has caused them. The history does. */
  by?: By
  steps: Step[]
  /** About its size in bytes. */
  weight: number
}

/** What comes before the oldest revision: nothing, more on the node, or what the node or this page has let go. */
export type Earlier = 'nothing' | 'more' | 'forgotten' | 'dropped'

/** A page that stays open for days must not grow without end. */
const mostRevisions = 5000
const mostWeight = 32 << 20

export class Timeline {
  /** Oldest first. */
  private revisions: Revision[] = []
  /** Events after this revision may be missing, because the room got a new snapshot. `undefined`: none are. */
  private gapAfter?: number = 0
  /** `undefined` until the first page of the history is there. */
  earlier?: Earlier

  newestFirst(): Revision[] {
    return this.revisions.toReversed()
  }

  get oldest(): number | undefined {
    return this.revisions[0]?.rev
  }

  /** Notes that events may be missing from here on. The next `addLatest` fills the gap, or drops what is before it. */
  interrupt(): void {
    this.gapAfter ??= this.revisions.at(-1)?.rev ?? 0
  }

  /** Adds the events of a revision that has just happened. `now` is the time of those that have none. */
  addLive(events: [PastEvent, Entry?][], now: number): void {
    const steps = events.map(([event, before]): Step => ({ event, before: before && [before, 'value'] }))
    this.merge(revisionOf(steps, new Date(now).toISOString()))
  }

  /** Adds the newest page of the history. */
  addLatest(page: History): void {
    const begins = page.next ?? (page.forgotten ?? 0) + 1
    // Revisions count in the whole cluster, so a page that begins later need not leave a gap. But nobody can tell.
    if (this.gapAfter !== undefined && (!this.earlier || begins > this.gapAfter + 1)) {
      this.revisions = this.revisions.filter(({ rev }) => rev >= begins)
      this.earlier = earlierThan(page)
    }
    this.gapAfter = undefined
    this.mergePage(page)
  }

  /** Adds the page of the history that ends before a revision, unless that is no longer the oldest one. */
  addEarlier(page: History, before: number): void {
    if (before !== this.oldest) return
    this.earlier = earlierThan(page)
    this.mergePage(page)
  }

  /** Drops the oldest revisions above the limits. */
  trim(): void {
    let weight = 0
    const last = this.revisions.findLastIndex(
      (revision, i) => (weight += revision.weight) > mostWeight || this.revisions.length - i > mostRevisions,
    )
    if (last < 0) return
    this.revisions = this.revisions.slice(last + 1)
    this.earlier = 'dropped' // to load them again would only drop them again
  }

  private mergePage({ events }: History): void {
    const steps = new Map<number, Step[]>()
    for (const event of events) {
      if (!steps.has(event.rev)) steps.set(event.rev, [])
      steps.get(event.rev)!.push({ event, before: 'previous' in event ? [event, 'previous'] : undefined })
    }
    for (const ofRevision of steps.values()) this.merge(revisionOf(ofRevision, ''))
  }

  /** A revision may come twice. Only the history has every author, and only the page has every value before. */
  private merge(revision: Revision): void {
    const place = this.revisions.findLastIndex(({ rev }) => rev <= revision.rev)
    const known = this.revisions[place]
    if (known?.rev !== revision.rev) {
      this.revisions.splice(place + 1, 0, revision)
      return
    }
    const [told, other] = knowsCauses(known) ? [known, revision] : [revision, known]
    const steps = told.steps.map((step, i) => ({ ...step, before: step.before ?? other.steps[i]?.before }))
    this.revisions[place] = { ...told, steps }
  }
}

const knowsCauses = ({ by, steps }: Revision): boolean =>
  !!by && steps.every(({ event }) => !isDeparture(event) || event.by)

export const isDeparture = (event: PastEvent): boolean =>
  event.type === 'peer' && (event.state === 'left' || event.state === 'detached')

/** A node reports a departure after all that it has ended. A reader wants the cause first. */
function causeFirst(steps: Step[]): Step[] {
  const causes = steps.filter(({ event }) => isDeparture(event))
  if (causes.length === 0) return steps
  return [...causes, ...steps.filter(({ event }) => !isDeparture(event)).map(step => ({ ...step, follows: true }))]
}

const earlierThan = (page: History): Earlier => (page.next ? 'more' : page.whole ? 'nothing' : 'forgotten')

function revisionOf(steps: Step[], now: string): Revision {
  const events = steps.map(({ event }) => event)
  return {
    rev: events[0]!.rev,
    at: events.find(event => event.at)?.at ?? now,
    by: events.map(event => (event.type === 'message' ? event.from : event.by)).find(Boolean),
    steps: causeFirst(steps),
    weight: JSON.stringify(events).length,
  }
}
