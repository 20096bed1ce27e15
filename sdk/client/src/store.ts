import { Answer } from './answer.js'
import { askInOrder } from './ask.js'
import { askAsWrite } from './ask.js'
import {
  type AddOptions,
  type AmountFor,
  type AppendOptions,
  type FieldAt,
  type ItemsFor,
  operation,
  type Path,
  type PathOption,
  type TxOperations,
  type UpdateFor,
  type Verb,
} from './atomic.js'
import type { CallOptions, Traits } from './call.js'
import { Claim } from './claim.js'
import { now } from './clock.js'
import type { Core } from './core.js'
import { badRequest, ConclaveError, checkPrefix } from './errors.js'
import type { Item, Items } from './items.js'
import { checkJSON, copy, equal, exactNumber, freeze, isContainer, kind, type Obj, put } from './json.js'
import { type KeyDraft, keyExists, type SetOptions } from './key-draft.js'
import { checkOptions, ofVerb, ofWrite } from './known-options.js'
import type { Guard, HeldLock, LockOptions, Locks } from './lock.js'
import { type Action, can, warnIfHidden } from './rights.js'
import type { ClaimOf, KeyOf, LockOf, PrefixOf } from './room-type.js'
import { type Tally, type TallyOptions, watchTally } from './tally.js'
import { type Place, placeId, placeOf, type Transaction } from './transaction.js'
import { type Tx, txArguments } from './tx.js'
import { precondition, type WhileOption } from './while.js'

/** Return this from the function of `change` to delete the key. Returning `undefined` changes nothing. */
export const DELETE: unique symbol = Symbol.for('conclave.delete')

/** What the function of `change` gets: a draft that it may change, or a value like a number that it replaces. */
// biome-ignore lint/suspicious/noConfusingVoidType: a function that changes its draft returns nothing
export type Changer<V> = (value: V) => V | typeof DELETE | void

/** What the function of `fenced` gets. */
export interface FencedLock<S extends object> extends HeldLock {
  /** The store as the lock's holder. It has no claims. After a loss, all its writes reject with `stale_fence`. */
  readonly store: Store<S>
  /** Returns another store of the room, whose writes also carry the fence. */
  storeNamed<T extends object = Record<string, any>>(name: string): Store<T>
}

/** One store of a room: named values that everybody in the room shares. */
export class Store<S extends object> {
  private state?: { version: number; value: Readonly<S> }
  private hasLists?: boolean

  /** @internal */
  constructor(
    protected readonly core: Core,
    protected readonly locks: Locks,
    private readonly storeName: string,
    private readonly defaults?: Partial<S>,
    private readonly guards?: Guard[],
  ) {
    if (!storeName || typeof storeName !== 'string')
      throw badRequest(`${JSON.stringify(storeName)} is not the name of a store; the room itself is the default one`)
  }

  /** Returns the place of a key that the local copy knows about. */
  private at(key: string): Place {
    return this.core.watch.checkKey(placeOf(this.storeName, key))
  }

  /** Returns a value of the local copy, or its default. An equal value always has the same reference. */
  get<K extends KeyOf<S>>(key: K): S[K] {
    const { running } = this.core.writer
    const value = running ? running.peek(this.at(key)) : this.core.value(placeId(this.at(key)))
    if (value === undefined) warnIfHidden(this.core, this.storeName, key)
    return (value === undefined ? this.defaults?.[key] : value) as S[K]
  }

  /**
   * Reports whether the policy allows this client an action, as in `can('create', 'buzzer')` or `can('end')`. It is a
   * hint for the page, and the servers still decide. It follows the role, the token, the policy and the keys of a
   * rule's `while`, but does not judge values or quotas. Whatever the local copy cannot know counts as allowed.
   *
   * @param name - The key, topic or role that the action is about. Without it, any one is enough.
   */
  can(action: Action, name?: string): boolean {
    return can(this.core, this.storeName, action, name)
  }

  /** Calls the listener whenever a result of `can` may have changed. Returns a function that ends this. */
  onRights(listener: () => void): () => void {
    const stops = [...new Set(['rights', 'store default', `store ${this.storeName}`])].map(e => this.core.on(e, listener))
    return () => stops.forEach(stop => stop())
  }

