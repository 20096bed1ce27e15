import { Assigned, Draft, type Patch, refuseInexact } from './draft.js'
import { badRequest, ConclaveError } from './errors.js'
import { copy, equal, freeze, getOrMake, isObject, type Obj } from './json.js'
import type { Entry } from './replica.js'
import { warnOfShortTtl } from './ttl.js'
import type { CallOptions } from './writer.js'

/** A key of a store. */
export interface Place {
  store: string
  key: string
}

export const placeId = (p: Place) => `${p.store}\0${p.key}`

/** How an entry is written. */
export interface SetOptions {
  /** The entry is deleted after so many milliseconds. */
  ttl?: number
  /** The entry is deleted when this peer leaves the room, or the one with this id. */
  bind?: boolean | string
  /** Write only if the key is absent; otherwise the call rejects with `conflict`. */
  absent?: boolean
}

export const keyExists = (key: string) =>
  new ConclaveError('conflict', `the key ${key} exists`, 'never', { key, exists: true })

/** A key within a transaction: what the functions have read of it, and what they have written. */
export class KeyDraft {
  /** The fence of the lock under which the key is written. */
  fence?: number
  private written?: 'set' | 'changed' | 'deleted'
  private options: SetOptions & CallOptions = {}
  private read = false
  /** A function has read the key through the room, not through its draft. */
  peeked = false
  /** A function depends on the entry being there, whatever its value. */
  private foundTaken = false
  private draft?: Draft
  /** What was written, or read of a value that is not an object. */
  private value?: Assigned

  constructor(
    readonly place: Place,
    readonly entry: Entry | undefined,
    private readonly absent: unknown,
  ) {}

  /** The value before the transaction. */
  private get old() {
    return this.entry ? this.entry.value : this.absent
  }

  get(): unknown {
    const { entry, old } = this
    if (!this.written) {
      if (entry && isObject(old)) return (this.draft ??= new Draft(old)).proxy
      this.read = true
      refuseInexact(entry, 'value')
      refuseInexact(old)
      if (old !== undefined) this.value ??= new Assigned(old, this.place.key)
    }
    return this.value?.value
  }

  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  isTaken(): boolean {
    if (this.entry && !this.written) this.foundTaken = true
    return this.exists
  }

  set(value: unknown, options: SetOptions & CallOptions) {
    if (options.absent) {
      if (this.exists) throw keyExists(this.place.key)
      this.read = true
    }
    this.written = 'set'
    this.value = new Assigned(value, this.place.key)
    this.options = options
  }

  /** Writes another value. An entry that exists keeps its time to live and its binding. */
  assign(value: unknown, dependOnAll = false) {
    this.read ||= dependOnAll
    if (this.written !== 'set') this.written = this.entry && this.written !== 'deleted' ? 'changed' : 'set'
    this.value = new Assigned(value, this.place.key)
  }

  delete(dependOnAll = false) {
    this.read ||= dependOnAll
    this.written = 'deleted'
    this.value = undefined
  }

  /** The function is over: see `Assigned`. */
  settle() {
    this.draft?.settle()
    this.value?.settle()
  }

  get exists() {
    return this.result() !== undefined
  }

  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  isBoundTo(peer: string | undefined, self = peer): boolean {
    this.read = true
    const bound = this.written === 'set' ? this.options.bind : this.entry?.bound_to
    return !!peer && this.exists && peer === (bound === true ? self : bound)
  }

  /** Reports whether a function has changed the value itself, and not written another. */
  private get changedInPlace(): boolean {
    if (this.written) return false
    return this.draft ? this.draft.changed : !!this.value && !equal(this.value.value, this.old)
  }

  /** A copy of the value as everybody will see it, or `undefined` if there is no entry. */
  result(): unknown {
    if (this.draft && !this.written) return this.draft.value()
    const value = this.written || this.changedInPlace ? this.value?.value : this.entry?.value
    return value && copy(value)
  }

  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  encode(ifs: Obj[], then: Obj[], peeks: Obj[]) {
    const { entry, draft, options, fence, written, changedInPlace } = this
    const value = this.value?.value
    const unchanged = !entry ? { absent: true } : entry.rev ? { rev: entry.rev } : { value: entry.value }
    const patch: Patch = { tests: [], writes: [], dependsOnRevision: this.read || this.peeked || !!draft?.dependsOnAll }
    draft?.addTo(patch, '', patch.dependsOnRevision)
    if (!written && !changedInPlace) {
      if (this.read || draft) ifs.push({ ...this.place, ...unchanged })
      else if (this.foundTaken && !this.peeked) ifs.push({ ...this.place, exists: true })
      else if (this.peeked) (this.foundTaken ? ifs : peeks).push({ ...this.place, ...unchanged })
      return
    }
    if (this.foundTaken) ifs.push({ ...this.place, exists: true })
    const patches = !written && draft
    const depends = patch.dependsOnRevision || (!patches && patch.tests.length)
    const rest = { ...this.place, if: depends ? unchanged : undefined, fence }
    if (patches) {
      then.push({ do: 'patch', ops: [...patch.tests, ...patch.writes], ...rest })
    } else if (written === 'deleted') {
      then.push({ do: 'delete', ...rest })
    } else if (entry && written !== 'set') {
      then.push({ do: 'patch', ops: [{ op: 'replace', path: '', value }], ...rest })
    } else {
      // The servers refuse what they do not know, like a misspelt option.
      const { ttl, absent, deadline, optimistic, ...others } = options
      warnOfShortTtl(ttl)
      then.push({ do: 'put', value, ttl_ms: ttl, ...others, ...rest })
    }
  }
}

