import {
  ConclaveError,
  type Entry,
  type KeyOf,
  type MessageOf,
  type PrefixOf,
  type SendOptions,
  type TopicOf,
  type TxOperations,
} from '@conclave/client'
import { type Clause, type List, mergeOptions, type RoomApi, type RoomOptions } from './api.js'
import { badRequest, copy, hasCode, segment } from './input.js'
import { exactCopy } from './numbers.js'
import { checkOptions } from './options.js'
import { backoff, sleep } from './time.js'

/** The condition of a write to one key. */
export interface RevOption {
  /**
   * Write only if the entry has this `rev`, or with 0 only if it is absent. Otherwise reject with `conflict`.
   * Pass `entry?.rev ?? 0`, because `undefined` is refused.
   */
  ifRev?: number
}

/** How an entry is written. */
export interface SetOptions extends RevOption {
  /** The entry is deleted after this many milliseconds. */
  ttl?: number
  /** Write only if the key is absent. Otherwise the call rejects with `conflict`. */
  absent?: boolean
}

/** Which store of a room a handle uses. */
export interface StoreOption {
  /** Default: `default`. */
  store?: string
}

export function storeOf(options: StoreOption): string {
  const store = 'store' in options ? (options.store as string) : 'default'
  segment('store', store)
  return store
}

/** The keys of a state that begin with a prefix. */
export type Under<S, P extends string> = keyof {
  [K in keyof S as K extends `${P}${string}` ? K : P extends K ? K : never]: unknown
} &
  KeyOf<S>

/** What the function of `transact` reads and writes through. Its reads include its own earlier writes. */
export interface ServerTx<S> {
  /** Reads a value. The transaction commits only if the key is still unchanged. */
  get<K extends KeyOf<S>>(key: K): Promise<S[K] | undefined>
  /** Lists entries, oldest first. The transaction commits only if none was added, changed or deleted since. */
  entries<P extends PrefixOf<S>>(prefix: P): Promise<{ key: Under<S, P>; value: S[Under<S, P>] }[]>
  set<K extends KeyOf<S>>(key: K, value: S[K], options?: Pick<SetOptions, 'ttl'>): void
  delete(key: KeyOf<S>): void
  /** Deletes all keys that have the prefix when the transaction commits. */
  deletePrefix(prefix: PrefixOf<S>): void
  /** Sends a message if the transaction commits: to everybody, or with `to` to some of them. */
  send<T extends TopicOf<S>>(topic: T, data: MessageOf<S, T>, options?: Pick<SendOptions, 'to'>): void
  /**
   * Returns the same transaction for another room or store. All reads and writes are committed together. A room without
   * a session reads as empty. The token must be for all of the rooms, of which there can be 64.
   *
   * With `lasting`, a write opens the room or makes it persistent. With `session`, the transaction rejects with
   * `session_ended` if that session has ended, even if it only reads the room. Both hold for the rest of the run.
   */
  room<T extends object = Record<string, any>>(
    name: string,
    options?: RoomOptions & StoreOption,
  ): ServerTx<T> & TxOperations<T>
}

/** Returns the condition for the option `ifRev`, if there is one. */
export function revCondition({ ifRev }: RevOption = {}): Clause | undefined {
  if (ifRev === undefined) return undefined
  if (!Number.isSafeInteger(ifRev) || ifRev < 0) {
    throw badRequest(`ifRev: must be the rev of an entry, or 0 for an absent key, not the ${typeof ifRev} ${ifRev}`)
  }
  return ifRev ? { rev: ifRev } : { absent: true }
}

export function putOperation(store: string, key: string, value: unknown, options: SetOptions = {}): Clause {
  const condition = options.absent ? { ...revCondition(options), absent: true } : revCondition(options)
  return { do: 'put', store, key, value: copy(value), ttl_ms: options.ttl, if: condition }
}

const atomics = {
  add: ['by', 'path', 'min', 'max', 'ttl'],
  append: ['values', 'path', 'unique', 'maxLength'],
  remove: ['values', 'path'],
  update: ['value'],
} as const

