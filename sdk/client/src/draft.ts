import { badRequest } from './errors.js'
import { copy, equal, getOrMake, has, isInexact, isObject, isRounded, type Obj, put, unround, unsafe } from './json.js'

/** One operation of a JSON patch. */
export type PatchOp = { op: 'test' | 'add' | 'remove' | 'absent'; path: string; value?: unknown }

/** @inMemory */
interface Loan {
  proxy: Obj
  draft: Draft
}

/** What a draft sends. @inMemory */
export interface Patch {
  tests: PatchOp[]
  edits: PatchOp[]
  /** The condition is that the whole entry has not changed. */
  dependsOnRevision: boolean
  /** How many more members may be tested for their absence. Beyond that, their whole object is the condition. */
  absentLeft: number
}

/**
 * A value that a function has assigned, as the draft keeps it. The function may go on to change its own object, as in
 * `(draft.list ??= []).push(1)`, or the copy that it gets from the draft.
 */
export class Assigned {
  value: unknown
  private earlier: unknown
  private saved: unknown

  constructor(
    private own: unknown,
    private readonly name: string,
  ) {
    this.value = copy(own, name)
    this.saved = this.earlier = copy(own, name)
  }

  save() {
    this.saved = copy(this.value)
  }

  /** Goes back to the value at the last `save`, or else to the first one. */
  restore() {
    this.value = copy(this.saved)
    this.own = this.earlier = 0
  }

  /** The function is over: what it has changed counts, and what it still holds is cut off. */
  settle() {
    const own = copy(this.own, this.name)
    const changed = !equal(own, this.earlier)
    if (changed && !equal(this.value, this.earlier)) {
      throw badRequest(`${this.name} was changed both in the draft and outside`)
    }
    this.value = changed ? own : copy(this.value, this.name)
    this.own = this.earlier = 0
  }
}

export const inexactError = () =>
  badRequest('a number with more digits than JavaScript can hold cannot be changed or copied')

/** Call this before a function gets a member that is no draft. It may see rounded fractions, but no such integers. */
export function checkRead(holder: any, member: string) {
  if (isRounded(holder, member, unsafe)) throw inexactError()
}

/**
 * A draft of an object. The function that changes it sees a proxy. The draft records which members the function reads
 * and writes, so that the write depends only on what was read. An array counts as one member.
 */
export class Draft {
  /** The proxy of the running function, and the draft on which it works. */
  private lent?: Loan
  /** What was assigned; `undefined` if the member was deleted. */
  private written = new Map<string, Assigned | undefined>()
  private savedWrites?: Draft['written']
  private readonly read = new Set<string>()
  /** The members that the function has found absent. */
  private readonly missing = new Set<string>()
  private readonly drafts = new Map<string, Draft>()
  private readonly arrays = new Map<string, Assigned>()
  /** The function depends on every member, so the whole value is the condition. */
  dependsOnAll = false

  constructor(
    private readonly base: Obj,
    private readonly beforeWrite?: () => void,
  ) {}

  get proxy(): Obj {
    if (this.lent) return this.lent.proxy
    const proxy: Obj = new Proxy<Obj>(
      {},
      {
        get: (_, k) => (typeof k === 'symbol' ? undefined : lent.draft.get(k)),
        set: (_, k, v) => lent.draft.set(k, v),
        has: (_, k) => typeof k === 'string' && lent.draft.get(k) !== undefined,
        deleteProperty: (_, k) => lent.draft.delete(k),
        defineProperty: (_, k, d) => lent.draft.set(k, d.value),
        ownKeys: () => lent.draft.keys(),
        getOwnPropertyDescriptor: (_, k) => {
          const value = typeof k === 'string' ? lent.draft.get(k, true) : undefined
          return value === undefined ? undefined : { value, writable: true, enumerable: true, configurable: true }
        },
      },
    )
    const lent: Loan = { proxy, draft: this }
    this.lent = lent
    return proxy
  }

  private get(k: string, onlyOwn?: boolean): unknown {
    if (this.written.has(k)) return this.written.get(k)?.value
    if (!has(this.base, k)) {
      this.missing.add(k)
      return onlyOwn ? undefined : (Object.prototype as Obj)[k]
    }
    const v = this.base[k]
    if (isObject(v)) return getOrMake(this.drafts, k, () => new Draft(v, this.beforeWrite)).proxy
    checkRead(this.base, k)
    this.read.add(k)
    return Array.isArray(v) ? getOrMake(this.arrays, k, () => new Assigned(v, k)).value : v
  }