  /**
   * Fetches the current value of a key from the servers, or returns its default if the key is absent. The result
   * includes every write that was acknowledged before the call. Unlike `get`, it also works for unwatched keys.
   */
  read<K extends KeyOf<S>>(key: K): Promise<S[K]> {
    return this.attempt(async () => {
      const at = placeOf(this.storeName, key)
      const found = await askInOrder(this.core, { do: 'get', ...at }).catch((e: ConclaveError) => {
        if (e.code !== 'no_session') throw e // an observer's room may be empty
      })
      return (found?.entry ? found.entry.value : this.defaults?.[key]) as S[K]
    })
  }

  /**
   * Returns the whole store as an object, with the defaults. It is the same object until something changes. It throws
   * if the option `watch` selects only a part of the store.
   */
  getState(): Readonly<S> {
    const { running } = this.core.writer
    const version = this.core.versions.get(this.storeName) ?? 0
    if (!running && this.state?.version === version) return this.state.value
    const state: Obj = { ...this.defaults }
    const items = this.list('')
    if (running) {
      for (const key of [...Object.keys(state), ...items.map(i => i.key)]) this.lazily(state, key, key)
      return state as S
    }
    for (const { key, value } of items) put(state, key, value)
    const old = this.state?.value as Obj | undefined
    const [keys, before] = [Object.keys(state), Object.keys(old ?? {})]
    const same = old && keys.length === before.length && keys.every((k, i) => k === before[i] && state[k] === old[k])
    this.state = { version, value: (same ? old : state) as S }
    return this.state.value
  }

  /** `JSON.stringify` writes the state, for example when an app keeps this object in Redux. */
  toJSON(): Readonly<S> {
    return this.getState()
  }

  /**
   * Returns the entries whose keys begin with a prefix, the oldest first. It is the same list until it changes.
   *
   * Keys that are created in the same revision are sorted by name. That applies to one `transact`, and can apply to a
   * burst of more than ten new keys, or more than 200 with `deadline: Infinity`.
   */
  entries<P extends PrefixOf<S>>(prefix: P): Items<S, P> {
    if (this.core.writer.running) {
      return this.list(prefix).map(item => this.lazily(item, 'value', item.key)) as readonly Item[] as Items<S, P>
    }
    const { lists, freshLists, prefixLengths } = this.core
    const start = placeId({ store: this.storeName, key: prefix })
    const old = lists.get(start)
    this.hasLists = true
    if (freshLists.has(old!)) return old as Items<S, P>
    const before = new Map(old?.map(i => [i.key, i]))
    const items = this.list(prefix).map(item => {
      const i = before.get(item.key)
      return i && i.value === item.value && equal(i, item) ? i : item
    })
    if (!items.length) warnIfHidden(this.core, this.storeName, prefix, true)
    const same = old && items.length === old.length && items.every((item, i) => item === old[i])
    const list = same ? old : lists.set(start, items)
    freshLists.add(list)
    prefixLengths.add(start.length)
    return list as Items<S, P>
  }

  /** Lists entries. A function of `change` or `transact` gets them without its own writes, unless it asks for those. */
  private list(prefix: string, withOwnWrites = false): Item[] {
    const { core, storeName: store } = this
    core.watch.checkKey({ store, key: `${checkPrefix(prefix)}*` })
    const { entries, byAge } = core.replica
    const { running } = core.writer
    const start = placeId({ store, key: prefix })
    const places = [...core.replica.placesUnder(start), ...(running?.keys.keys() ?? []), ...core.shown.keys()]
    return [...new Set(places.filter(place => place.startsWith(start)))]
      .sort(byAge)
      .map((place): Item => {
        const key = place.slice(store.length + 1)
        const entry = entries.get(place)
        const { by, at } = entry ?? { by: { kind: 'peer', peer: core.self } }
        const draft = running ? running.keys.get(place) : core.writer.overlay(place)
        const expires_at = draft ? draft.expiry(now() + core.connection.ahead) : entry?.expires_at
        const pending = withOwnWrites ? running?.valueNow({ store, key }) : running?.valueBefore({ store, key })
        return { key, value: running ? pending : core.value(place), by, at, ...(expires_at && { expires_at }) }
      })
      .filter(item => item.value !== undefined)
  }

  /** Gives an object a field with the value of a key. The running transaction depends on the key only if it is read. */
  private lazily<T extends object>(holder: T, field: string, key: string): T {
    const { writer } = this.core
    const tx = writer.running!
    const at = { store: this.storeName, key }
    const value = tx.valueBefore(at)
    const get = () => {
      if (writer.running === tx) tx.peek(at)
      return value === undefined ? this.defaults?.[key as KeyOf<S>] : freeze(value)
    }
    return Object.defineProperty(holder, field, { get, enumerable: true, configurable: true })
  }

