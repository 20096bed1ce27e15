import { badRequest } from './errors.js'
import { equal, freeze, getOrMake, type Obj } from './json.js'
import { KeyDraft } from './key-draft.js'
import type { Entry } from './replica.js'

/** A key of a store. */
export interface Place {
  store: string
  key: string
}

export const placeId = (p: Place) => `${p.store}\0${p.key}`

/** Returns the place of a key that the app has named. */
export function placeOf(store: string, key: string): Place {
  if (typeof key !== 'string' || !key || key.includes('*'))
    throw badRequest(`${JSON.stringify(key)} is not the name of a key`)
  return { store, key }
}

export const maxConditions = 128
/** Each test searches its object, and the servers limit the work and the steps of a patch. */
const maxAbsentTests = 100

/** What a transaction needs to know of the room. @inMemory */
export interface Base {
  entryAt(at: Place): Entry | undefined
  /** What an absent key reads as. */
  defaultAt(at: Place): unknown
  /** The entries whose keys begin with `at.key`. */
  entriesUnder(at: Place): Entry[]
}

/** Refuses a write through the arguments of a function that has returned. It would never be sent. */
export function refuseLate() {
  if (!Transaction.running) throw badRequest('the transaction is over; use it only inside its function')
}

/** Several writes that are applied together, or not at all. Their functions run in order, on the same state. */
export class Transaction {
  /** A function of the app runs. It may run again, so it must not write in any other way. */
  static running = false
  /** The last function has read something, so its outcome may depend on the state. */
  hasRead = false
  readonly keys = new Map<string, KeyDraft>()
  /** The keys that were used by the last function. */
  readonly touched = new Set<string>()
  readonly laterOps: Obj[] = []
  /** The prefixes that the functions have listed, each with the condition that nothing under it has changed. */
  private readonly listed = new Map<string, Obj>()
  /** The prefixes that the functions have deleted, each with its operation. */
  private cleared = new Map<string, Obj>()
  /** The values that the touched keys had before the last function. */
  private readonly earlier = new Map<string, unknown>()
  /** Functions that undo the writes of the last run, one for each key that it touched. */
  private undos: (() => void)[] = []
  /** How many of `laterOps` there were before the last function. */
  private earlierOps = 0
  /** The greatest key that this transaction creates, by store. */
  private readonly created = new Map<string, string>()
  /**
   * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
   * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
   */
  reorders = false
  /** How many keys were read through the room, for which `encode` had no condition left. */
  unchecked = 0

  constructor(private readonly base: Base) {}