export function atomicOperation(
  verb: keyof typeof atomics,
  store: string,
  key: string,
  operand: unknown,
  options: RevOption = {},
  moreOptions: string[] = [],
): Clause {
  const [field, ...known] = atomics[verb]
  checkOptions(verb, options, [...known, 'initial', ...moreOptions])
  if (verb === 'update' && operand === null)
    throw badRequest('update would replace the value with null; use set for that')
  const { maxLength, ttl, ifRev: _, ...rest } = copy(options) as Clause
  const fields = { max_length: maxLength, ttl_ms: ttl, if: revCondition(options), ...rest }
  const operation = { do: verb, store, key, [field]: copy(operand), ...fields }
  // The servers compare all digits, so an item from the room must go back with those that it came with.
  return verb === 'remove' ? { ...operation, values: exactCopy(operand) } : operation
}

function refuseComputed(op?: Clause) {
  if (op && `${op.do}` in atomics) throw badRequest(`${op.key} cannot be read after an atomic operation on it`)
}

/** The most conditions of a transaction, and the most operations of each branch. */
const maxSteps = 128

/** What the servers have shown at one revision, by `idOf`. An absent key has `undefined`. */
class Known {
  readonly entries = new Map<string, Entry | undefined>()
  readonly lists = new Map<string, List<Entry>>()
}

const idOf = ({ room, store, key, prefix }: Clause) => JSON.stringify([room, store, key ?? prefix])

/** One run of a transaction's function. The first of its attempts is for the store of the transaction. */
class Run {
  readonly attempts: Attempt[] = []
  readonly operations: Clause[] = []
  /** The options of `tx.room`, by room. */
  readonly rooms = new Map<string, RoomOptions>()
  /** Where its reads have come from: a request each, or `known` for any number of keys. */
  readonly sources = new Set<object>()
  over = false

  constructor(
    readonly api: RoomApi,
    readonly known: Known,
  ) {}

  /**
   * Checks that the reads form a consistent snapshot, and with `write` also applies the writes. After a conflict, it
   * returns what was read, as it is now (W13 of writing-a-client.md).
   */
  async commit(write: boolean): Promise<Known | undefined> {
    this.over = true
    const reads: Clause[] = []
    for (const attempt of this.attempts) reads.push(...(await attempt.conditions()))
    const operations = write ? this.operations : []
    // Reads of one revision need no confirmation, which on a busy key would fail each time. Fences and sessions do.
    const isFinal = !operations.length && this.sources.size < 2
    const isGuarded = this.api.held?.guards.length || [...this.rooms.values()].some(options => options.session)
    if (isFinal && !(write && isGuarded)) return undefined
    const conditions = isFinal ? [] : reads
    refuseTooMany(conditions.length, operations.length)
    const keys = conditions.filter(read => 'key' in read)
    const otherwise = keys.map(({ room, store, key }) => ({ do: 'get', room, store, key }))
    const lists = conditions.filter(read => 'prefix' in read)
    // If only the lists are conditions, a change of a key leaves them known, and the next run needs no request.
    const comparesKeys = !operations.length && lists.length > 0
    const transaction = comparesKeys ? { conditions: lists, operations: otherwise } : { conditions, operations }
    const others = [...this.rooms].filter(([name, asked]) => name !== this.api.room && (asked.session || asked.lasting))
    const rooms = others.length ? Object.fromEntries(others) : undefined
    try {
      const api = this.api.with(this.rooms.get(this.api.room) ?? {})
      const { applied, results } = await api.txn({ ...transaction, otherwise, rooms })
      if (!applied) return knownFrom(otherwise, results)
      if (!comparesKeys || keys.every((read, i) => read.rev === (results[i]?.entry as Entry | null)?.rev)) return undefined
      const known = knownFrom(otherwise, results)
      for (const attempt of this.attempts) await attempt.copyLists(known)
      return known
    } catch (error) {
      if (operations.length || !hasCode(error, 'no_session')) throw error
      return conditions.some(read => read.rev || read.count) ? new Known() : undefined // a room without a session is empty
    }
  }
}