  /** Calls the listener soon, and after every change of the key. Returns a function that ends this. */
  subscribe<K extends KeyOf<S>>(key: K, listener: (value: S[K]) => void): () => void {
    const place = placeId(this.at(key))
    return this.listen(`key ${place}`, () => listener(this.get(key)))
  }

  /**
   * Calls the listener soon, and after every change of the store. If the app uses `entries`, their `by` and `at`
   * count as well.
   */
  subscribeAll(listener: () => void): () => void {
    const stops = [
      this.listen(`store ${this.storeName}`, listener),
      this.core.on(`metadata ${this.storeName}`, () => this.hasLists && listener()),
    ]
    return () => stops.forEach(stop => stop())
  }

  /**
   * Subscribes to the counts by value of the keys that begin with a prefix, such as `{ pizza: 6120, soup: 3880 }`. The
   * servers count, so the keys need not be watched. It needs the `read` permission for the whole prefix, or
   * `tally` for exactly this prefix. A refusal goes to `onError`.
   *
   * @param listener - Gets the first counts and then updates, at most a few per second. It gets `undefined` while the
   * policy hides the counts.
   * @param options - With `{ by: 'item' }`, keys such as `up/USER/ITEM` are counted by item instead.
   * @returns A function that ends the subscription.
   */
  onTally(prefix: PrefixOf<S>, listener: (tally: Tally | undefined) => void, options?: TallyOptions): () => void {
    checkOptions('onTally', options, 'by')
    return watchTally(this.core, { store: this.storeName, prefix, by: options?.by }, listener)
  }

  private listen(topic: string, listener: () => void) {
    let first = true
    const call = () => {
      first = false
      listener()
    }
    const stop = this.core.on(topic, call)
    queueMicrotask(() => first && call())
    return () => {
      first = false
      stop()
    }
  }

  /**
   * Writes a value, whatever is there. Use `change` if the new value depends on the old one.
   *
   * If several waiting calls set the same key, the client may send only the last value. If that is accepted, they all
   * succeed, and the policy never sees the earlier values.
   */
  set<K extends KeyOf<S>>(key: K, value: S[K], options: SetOptions & CallOptions & WhileOption<S> = {}): Promise<void> {
    return this.attempt(async () => {
      const own = copy(value, key)
      checkOptions('set', options, `ttl bind absent ${ofWrite}`)
      checkJSON(options)
      if (options.absent) this.at(key)
      const how = { ...options, while: undefined }
      const run = (tx: KeyDraft) => (options.absent && tx.isTaken()) || tx.set(own, how)
      const taken = await this.write(key, run, options, !options.absent)
      if (taken) throw keyExists(key)
    })
  }

  /** Deletes a key. */
  delete<K extends KeyOf<S>>(key: K, options?: CallOptions & WhileOption<S>): Promise<void> {
    return this.attempt(() => {
      checkOptions('delete', options, ofWrite)
      return this.write(key, tx => tx.delete(), options, true)
    })
  }

  /**
   * Changes a value by a function, which changes the draft that it gets or returns another value. Nobody's update is
   * lost: if somebody else has changed what the function has read, it runs again. So it must not have other effects.
   * To delete the key, return `DELETE`. If many people change one value at once, use `add` or `append` instead.
   */
  change<K extends KeyOf<S>>(key: K, change: Changer<S[K]>, options?: CallOptions & WhileOption<S>): Promise<void> {
    const run = (tx: KeyDraft) => {
      this.at(key)
      const before = tx.result()
      const old = tx.get()
      const returned = refusePromise(change(old as S[K]))
      if (returned === DELETE) return tx.delete(true)
      // If the stored number was rounded, the same double is another value.
      if (returned === undefined || (returned === old && !exactNumber(tx.entry!, 'value'))) return
      if (!equal(before, tx.result()))
        throw badRequest(`the function has changed ${key} and returned another value; do one of them`)
      // `votes => delete votes.ada` returns true, which is hardly meant as the new value.
      if (old != null && returned !== null && kind(old) !== kind(returned)) {
        throw badRequest(
          `the function has returned a value of type ${kind(returned)} for ${key}, which is of type ${kind(old)}; use set`,
        )
      }
      tx.assign(returned, true)
    }
    return this.attempt(() => {
      checkOptions('change', options, ofWrite)
      return this.write(key, run, options)
    })
  }