  private set(k: string | symbol, v: unknown): boolean {
    if (typeof k === 'symbol') throw badRequest('a key cannot be a symbol')
    if (v === undefined) return this.delete(k)
    this.beforeWrite?.()
    this.written.set(k, new Assigned(v, k))
    return true
  }

  private delete(k: string | symbol): boolean {
    if (typeof k === 'symbol') return true
    this.beforeWrite?.()
    if (has(this.base, k)) this.written.set(k, undefined)
    else {
      this.written.delete(k)
      this.missing.add(k)
    }
    return true
  }

  private keys(): string[] {
    this.dependsOnAll = true
    const all = new Set([...Object.keys(this.base), ...this.written.keys()])
    return [...all].filter(k => !this.written.has(k) || this.written.get(k))
  }

  /** Returns the members that were written, and those of arrays that were changed in place. */
  private changes(): Map<string, unknown> {
    const all = new Map([...this.written].map(([k, v]) => [k, v?.value]))
    for (const [k, { value }] of this.arrays) if (!all.has(k) && !equal(value, this.base[k])) all.set(k, value)
    return all
  }

  private get parts(): (Draft | Assigned | undefined)[] {
    return [...this.drafts.values(), ...this.arrays.values(), ...this.written.values()]
  }

  save() {
    this.savedWrites = new Map(this.written)
    for (const part of this.parts) part?.save()
  }

  /** Takes back the writes since the last `save`, or else all of them. The record of what was read stays. */
  restore() {
    this.written = new Map(this.savedWrites)
    for (const part of this.parts) part?.restore()
  }

  /** The function is over: see `Assigned`. The proxy that it may still hold becomes the app's own copy. */
  settle() {
    for (const part of this.parts) part?.settle()
    if (this.lent) this.lent.draft = new Draft(this.value())
    this.lent = undefined
  }

  get changed(): boolean {
    return this.changes().size > 0 || [...this.drafts].some(([k, d]) => !this.written.has(k) && d.changed)
  }

  /** Returns the value as it is with the changes. Parts without changes keep their reference. */
  value(): Obj {
    if (!this.changed) return this.base
    const result = { ...this.base }
    for (const [k, d] of this.drafts) put(result, k, d.value())
    for (const [k, v] of this.changes()) {
      if (v === undefined) delete result[k]
      else put(result, k, copy(v))
    }
    return result
  }

  /**
   * Adds the tests of what was read, and the writes. `path` is a JSON pointer to this object. If it `isReplaced`, its
   * own writes are left out.
   */
  addTo(patch: Patch, path: string, tested = false, isReplaced = false) {
    const test = (path: string, value: unknown) => {
      if (tested) return
      if (isInexact(value))
        patch.dependsOnRevision = true // a test would compare with the rounded number
      else patch.tests.push({ op: 'test', path, value })
    }
    const changes = isReplaced ? [] : [...this.changes()]
    // The function has seen that this is an object. Any step on a member confirms that, unless an array could have it.
    const used = [...this.read, ...this.drafts.keys(), ...changes.map(([k]) => k)]
    const missing = [...this.missing]
    if (!missing.length && used.every(k => /^(\d+|-)$/.test(k))) missing.push('') // only an object can lack a member
    if (this.dependsOnAll || missing.length > patch.absentLeft || missing.some(k => has(this.base, k))) {
      if (path) test(path, this.base)
      else patch.dependsOnRevision = true
      tested = true
    }
    for (const k of tested ? [] : missing) {
      patch.absentLeft--
      patch.tests.push({ op: 'absent', path: pointer(path, k) })
    }
    for (const k of this.read) test(pointer(path, k), unround(this.base, k))
    for (const [k, d] of this.drafts) d.addTo(patch, pointer(path, k), tested, isReplaced || this.written.has(k))
    for (const [k, value] of changes)
      patch.edits.push({ op: value === undefined ? 'remove' : 'add', path: pointer(path, k), value })
  }
}

const pointer = (path: string, k: string) => `${path}/${k.replace(/~/g, '~0').replace(/\//g, '~1')}`
