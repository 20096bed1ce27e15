import { checkRemoval, initialFor, predict } from './atomic.js'
import type { CallOptions } from './call.js'
import { Assigned, checkRead, Draft, type Patch } from './draft.js'
import { badRequest, ConclaveError } from './errors.js'
import { byteLength, copy, equal, isObject, isRounded, type Obj } from './json.js'
import type { Entry } from './replica.js'
import { type Place, refuseLate, type Transaction } from './transaction.js'
import { warnOfShortTtl } from './ttl.js'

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

/**
 * The usual length of a test in JSON. All conditions together may be as long as the tests that one patch may have.
 * Beyond that, revisions keep a transaction that reads much within the limits of size and work.
 */
const testLength = 40
/** How long the conditions may become through the values of `while`. */
const maxComparedLength = 1 << 18

/** A key within a transaction: what the functions have read of it, and what they have written. */
export class KeyDraft {
  /** The fence of the lock under which the key is written. */
  fence?: number
  private written?: 'set' | 'changed' | 'deleted'
  private options: SetOptions & CallOptions = {}
  private read = false
  /** The option `while` names the key. Its condition is never left out, and always needs the right to read. */
  isInWhile = false
  /** A function has read the key through the room, not through its draft. */
  peeked = false
  /** A function depends on the entry being there, whatever its value. */
  private foundTaken = false
  /** A function depends on the peer to which the entry is bound, which can change while the value stays. */
  private hasReadBinding = false
  private draft?: Draft
  /** What was written, or read of a value that is not an object. */
  private value?: Assigned
  /** The atomic operations of the running function. They apply after all other writes of the transaction. */
  private atomics: Obj[] = []
  /** The number of atomic operations of all functions. */
  private computations = 0
  /** The value on which they work. */
  private beforeAtomics: unknown
  /** By the local copy, the servers will refuse one of the atomic operations. */
  expectsRefusal = false
  /** The expected value after earlier functions that made atomic operations. */
  private predicted?: { value: unknown }
  /** How earlier functions have written the key. */
  private writtenBefore?: KeyDraft['written']
  /** A function has assumed the outcome of an earlier one. The result can be shown, but not sent. */
  isGuess = false

  constructor(
    readonly place: Place,
    public entry: Entry | undefined,
    private readonly fallback: unknown,
    private readonly tx: Transaction,
  ) {}

  /** Returns a function that takes back all writes from now on. It keeps the record of what was read. */
  checkpoint(): () => void {
    const { entry, draft, value, written, writtenBefore, options, fence } = this
    const { predicted, computations, expectsRefusal } = this
    draft?.save()
    value?.save()
    return () => {
      this.entry = entry
      this.draft ??= draft
      this.value = value
      this.written = written
      this.writtenBefore = writtenBefore
      this.options = options
      this.predicted = predicted
      this.computations = computations
      this.expectsRefusal = expectsRefusal
      this.fence = fence
      this.atomics = []
      value?.restore()
      this.draft?.restore()
      this.draft?.settle()
    }
  }

  /** The value before the transaction. */
  private get old() {
    return this.entry ? this.entry.value : this.fallback
  }

  /** Notes an atomic operation, and returns it as it is sent. */
  compute(own: Obj): Obj {
    const op = { initial: initialFor(own, this.fallback), ...own, ...this.place, fence: this.fence }
    if (own.do === 'remove') checkRemoval(own, this.old)
    if (this.atomics.push(op) === 1) this.beforeAtomics = this.ownResult()
    this.computations++
    return op
  }

  /** About how many bytes the servers compute for the atomic operations. */
  get work() {
    return this.computations && this.computations * byteLength(JSON.stringify([this.result()]))
  }

  private refuseAfterAtomic() {
    if (this.atomics.length) throw badRequest(`${this.place.key} cannot be used after an atomic operation on it`)
  }

  /** Call this before any use of the key that is not an atomic operation. */
  adoptPrediction() {
    this.refuseAfterAtomic()
    if (!this.predicted) return
    const { value } = this.predicted
    this.predicted = undefined
    this.isGuess = true
    if (value !== undefined) this.assign(value)
  }

  get(): unknown {
    this.tx.hasRead = true
    this.adoptPrediction()
    if (this.written === 'deleted' && this.writtenBefore === 'deleted' && this.fallback !== undefined) {
      // This function starts from the default, as it would after the response to the delete.
      this.written = this.writtenBefore = this.entry = this.draft = undefined
      this.isGuess = true
    }
    const { entry, old } = this
    // After the delete of a prefix, a key with a default reads as absent only if it had an entry.
    this.read ||= this.written === 'deleted' && this.fallback !== undefined
    if (!this.written) {
      const beforeWrite = () => {
        refuseLate()
        this.refuseAfterAtomic()
      }
      if (entry && isObject(old)) return (this.draft ??= new Draft(old, beforeWrite)).proxy
      this.read = true
      if (entry) checkRead(entry, 'value')
      if (old !== undefined) this.value ??= new Assigned(old, this.place.key)
    }
    return this.value?.value
  }

  /** Reports whether the key exists. If so, the servers must confirm it, since the local copy may be behind. */
  isTaken(): boolean {
    this.adoptPrediction()
    if (this.entry && !this.written) this.foundTaken = true
    return this.exists
  }