  /**
   * Adds to a number, starting from the key's default or 0. The servers compute it, so any number of people can add at
   * once without a conflict. Resolves to this call's own sum. That is `NaN` if the caller may not read the key, or if
   * it is an integer that JavaScript would round.
   */
  add<K extends KeyOf<S>, P extends Path = []>(
    key: K,
    by: AmountFor<FieldAt<S[K], P>>,
    options?: AddOptions<P> & CallOptions & WhileOption<S>,
  ): Promise<number> {
    return this.atomic('add', key, by, options)
  }

  /** Appends items to a list, starting from the key's default or `[]`. Like `add`, it is computed by the servers. */
  append<K extends KeyOf<S>, P extends Path = []>(
    key: K,
    items: ItemsFor<FieldAt<S[K], P>>,
    options?: AppendOptions<P> & CallOptions & WhileOption<S>,
  ): Promise<void> {
    return this.atomic('append', key, items, options)
  }

  /** Removes all items from a list that equal one of these. Like `add`, it is computed by the servers. */
  remove<K extends KeyOf<S>, P extends Path = []>(
    key: K,
    items: ItemsFor<FieldAt<S[K], P>>,
    options?: PathOption<P> & CallOptions & WhileOption<S>,
  ): Promise<void> {
    return this.atomic('remove', key, items, options)
  }

  /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
  update<K extends KeyOf<S>>(key: K, fields: UpdateFor<S[K]>, options?: CallOptions & WhileOption<S>): Promise<void> {
    return this.atomic('update', key, fields, options)
  }

  private atomic<T>(verb: Verb, key: string, operand: unknown, options?: CallOptions): Promise<T> {
    return this.attempt(async () => {
      const at = placeOf(this.storeName, key)
      checkOptions(verb, options, `${ofVerb[verb]} ${ofWrite}`)
      const op = operation(verb, operand, { ...options, while: undefined })
      const fence = this.heldFences().get(placeId(at))
      const run = (tx: Transaction): unknown => tx.add(tx.key(at, fence).compute(op))
      const value = await this.enqueue(run, options, { isAtomic: true })
      return (verb === 'add' ? (value ?? Number.NaN) : undefined) as T
    })
  }

  private write<T>(key: string, run: (key: KeyDraft) => T, options?: CallOptions, isBlind?: boolean): Promise<T> {
    return this.attempt(() => {
      const at = placeOf(this.storeName, key)
      const place = placeId(at)
      const fence = this.heldFences().get(place)
      return this.enqueue(tx => run(tx.key(at, fence)), options, { overwrites: isBlind ? place : undefined })
    })
  }

  /** Puts a write of the app into the queue, under this handle's locks and the option `while`. */
  protected enqueue<T>(run: (tx: Transaction) => T, options?: CallOptions & { while?: unknown }, traits?: Traits) {
    const how = { ...options, defaultDeadline: options?.defaultDeadline ?? this.core.defaultDeadline }
    return this.core.writer.call(run, how, {
      ...traits,
      guards: this.guards,
      precondition: precondition(options?.while, key => this.at(key), this.core),
    })
  }

  /** Returns the fences that writes carry now, by place. It throws if this is the handle of a lock that has ended. */
  private heldFences() {
    const fences = new Map(this.core.heldFences)
    for (const { at, fence, loss, hasEnded } of this.guards ?? []) {
      if (hasEnded) throw loss ?? new ConclaveError('stale_fence', `the lock of ${at.key} is no longer held`)
      fences.set(placeId(at), fence)
    }
    return fences
  }

  /** Every promise that the app gets is an Answer. What is thrown at once becomes its error. */
  protected attempt<T>(make: () => Promise<T>): Promise<T> {
    return Answer.of(
      (resolve, reject) => void make().then(resolve, reject),
      e => this.core.report(e),
    )
  }

  /**
   * Changes several keys together, or none. The function gets a draft of the store and runs again if somebody else has
   * changed what it has read. The promise has what it returned. `Object.keys(state)` makes the transaction depend on
   * the whole store. The second argument has the atomic operations, lists and deletes prefixes, and writes with `bind`
   * or `ttl`. If the function throws, the call rejects with that error once the servers have confirmed what it read.
   */
  transact<T>(
    change: (state: S, tx: Readonly<Tx<S> & TxOperations<S>>) => T,
    options?: CallOptions & WhileOption<S>,
  ): Promise<T> {
    return this.attempt(() => {
      checkOptions('transact', options, ofWrite)
      const fences = this.heldFences()
      const run = (tx: Transaction) => {
        const list = (prefix: string) => this.list(prefix, true)
        const [state, more] = txArguments(this.core, tx, this.storeName, this.defaults ?? {}, fences, list)
        const result = refusePromise(refuseGenerator(change)(state as S, more as Tx<S> & TxOperations<S>))
        return isContainer(result) ? copy(result) : result
      }
      return this.enqueue(run, options)
    })
  }

