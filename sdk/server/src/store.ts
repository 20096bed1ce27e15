import {
  type AddOptions,
  type AmountFor,
  type AppendOptions,
  DELETE,
  type Entry,
  type FieldAt,
  type ItemsFor,
  type KeyOf,
  type LockOf,
  type Path,
  type PathOption,
  type PrefixOf,
  type TxOperations,
  type UpdateFor,
} from '@conclave/client'
import type { RoomApi, RoomOptions } from './api.js'
import { badRequest, hasCode, refuseGenerator, segment } from './input.js'
import { type Holding, hold, type LockHolder, type LockOptions, lockPath, withLock } from './lock.js'
import { hasRoundedInteger, WatchedValue } from './numbers.js'
import { type Checked, checkOptions } from './options.js'
import type { ServerRoom } from './room.js'
import {
  atomicOperation,
  putOperation,
  revCondition,
  type RevOption,
  type ServerTx,
  type SetOptions,
  storeOf,
  type StoreOption,
  transact,
  type Under,
} from './transaction.js'

/** A lock, for the time that the function of `fenced` or `lock` runs. */
export interface HeldLock<S extends object> {
  /** The fencing token. It grows with each grant, so another system can reject the writes of an earlier holder. */
  readonly fence: number
  /** Aborts when the lock is lost. */
  readonly signal: AbortSignal
  /** The store as the lock's holder. Write through it: after a loss, that fails with `stale_fence`. */
  readonly store: ServerStore<S>
  /** Returns the lock's room. Every change through it, such as `end` or `removePeer`, depends on the lock. */
  room<T extends object = Record<string, any>>(): ServerRoom<T>
  /**
   * Returns another room, whose changes depend on this lock too. The token must be for both rooms. That room's
   * `no_session` says nothing about the lock.
   */
  room<T extends object = Record<string, any>>(name: string, options?: RoomOptions & { store?: never }): ServerRoom<T>
  /** With `store`, it returns that store of the room. */
  room<T extends object = Record<string, any>>(name: string, options?: RoomOptions & StoreOption): ServerStore<T>
}

/** Lets `await using` release a lock. It needs no `lib` setting from a project that does not use that syntax. */
type ReleasedAtScopeEnd = SymbolConstructor extends { readonly asyncDispose: infer Key extends symbol }
  ? Record<Key, () => Promise<void>>
  : unknown

/** A lock from `acquire`. It is renewed, and keeps the process running, until it is released or lost. */
export type AcquiredLock<S extends object> = HeldLock<S> &
  ReleasedAtScopeEnd & {
    /** Releases the lock. Rejects with `not_holder` if it was lost before. Further calls only wait for the first. */
    release(): Promise<void>
  }

/** Compilers use the registered symbol where the runtime has none. */
const asyncDispose: symbol = Object(Symbol).asyncDispose ?? Symbol.for('Symbol.asyncDispose')

/** One store of a room. Every read is linearizable, and every write is applied at most once. */
export class ServerStore<S extends object = Record<string, any>> {
  readonly #api: RoomApi
  readonly #name: string
  /** `ServerRoom` extends this class, so this module cannot import it. */
  readonly #roomOf: (api: RoomApi) => ServerRoom<any>

  /** @internal */
  constructor(api: RoomApi, name: string, roomOf: (api: RoomApi) => ServerRoom<any>) {
    this.#api = api
    this.#name = name
    this.#roomOf = roomOf
  }

  /** Returns a value, or `undefined` if the key is absent or the room has no session. */
  async get<K extends KeyOf<S>>(key: K): Promise<S[K] | undefined> {
    return (await this.entry(key))?.value
  }

  /** Like `get`, with the entry's version, author and time. */
  entry<K extends KeyOf<S>>(key: K): Promise<Entry<S[K]> | undefined> {
    return this.#api.entry(this.#name, key) as Promise<Entry<S[K]> | undefined>
  }