function refuseTooMany(reads: number, writes: number): void {
  if (reads > maxSteps) {
    const advice = 'entries reads all keys with a prefix as one list'
    throw badRequest(`transact: the function has read ${reads} keys or lists, but may read at most ${maxSteps}; ${advice}`)
  }
  if (writes > maxSteps) {
    throw badRequest(`transact: the function has made ${writes} writes, but may make at most ${maxSteps}`)
  }
}

function knownFrom(gets: Clause[], results: Clause[]): Known {
  const known = new Known()
  for (const [i, get] of gets.entries()) {
    const entry = results[i]?.entry as Entry | null | undefined
    // The response to a repeat lacks an entry that has changed since.
    if (entry !== undefined) known.entries.set(idOf(get), entry ?? undefined)
  }
  return known
}

/** What a run has read in one store, and what it wants to write there. */
export class Attempt implements ServerTx<Record<string, any>>, TxOperations<Record<string, any>> {
  private readonly keys = new Map<string, Promise<Entry | undefined>>()
  private readonly lists = new Map<string, Promise<List<Entry>>>()
  private readonly operations: Clause[] = []
  /** The field `room` of its conditions and operations, which is absent in the room of the transaction. */
  private readonly otherRoom?: string

  constructor(
    private readonly routes: RoomApi,
    private readonly store: string,
    private readonly run: Run,
  ) {
    run.attempts.push(this)
    if (routes.room !== run.api.room) this.otherRoom = routes.room
  }

  private get api(): RoomApi {
    return this.routes.with(this.run.rooms.get(this.routes.room) ?? {})
  }

  room(name: string, options: RoomOptions & StoreOption = {}): any {
    checkOptions('tx.room', options, ['store', 'lasting', 'session'])
    const { run } = this
    const store = storeOf(options)
    const routes = name === run.api.room ? run.api : run.api.other(name)
    if (options.session !== undefined) segment('session', options.session)
    run.rooms.set(name, mergeOptions(name, run.rooms.get(name) ?? {}, options))
    const known = run.attempts.find(attempt => attempt.routes.room === name && attempt.store === store)
    return known ?? new Attempt(routes, store, run)
  }

  /** Returns an entry as the servers had it, without this transaction's writes. */
  stored(key: string): Promise<Entry | undefined> {
    // A listed key is covered by the list's condition. Transactions have only 128 conditions.
    const list = [...this.lists].find(([prefix]) => key.startsWith(prefix))?.[1]
    if (list) return list.then(({ items }) => items.find(entry => entry.key === key))
    if (!this.keys.has(key)) this.keys.set(key, this.fetch(key))
    return this.keys.get(key)!
  }

  private fetch(key: string): Promise<Entry | undefined> {
    const { known, sources } = this.run
    const id = idOf({ room: this.otherRoom, store: this.store, key })
    const read = known.entries.has(id) ? Promise.resolve(known.entries.get(id)) : this.api.entry(this.store, key)
    sources.add(known.entries.has(id) ? known : read)
    return read
  }

  private fetchList(prefix: string): Promise<List<Entry>> {
    const { known, sources } = this.run
    const list = known.lists.get(idOf({ room: this.otherRoom, store: this.store, prefix }))
    const read = list ? Promise.resolve(list) : this.api.entries(this.store, prefix)
    sources.add(list ? known : read)
    return read
  }

  /** Adds the lists that were read to what is known, once the servers have confirmed them. */
  async copyLists(known: Known): Promise<void> {
    const { otherRoom: room, store } = this
    for (const [prefix, read] of this.lists) known.lists.set(idOf({ room, store, prefix }), await read)
  }

  async get(key: string): Promise<any> {
    const write = this.operations.findLast(op => op.key === key || deletesPrefixOf(op, key))
    refuseComputed(write)
    return structuredClone(write ? write.value : (await this.stored(key))?.value)
  }