  /** The claim of a key: only one person has it at a time. This does not take it: `take` does. */
  claim(key: ClaimOf<S>): Claim<S>
  claim(key: ClaimOf<S>, options?: unknown): Claim<S> {
    checkOptions('claim', options, '')
    if (this.guards) throw badRequest('the handle of a lock has no claims; use the room')
    const { core } = this
    const at = this.at(key)
    return core.claims.get(placeId(at)) ?? core.claims.set(placeId(at), new Claim(core, at, make => this.attempt(make)))
  }

  /**
   * Waits for the lock of a key, runs the function, and releases the lock. The function gets a store whose writes to
   * any key are applied only while the lock is held. Nothing else can write the locked key, not even this room. If the
   * lock is lost, `signal` aborts and the call rejects with `stale_fence`.
   *
   * If Chromium freezes a background tab that holds a lock or waits for one, the client disconnects, so that nobody
   * waits for it. A waiter asks again when it wakes.
   *
   * The servers keep the lock while this peer is in the room. Locks are not reentrant: take further ones through the
   * handle, which refuses a key that it already holds.
   */
  fenced<T>(key: LockOf<S>, work: (lock: FencedLock<S>) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    const { core, locks, storeName, defaults } = this
    const run = (lock: HeldLock, guard: Guard) => {
      const guards = [...(this.guards ?? []), guard]
      const store = new Store(core, locks, storeName, defaults, guards)
      const storeNamed = (name: string) =>
        name === storeName ? store : new Store(core, locks, name, undefined, guards)
      return work({ ...lock, store, storeNamed } as FencedLock<S>)
    }
    return this.attempt(() =>
      locks.use(this.toLock('fenced', key, work, options), run, options, false).then(refuseGenerator),
    )
  }

  /**
   * Like `fenced`, which you should prefer. Here, all writes of the locked key through this room carry the fence, even
   * those of unrelated code, and writes of other keys do not. It also rejects with `stale_fence` if the lock is lost.
   */
  lock<T>(key: LockOf<S>, work: (lock: HeldLock) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    return this.attempt(() =>
      this.locks.use(this.toLock('lock', key, work, options), lock => work(lock), options, true).then(refuseGenerator),
    )
  }

  /**
   * Takes a lock away from its holders, which needs the `break` permission. Reports whether anybody held it. With the
   * `fence` of a holder from `lockOf`, it ends only that grant, so a late call does not hit the next holder.
   * A `fence` of `undefined` is refused, so check first that there is a holder.
   */
  breakLock(key: LockOf<S>, options?: { fence: number }): Promise<boolean> {
    return this.attempt(async () => {
      checkOptions('breakLock', options, 'fence')
      if (this.guards) throw badRequest('the handle of a lock cannot break locks; use the room')
      try {
        const at = placeOf(this.storeName, key)
        await askAsWrite(this.core, { do: 'release', ...at, break: true, fence: options?.fence })
        return true
      } catch (e) {
        if ((e as ConclaveError).code !== 'not_holder') throw e
        return false
      }
    })
  }

  private toLock(call: string, key: string, work: object, options: LockOptions): Place {
    checkOptions(call, options, 'wait signal')
    refuseGenerator(work)
    const at = this.at(key)
    const isHeld = this.guards?.some(g => placeId(g.at) === placeId(at))
    if (isHeld) throw badRequest(`the lock of ${key} is already held here`)
    return at
  }

  /** Who holds the lock of a key, and how many wait. */
  lockOf(key: LockOf<S>) {
    return this.core.replica.locks.get(placeId(this.at(key)))
  }
}

/** The body of a generator would run only after the lock or the transaction has ended. */
function refuseGenerator<F>(work: F): F {
  if (/Generator/.test(Object(work)[Symbol.toStringTag])) throw badRequest('the function must not be a generator, or return one')
  return work
}

function refusePromise<T>(returned: T): T {
  if (typeof (returned as PromiseLike<unknown> | undefined)?.then !== 'function') return returned
  void Promise.resolve(returned).catch(() => undefined)
  throw badRequest('the function that changes the state must not be async, or write elsewhere')
}