  /** Lists the entries with a prefix, oldest first. They are all of one revision. */
  async entries<P extends PrefixOf<S>>(prefix: P): Promise<Entry<S[Under<S, P>]>[]> {
    return (await this.#api.entries(this.#name, prefix)).items as Entry<S[Under<S, P>]>[]
  }

  /** Writes a value, whatever is there. Use `change` if the new value depends on the old one. */
  async set<K extends KeyOf<S>, O = unknown>(key: K, value: S[K], options?: Checked<SetOptions, O>): Promise<void> {
    checkOptions('set', options, ['ttl', 'absent', 'ifRev'])
    await this.#api.write(putOperation(this.#name, key, value, options))
  }

  /** Deletes a key, if it exists. With `ifRev`, it must have that revision. */
  async delete<O = unknown>(key: KeyOf<S>, options?: Checked<RevOption, O>): Promise<void> {
    checkOptions('delete', options, ['ifRev'])
    await this.#api.write({ do: 'delete', store: this.#name, key, if: revCondition(options) })
  }

  /**
   * Adds to a number without conflicts, starting from `initial` or 0. Returns the sum, or `NaN` without `read`
   * or for an integer that JavaScript would round. With `ttl`, each call restarts the entry's TTL.
   */
  async add<K extends KeyOf<S>, P extends Path = [], O = unknown>(
    key: K,
    by: AmountFor<FieldAt<S[K], P>>,
    options?: Checked<AddOptions<P> & { initial?: S[K] } & Pick<SetOptions, 'ttl' | 'ifRev'>, O>,
  ): Promise<number> {
    const result = await this.#compute('add', key, by, options)
    return result.value === undefined || hasRoundedInteger(result) ? Number.NaN : (result.value as number)
  }

  /** Appends items to a list without conflicts, starting from `initial` or `[]`. */
  async append<K extends KeyOf<S>, P extends Path = [], O = unknown>(
    key: K,
    items: ItemsFor<FieldAt<S[K], P>>,
    options?: Checked<AppendOptions<P> & { initial?: S[K] } & RevOption, O>,
  ): Promise<void> {
    await this.#compute('append', key, items, options)
  }

  /** Removes all items from a list that equal one of these. */
  async remove<K extends KeyOf<S>, P extends Path = [], O = unknown>(
    key: K,
    items: ItemsFor<FieldAt<S[K], P>>,
    options?: Checked<PathOption<P> & { initial?: S[K] } & RevOption, O>,
  ): Promise<void> {
    await this.#compute('remove', key, items, options)
  }

  /** Sets some fields of an object, and keeps the others. It appends a list to a list, and replaces anything else. */
  async update<K extends KeyOf<S>, O = unknown>(
    key: K,
    fields: UpdateFor<S[K]>,
    options?: Checked<{ initial?: S[K] } & RevOption, O>,
  ): Promise<void> {
    await this.#compute('update', key, fields, options)
  }

  /**
   * Replaces a value with the result of a function, and returns it. The function runs again if somebody else was
   * faster. It returns `DELETE` to delete the key. An existing entry keeps its binding, and its TTL unless `ttl`
   * sets a new one.
   */
  async change<K extends KeyOf<S>>(
    key: K,
    change: (value: S[K] | undefined) => S[K] | typeof DELETE,
    options?: Pick<SetOptions, 'ttl'>,
  ): Promise<S[K] | undefined> {
    checkOptions('change', options, ['ttl'])
    return transact(this.#api, this.#name, async tx => {
      const entry = await tx.stored(key)
      if (entry && hasRoundedInteger(entry)) {
        throw badRequest(
          `${JSON.stringify(key)} has a number that JavaScript would round; changing it would corrupt it`,
        )
      }
      const watched = new WatchedValue(entry ?? {})
      const value = change(watched.holder.value as S[K] | undefined)
      if (value === undefined) throw badRequest('the function of change must return the new value, or DELETE')
      if (value === DELETE) return void tx.delete(key)
      if (!entry) tx.set(key, value, options)
      else {
        const ops = [{ op: 'replace', path: '', value: watched.encode(value) }]
        tx.push({ do: 'patch', store: this.#name, key, ops, ttl_ms: options?.ttl })
      }
      return value
    })
  }

  /**
   * Runs a function that reads and writes several keys, and returns its result. Its writes are applied together, and
   * only if nothing that it has read has changed. Otherwise it runs again, so it must have no other effects. If it
   * throws, nothing is written. If a second conflict or a later one comes after the timeout, the call rejects with
   * `conflict`. If the session that it has read ends, the call rejects with `session_ended`. The function can read 128
   * keys or lists, and make 128 writes.
   */
  transact<T>(work: (tx: ServerTx<S> & TxOperations<S>) => T | Promise<T>): Promise<T>
  async transact<T>(work: (tx: ServerTx<S> & TxOperations<S>) => T | Promise<T>, options?: unknown): Promise<T> {
    checkOptions('transact', options, [])
    refuseGenerator(work)
    return transact(this.#api, this.#name, tx => work(tx as ServerTx<any> as ServerTx<S> & TxOperations<S>))
  }

  /**
   * Waits for the lock of a key, runs the function, and releases the lock. The function gets a store whose writes to
   * any key are applied only while the lock is held. Rejects with `lock_timeout` if the wait ends first, and with
   * `not_holder` if the lock was lost while the function ran.
   */
  fenced<T>(key: LockOf<S>, work: (lock: HeldLock<S>) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    return this.#hold(key, true, work, options)
  }

  /** Like `fenced`, which you should prefer. Here, the lock protects only the writes of the locked key. */
  lock<T>(key: LockOf<S>, work: (lock: HeldLock<S>) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    return this.#hold(key, false, work, options)
  }

  /**
   * Waits for the lock of a key as `fenced` does, and returns a handle that holds it until `release`, or to the end of
   * an `await using` block. Prefer `fenced`, unless a framework acquires and releases in separate calls.
   */
  async acquire(key: LockOf<S>, options: LockOptions = {}): Promise<AcquiredLock<S>> {
    const holding = await hold(this.#api, { store: this.#name, key, guardsAll: true }, options)
    let releasing: Promise<void> | undefined
    const release = async () => {
      if (releasing) return releasing
      releasing = holding.release()
      await releasing
      holding.signal.throwIfAborted()
    }
    return { ...this.#handle(holding), release, [asyncDispose]: release } as unknown as AcquiredLock<S>
  }

  /** Lists who holds a lock, in the order of their grants. The list is empty if nobody does. */
  async lockHolders(key: LockOf<S>): Promise<LockHolder[]> {
    const lock = await this.#api.read<{ holders: LockHolder[] }>(lockPath(this.#name, key), 'holders')
    const holders = lock?.holders ?? []
    return holders.map(({ fence, since, data, passive }) => ({ fence, since, data, ...(passive && { passive }) }))
  }

  /**
   * Takes a lock away from its holders, so that the next waiter gets it, and reports whether anybody held it. With the
   * `fence` of a holder from `lockHolders`, it ends only that grant, so a late call does not hit the next holder.
   */
  async breakLock<O = unknown>(key: LockOf<S>, options?: Checked<{ fence?: number }, O>): Promise<boolean> {
    checkOptions('breakLock', options, ['fence'])
    const fence: number | undefined = options?.fence
    if (fence !== undefined && !(Number.isSafeInteger(fence) && fence > 0)) {
      throw badRequest(`fence: ${JSON.stringify(fence)} is not the fencing token of a holder`)
    }
    const path = lockPath(this.#name, key)
    try {
      await this.#api.change({ method: 'DELETE', path, query: { break: true, fence }, kind: 'releases' })
      return true
    } catch (error) {
      if (hasCode(error, 'not_holder', 'no_session')) return false
      throw error
    }
  }

  async #hold<T>(key: string, guardsAll: boolean, work: (lock: HeldLock<S>) => T | Promise<T>, options: LockOptions) {
    refuseGenerator(work)
    return withLock(this.#api, { store: this.#name, key, guardsAll }, holding => work(this.#handle(holding)), options)
  }

  #compute(verb: Parameters<typeof atomicOperation>[0], key: string, operand: unknown, options?: RevOption) {
    return this.#api.write(atomicOperation(verb, this.#name, key, operand, options, ['ifRev']))
  }

  #handle({ api, inRoom, fence, signal }: Holding): HeldLock<S> {
    const room = (...args: [name?: string, options?: RoomOptions & StoreOption]) => {
      if (!args.length) return this.#roomOf(inRoom())
      const [name, options = {}] = args
      segment('room', name as string) // a name that is `undefined` by mistake must not select the lock's room
      checkOptions('room', options, ['session', 'lasting', 'store'])
      const other = this.#roomOf(inRoom(name, { session: options.session, lasting: options.lasting }))
      return 'store' in options ? other.store(storeOf(options)) : other
    }
    return { fence, signal, store: new ServerStore<S>(api, this.#name, this.#roomOf), room: room as HeldLock<S>['room'] }
  }
}