  set(value: unknown, options: SetOptions & CallOptions) {
    this.adoptPrediction()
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
    this.adoptPrediction()
    this.read ||= dependOnAll
    if (this.written !== 'set') this.written = this.entry && this.written !== 'deleted' ? 'changed' : 'set'
    this.value = new Assigned(value, this.place.key)
  }

  delete(dependOnAll = false) {
    this.adoptPrediction()
    this.read ||= dependOnAll
    this.written = 'deleted'
    this.value = undefined
    this.options = {}
  }

  /** The function is over: see `Assigned`. With `hasOperations`, it has also made operations that are never merged. */
  settle(hasOperations: boolean) {
    // A policy may allow only the creation. Merged with it, a second write would pass, and its operations too.
    this.isGuess ||= hasOperations && !this.entry && this.writtenBefore === 'set'
    this.writtenBefore = this.written
    // An array is no proxy, so a change of one shows only now.
    if (this.atomics.length && !equal(this.beforeAtomics, this.ownResult())) this.refuseAfterAtomic()
    this.draft?.settle()
    this.value?.settle()
    if (this.atomics.length) this.predicted = { value: this.result() }
    this.atomics = []
  }

  get exists() {
    return this.result() !== undefined
  }

  /** When the entry will expire, if the write is applied at this time. */
  expiry(time: number): string | undefined {
    const { ttl } = this.options
    return this.written !== 'set' ? this.entry?.expires_at : ttl ? new Date(time + ttl).toJSON() : undefined
  }

  /** The time to live with which an earlier function has set the key, if one has. */
  get writtenTtl(): number | undefined {
    if (this.written !== 'set') return undefined
    return this.options.ttl ?? ((this.options as Obj).ttl_ms as number | undefined) ?? Infinity
  }

  /** Reports whether the entry is bound to a peer. The transaction depends on the answer. */
  isBoundTo(peer: string | undefined, self = peer): boolean {
    this.adoptPrediction()
    this.read = this.hasReadBinding = true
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
    let value = this.predicted ? this.predicted.value : this.ownResult()
    for (const op of this.atomics) {
      const next = predict(op, value === undefined ? op.initial : value)
      if (next !== undefined) value = next
      else this.expectsRefusal ||= op.do !== 'remove'
    }
    return value
  }

  /** The value before the atomic operations. */
  private ownResult(): unknown {
    if (this.draft && !this.written) return this.draft.value()
    const value = this.written || this.changedInPlace ? this.value?.value : this.entry?.value
    return value && copy(value)
  }

  /**
   * Reports whether the condition on an entry is its value, and not its revision. For `while`, writing the same value
   * again is no change. But the servers compare all digits, and would not recognize a number that was rounded here.
   */
  private comparesValue(ifs: Obj[]): boolean {
    const entry = this.entry!
    if (!entry.rev) return true // the write that makes it is still under way
    if (!this.isInWhile || this.hasReadBinding || isRounded(entry, 'value')) return false
    return JSON.stringify([ifs, entry.value]).length < maxComparedLength
  }

  /** Adds the operation of this key to `then`, or to `ifs` if the functions have only read it. */
  encode(ifs: Obj[], then: Obj[], peeks: Obj[], absentLeft: number) {
    const { entry, draft, options, fence, written, changedInPlace } = this
    const value = this.value?.value
    const unchanged = !entry ? { absent: true } : this.comparesValue(ifs) ? { value: entry.value } : { rev: entry.rev }
    // Only a patch can have tests. Any other write depends on the whole entry, if a function has seen it.
    const dependsOnRevision = this.read || this.peeked || !!(written && draft)
    const patch: Patch = { tests: [], edits: [], dependsOnRevision, absentLeft }
    draft?.addTo(patch, '', patch.dependsOnRevision)
    if (this.isInWhile) ifs.push({ ...this.place, ...unchanged })
    if (!written && !changedInPlace) {
      if (this.isInWhile) return
      const { tests } = patch
      const fits = tests.length && JSON.stringify([ifs, tests]).length < testLength * absentLeft
      if (fits && !patch.dependsOnRevision) ifs.push({ ...this.place, tests })
      else if (this.read || draft) ifs.push({ ...this.place, ...unchanged })
      else if (this.foundTaken && !this.peeked) ifs.push({ ...this.place, exists: true })
      else if (this.peeked) (this.foundTaken ? ifs : peeks).push({ ...this.place, ...unchanged })
      return
    }
    if (this.foundTaken) ifs.push({ ...this.place, exists: true })
    const rest = { ...this.place, if: patch.dependsOnRevision ? unchanged : undefined, fence }
    if (!written && draft) {
      then.push({ do: 'patch', ops: [...patch.tests, ...patch.edits], ...rest })
    } else if (written === 'deleted') {
      then.push({ do: 'delete', ...rest })
    } else if (entry && written !== 'set') {
      then.push({ do: 'patch', ops: [{ op: 'replace', path: '', value }], ...rest })
    } else {
      const { ttl, absent, deadline, defaultDeadline, optimistic, ...others } = options
      warnOfShortTtl(ttl)
      then.push({ do: 'put', value, ttl_ms: ttl, ...others, ...rest })
    }
  }
}