export const maxConditions = 128

/** What a transaction needs to know of the room. */
export interface Base {
  entry(at: Place): Entry | undefined
  /** What an absent key reads as. */
  absent(at: Place): unknown
}

/** Several writes that are applied together, or not at all. Their functions run in order, on the same state. */
export class Transaction {
  /** A function of the app runs. It may run again, so it must not write in any other way. */
  static running = false
  readonly keys = new Map<string, KeyDraft>()
  /** The keys that were used by the last function. */
  readonly touched = new Set<string>()
  private readonly others: Obj[] = []
  /** The values that the touched keys had before the last function. */
  private readonly before = new Map<string, unknown>()
  /** The greatest key that this transaction creates, by store. */
  private readonly created = new Map<string, string>()
  /**
   * Lists would not show the keys in the order in which the functions have created them: entries of one revision are
   * ordered by name, and an entry that is deleted and set again in one revision keeps its place.
   */
  reorders = false

  constructor(private readonly base: Base) {}

  key(at: Place, fence?: number): KeyDraft {
    const id = placeId(at)
    if (!this.touched.has(id)) this.before.set(id, this.valueBefore(at))
    this.touched.add(id)
    const k = getOrMake(this.keys, id, () => new KeyDraft(at, this.base.entry(at), this.base.absent(at)))
    k.fence = fence ?? k.fence
    return k
  }

  /** The value of a key without the writes of the running function, or `undefined` if there is no entry. */
  valueBefore(at: Place): unknown {
    const id = placeId(at)
    if (this.touched.has(id)) return this.before.get(id)
    const key = this.keys.get(id)
    return key ? key.result() : this.base.entry(at)?.value
  }

  /** Returns `valueBefore`, and makes the transaction depend on it. */
  peek(at: Place): unknown {
    this.key(at).peeked = true
    return freeze(this.valueBefore(at))
  }

  /** Runs a function of the app. What it still holds afterwards changes nothing any more. */
  run<T>(call: (tx: Transaction) => T): T {
    this.touched.clear()
    this.before.clear()
    Transaction.running = true
    try {
      const result = call(this)
      for (const id of this.touched) this.keys.get(id)!.settle()
      this.noteCreated()
      return result
    } finally {
      Transaction.running = false
    }
  }

  private noteCreated() {
    const { created } = this
    const made = [...this.touched].filter(id => this.before.get(id) === undefined).map(id => this.keys.get(id)!)
    const keys = made.filter(k => k.exists)
    this.reorders ||= keys.some(k => k.entry || k.place.key < (created.get(k.place.store) ?? ''))
    for (const { place } of keys) if (place.key > (created.get(place.store) ?? '')) created.set(place.store, place.key)
  }

  /** Adds an operation that is not about an entry: a message, or the release of a lock. */
  add(op: Obj) {
    this.others.push(op)
  }

  /** The state after this transaction, if it is applied. Its revision is not known, so values are the conditions. */
  expected(): Base {
    const { base, keys } = this
    return {
      absent: at => base.absent(at),
      entry: at => {
        const key = keys.get(placeId(at))
        if (!key) return base.entry(at)
        const value = key.result()
        return value === undefined ? undefined : ({ value } as Entry)
      },
    }
  }

  get size() {
    return this.keys.size + this.others.length
  }

  encode(): { if?: Obj[]; then: Obj[] } {
    const ifs: Obj[] = []
    const then: Obj[] = []
    const peeks: Obj[] = []
    for (const k of this.keys.values()) k.encode(ifs, then, peeks)
    // A function may read more keys through the room than a transaction has conditions. It must not fail for that.
    ifs.push(...peeks.slice(0, Math.max(0, maxConditions - ifs.length)))
    then.push(...this.others)
    return ifs.length ? { if: ifs, then } : { then }
  }
}

/** The state of a store as the function of `transact` sees it. */
export function stateDraft(tx: Transaction, store: string, fence: (key: string) => number | undefined): Obj {
  const at = (key: string | symbol) => {
    if (typeof key === 'symbol') throw badRequest('a key cannot be a symbol')
    return tx.key({ store, key }, fence(key))
  }
  const refuse = () => {
    throw badRequest('the keys cannot be listed inside of a transaction')
  }
  return new Proxy<Obj>(
    {},
    {
      get: (_, k) => (typeof k === 'symbol' || k === 'toJSON' ? undefined : at(k).get()),
      set: (_, k, v) => {
        if (v === undefined) at(k).delete()
        else at(k).assign(v)
        return true
      },
      deleteProperty: (_, k) => {
        at(k).delete()
        return true
      },
      has: (_, k) => {
        const draft = at(k)
        draft.get()
        return draft.exists
      },
      ownKeys: refuse,
    },
  )
}
