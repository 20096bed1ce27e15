import { type ConclaveError, exactNumber, type Room } from '../../src/index.js'

/** `refused`: the client has said that the call was not applied. `unknown`: it has said that it does not know. */
type Outcome = 'acknowledged' | 'refused' | 'unknown' | 'pending'

export const outcomeOf = (call: Promise<unknown>): Promise<Outcome> =>
  call.then(
    () => 'acknowledged',
    (e: ConclaveError) => (e.retry === 'unknown' || e.code === 'unknown_outcome' ? 'unknown' : 'refused'),
  )

/** What the clients of one run were told, and the promises that they have seen broken. */
export class Ledger {
  /** For each broken promise, the cases. */
  readonly broken: Record<string, string[]> = {}
  /** How often things have happened. A run in which nothing happens proves nothing. */
  readonly counts: Record<string, number> = {}
  private readonly calls = new Map<string, Outcome>()
  private readonly open: Promise<unknown>[] = []
  /** Those who believe that they hold something, by its name. Each function says whether that is still so. */
  private readonly holders = new Map<string, Map<string, () => boolean>>()
  private tickedAt = performance.now()
  private frozenAt = -Infinity

  count(what: string) {
    this.counts[what] = (this.counts[what] ?? 0) + 1
  }

  note(promise: string, example: string) {
    const cases = (this.broken[promise] ??= [])
    if (cases.length < 3 && !cases.includes(example)) cases.push(example)
  }

  /** Records a call that leaves its id in the room each time that it is applied. */
  record(kind: string, call: (id: string) => Promise<unknown>): Promise<void> {
    const id = `${kind} ${this.calls.size}`
    this.calls.set(id, 'pending')
    const done = outcomeOf(call(id)).then(outcome => {
      this.calls.set(id, outcome)
      this.count(`${kind} ${outcome}`)
    })
    this.open.push(done)
    return done
  }

  waitFor(call: Promise<unknown>) {
    this.open.push(call)
  }

  settled() {
    return Promise.all(this.open)
  }

  /** Compares the outcomes of the calls with the ids that they have left. */
  checkApplied(ids: string[]) {
    for (const [id, outcome] of this.calls) {
      const times = ids.filter(other => other === id).length
      if (times > 1) this.note('a call is applied at most once', `${id} (${outcome}): ${times} times`)
      if (!times && outcome === 'acknowledged') this.note('an acknowledged call is applied', id)
      if (times && outcome === 'refused') this.note('a call that is reported as not applied never is', id)
    }
  }

  /** Notes that somebody believes to hold something, until the returned function is called. */
  holds(what: string, who: string, believes: () => boolean): () => void {
    const all = this.holders.get(what) ?? new Map()
    this.holders.set(what, all.set(who, believes))
    this.count(`grant of ${what}`)
    this.checkHolders()
    return () => all.delete(who)
  }

  /** Call it often. */
  checkHolders() {
    // A client whose whole process has stood still may ask the servers before it gives up.
    const now = performance.now()
    if (now - this.tickedAt > 1_000) this.frozenAt = now
    this.tickedAt = now
    if (now - this.frozenAt < 3_000) return
    for (const [what, all] of this.holders) {
      const believers = [...all].filter(([, believes]) => believes()).map(([who]) => who)
      if (believers.length > 1) this.note(`the ${what} has one holder at a time`, believers.join(' and '))
    }
  }
}

/** The parts of a copy, each as a text that shows the order of fields, too. */
export function partsOf(room: Room): Record<string, string> {
  const items = [...room.entries('')]
  const byKey = [...items].sort((a, b) => (a.key < b.key ? -1 : 1))
  const sorted = (_: string, v: unknown) =>
    v && typeof v === 'object' && !Array.isArray(v) ? Object.fromEntries(Object.entries(v).sort()) : v
  const values = byKey.map(i => [i.key, i.value])
  return {
    values: JSON.stringify(values, sorted),
    'the order of entries': JSON.stringify([items.map(i => i.key), Object.keys(room.getState())]),
    'the order of fields': JSON.stringify(values),
    digits: JSON.stringify(values, function (this: object, field, value) {
      return exactNumber(this, field) ?? value
    }),
    'kept messages': JSON.stringify(room.messages('chat'), sorted),
    '`by` and `at`': JSON.stringify(byKey.map(i => [i.key, i.by, i.at]), sorted),
    allEntries: JSON.stringify(room.allEntries(), sorted),
    peers: JSON.stringify(room.peers, sorted),
    locks: JSON.stringify(['stage', 'fragile'].map(key => room.lockOf(key)?.holders.map(h => h.fence))),
  }
}

/** Shows where two texts begin to differ. */
export function difference(got: string, want: string): string {
  let at = 0
  while (got[at] === want[at] && at < got.length) at++
  const part = (text: string) => text.slice(Math.max(0, at - 40), at + 60)
  return `…${part(got)}… instead of …${part(want)}…`
}