  key(at: Place, fence?: number): KeyDraft {
    const id = placeId(at)
    const isNew = !this.touched.has(id)
    if (isNew) this.earlier.set(id, this.valueBefore(at))
    this.touched.add(id)
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.base.entryAt(at), this.base.defaultAt(at), this))
    if (isNew) this.undos.push(k.checkpoint())
    k.fence = fence ?? k.fence
    return k
  }

  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  valueBefore(at: Place): unknown {
    const id = placeId(at)
    return this.touched.has(id) ? this.earlier.get(id) : this.valueNow(at)
  }

  /** The value of a key with all writes so far, or `undefined` if there is no entry. */
  valueNow(at: Place): unknown {
    const key = this.keys.get(placeId(at))
    return key ? key.result() : this.base.entryAt(at)?.value
  }

  /** Returns `valueBefore`, and makes the transaction depend on it. */
  peek(at: Place): unknown {
    const key = this.key(at)
    key.adoptPrediction()
    key.peeked = this.hasRead = true
    return freeze(this.valueBefore(at))
  }

  /** Makes the transaction depend on all keys that begin with `at.key`, and on there being no others. */
  dependOnPrefix(at: Place) {
    this.hasRead = true
    for (const [id, k] of this.keys) if (id.startsWith(placeId(at))) k.adoptPrediction()
    const entries = this.base.entriesUnder(at)
    const max_rev = entries.reduce((max, e) => Math.max(max, e.rev), 0)
    this.listed.set(placeId(at), { store: at.store, prefix: at.key, count: entries.length, max_rev })
  }

  /** Deletes all keys that begin with `at.key`. `held` has the fences of this peer's locks, by place. */
  clear(at: Place, held: Map<string, number>) {
    const { store, key: prefix } = at
    const start = placeId(at)
    for (const { key } of this.base.entriesUnder(at)) this.key({ store, key })
    for (const [id, k] of this.keys) if (id.startsWith(start)) this.key(k.place).delete()
    const fences = [...held].filter(([id]) => id.startsWith(start)).map(([id, n]) => [id.slice(store.length + 1), n])
    this.cleared.set(start, { do: 'delete', store, prefix, fences: fences[0] && Object.fromEntries(fences) })
  }

  /**
   * Runs a function of the app. Drafts that it keeps after returning have no effect. If it throws, its writes are
   * taken back, but what it has read stays a condition.
   */
  run<T>(call: (tx: Transaction) => T): T {
    this.touched.clear()
    this.earlier.clear()
    this.undos = []
    this.hasRead = false
    const cleared = new Map(this.cleared)
    const length = (this.earlierOps = this.laterOps.length)
    Transaction.running = true
    try {
      const result = call(this)
      for (const id of this.touched) this.keys.get(id)!.settle(this.laterOps.length > length)
      this.noteCreated()
      return result
    } catch (e) {
      for (const undo of this.undos) undo()
      this.laterOps.length = length
      this.cleared = cleared
      throw e
    } finally {
      Transaction.running = false
    }
  }

  private noteCreated() {
    const { created } = this
    const made = [...this.touched].filter(id => this.earlier.get(id) === undefined).map(id => this.keys.get(id)!)
    const keys = made.filter(k => k.exists)
    this.reorders ||= keys.some(k => k.entry || k.place.key < (created.get(k.place.store) ?? ''))
    for (const { place } of keys) if (place.key > (created.get(place.store) ?? '')) created.set(place.store, place.key)
  }

  /** Adds an operation that follows the drafts' writes: an atomic one, a message, or the release of a lock. */
  add(op: Obj) {
    this.laterOps.push(op)
  }

  /** How many prefixes the functions have listed or deleted. */
  get prefixCount(): number {
    return this.listed.size + this.cleared.size
  }

  /** A function needs the outcome of an earlier one, so they cannot be sent together. */
  get hasGuessed() {
    return [...this.keys.values()].some(k => k.isGuess)
  }

  /** The last function has left all values as they were, and has added no operation. */
  get hasOnlyRead() {
    const isUnchanged = (id: string) => equal(this.earlier.get(id), this.keys.get(id)!.result())
    return this.laterOps.length === this.earlierOps && [...this.touched].every(isUnchanged)
  }

  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  expected(): Base {
    const { base, keys } = this
    return {
      defaultAt: at => base.defaultAt(at),
      // What this transaction writes has no revision yet, so a condition on a prefix holds only if it is empty.
      entriesUnder: at => base.entriesUnder(at).map(e => ({ ...e, rev: 0 })),
      entryAt: at => {
        const key = keys.get(placeId(at))
        if (!key) return base.entryAt(at)
        const value = key.result()
        return value === undefined ? undefined : ({ value } as Entry)
      },
    }
  }

  get size() {
    return this.keys.size + this.laterOps.length + this.prefixCount
  }

  /** How many times the atomic operations fit into the servers' limit on work. */
  get headroom() {
    return (4 << 20) / [...this.keys.values()].reduce((sum, k) => sum + k.work, 0)
  }

  encode(): { if?: Obj[]; then: Obj[]; sums_only: true } {
    const ifs = [...this.listed.values()]
    const then = [...this.cleared.values()]
    const peeks: Obj[] = []
    for (const [id, k] of this.keys) {
      const isUnder = (prefixes: Map<string, Obj>) => [...prefixes.keys()].some(start => id.startsWith(start))
      // The condition on a prefix replaces those on its keys.
      const [ownIfs, ownPeeks] = isUnder(this.listed) ? [[], []] : [ifs, peeks]
      const ops: Obj[] = []
      k.encode(ownIfs, ops, ownPeeks, maxAbsentTests)
      for (const op of ops) {
        if (isUnder(this.cleared)) {
          // The operation's own condition would be checked after the prefix is deleted.
          if (op.if) ownIfs.push({ ...k.place, ...op.if })
          op.if = undefined
          if (op.do === 'delete') continue
        }
        then.push(op)
      }
    }
    ifs.push(...peeks.splice(0, maxConditions - ifs.length))
    this.unchecked = peeks.length
    then.push(...this.laterOps)
    return { ...(ifs.length && { if: ifs }), then, sums_only: true }
  }
}