  async entries(prefix: string): Promise<any[]> {
    if (!this.lists.has(prefix)) this.lists.set(prefix, this.fetchList(prefix))
    const writes = [...this.operations]
    const values = new Map((await this.lists.get(prefix)!).items.map(entry => [entry.key, entry.value]))
    for (const op of writes) {
      if (`${op.key}`.startsWith(prefix)) refuseComputed(op)
      if (op.do === 'put' && `${op.key}`.startsWith(prefix)) values.set(`${op.key}`, op.value)
      if (op.do !== 'delete') continue
      for (const key of values.keys()) if (op.key === key || deletesPrefixOf(op, key)) values.delete(key)
    }
    return structuredClone(Array.from(values, ([key, value]) => ({ key, value })))
  }

  set(key: string, value: unknown, options: SetOptions = {}) {
    checkOptions('tx.set', options, ['ttl'])
    this.push(putOperation(this.store, key, value, options))
  }

  delete(key: string, options?: unknown) {
    checkOptions('tx.delete', options, [])
    this.push({ do: 'delete', store: this.store, key })
  }

  deletePrefix(prefix: string, options?: unknown) {
    checkOptions('tx.deletePrefix', options, [])
    this.push({ do: 'delete', store: this.store, prefix })
  }

  add(key: string, by: unknown, options?: object) {
    this.push(atomicOperation('add', this.store, key, by, options))
  }

  append(key: string, items: unknown, options?: object) {
    this.push(atomicOperation('append', this.store, key, items, options))
  }

  remove(key: string, items: unknown, options?: object) {
    this.push(atomicOperation('remove', this.store, key, items, options))
  }

  update(key: string, fields: unknown, options?: object) {
    this.push(atomicOperation('update', this.store, key, fields, options))
  }

  send(topic: string, data: unknown, options: Pick<SendOptions, 'to'> = {}) {
    checkOptions('tx.send', options, ['to'])
    this.push({ do: 'send', topic, data: copy(data), to: structuredClone(options.to) })
  }

  /** Adds an operation in the format of the protocol. */
  push(operation: Clause) {
    if (this.run.over) throw badRequest("the transaction is over; await everything inside the transaction's function")
    if (this.otherRoom !== undefined) operation.room = this.otherRoom
    this.operations.push(operation)
    this.run.operations.push(operation)
  }

  /** Returns the conditions that what was read is unchanged. */
  async conditions(): Promise<Clause[]> {
    const { otherRoom: room, store } = this
    const conditions: Clause[] = []
    for (const [key, read] of this.keys) {
      const entry = await read
      conditions.push(entry ? { room, store, key, rev: entry.rev } : { room, store, key, absent: true })
    }
    for (const [prefix, read] of this.lists) {
      const { items, rev } = await read
      conditions.push({ room, store, prefix, count: items.length, max_rev: rev })
    }
    return conditions
  }
}

const deletesPrefixOf = (op: Clause, key: string) => typeof op.prefix === 'string' && key.startsWith(op.prefix)

/** Runs a function until its reads are still current at its commit, or the backend's timeout has passed. */
export async function transact<T>(api: RoomApi, store: string, work: (tx: Attempt) => T | Promise<T>): Promise<T> {
  const deadline = Date.now() + api.transport.options.timeout
  const session = api.inOneSession()
  let known: Known | undefined
  for (let conflicts = 1; ; conflicts++) {
    const run = new Run(session, known ?? new Known())
    let outcome: { result: T } | { error: unknown }
    try {
      outcome = { result: await work(new Attempt(session, store, run)) }
    } catch (error) {
      outcome = { error }
    }
    // The function's reads came from different moments. Its error counts only if they were consistent.
    known = await ('error' in outcome ? run.commit(false).catch(() => undefined) : run.commit(true))
    if (!known) {
      if ('error' in outcome) throw outcome.error
      return outcome.result
    }
    // A slow function may have used up the time by itself, so the first conflict gets another run (W15).
    if (conflicts > 1 && Date.now() >= deadline) {
      throw new ConclaveError(
        'conflict',
        `others changed what the transaction read, ${conflicts} times in a row; ` +
          'use an atomic operation such as add, or a lock, whose queue is fair',
      )
    }
    if (conflicts > 2) {
      if (run.operations.length) known = undefined // after the pause it would be old, and so cause the next conflict
      await sleep(backoff(Math.min(conflicts - 3, 5)))
    }
  }
}
