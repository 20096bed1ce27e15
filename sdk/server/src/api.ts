import { ConclaveError, type Entry } from '@conclave/client'
import type { Call } from './call.js'
import { badRequest, hasCode, segment } from './input.js'
import type { Transport } from './transport.js'

/** A condition or an operation of a transaction, in the format of the protocol. */
export type Clause = Record<string, unknown>

/** A lock that is held. */
export type Grant = { room: string; store: string; key: string; fence: number }

/** The locks that a handle holds. They all have one owner, because a request can name only one. */
export interface Holdings {
  owner: string
  /** Writes of their keys carry their fences. */
  grants: Grant[]
  /** Those on which every change depends: the locks of `fenced`. */
  guards: Grant[]
  /** Runs each change of a handler of `serveRooms`. `ends` names the room that the change ends, if any. */
  around?: <T>(send: () => Promise<T>, ends?: string) => Promise<T>
}

/** The entries with a prefix at one revision. */
export interface List<T> {
  items: T[]
  rev: number
}

/** Which session of a room a handle uses. */
export interface RoomOptions {
  /** Only this session, such as a webhook's `data.session`. Once it has ended, calls reject with `session_ended`. */
  session?: string
  /** `open`, a write or a lock opens a persistent session if the room has none, and makes a live one persistent. */
  lasting?: boolean
}

/** A transaction, in the format of the protocol. */
export interface Transaction {
  conditions?: Clause[]
  operations: Clause[]
  /** The reads that run if a condition fails. */
  otherwise?: Clause[]
  /** The options of its other rooms. */
  rooms?: Record<string, RoomOptions>
}

/** Returns the value of the header `Conclave-Fences`. */
const formatFences = (grants: Grant[]) =>
  grants.map(({ room, store, key, fence }) => `${[room, store, key].map(encodeURIComponent).join('/')}=${fence}`).join(', ')

/** The HTTP routes of one room. Reads treat a room without a session as empty. */
export class RoomApi {
  private readonly path: string

  constructor(
    readonly transport: Transport,
    readonly room: string,
    readonly options: RoomOptions = {},
    readonly held?: Holdings,
    private readonly order = transport.orderOfHandle(),
    private readonly sawSession?: Call['sawSession'],
  ) {
    this.path = `/v1/rooms/${segment('room', room)}`
  }

  /** Returns the same routes for the holder of some locks. */
  holding(held: Holdings): RoomApi {
    return new RoomApi(this.transport, this.room, this.options, held, this.order)
  }

  /** Returns the routes of another room, for the holder of these locks, if any. */
  other(room: string, options: RoomOptions = {}, held?: Holdings): RoomApi {
    if (options.session !== undefined) segment('session', options.session)
    return new RoomApi(this.transport, room, options, held, this.order)
  }

  /** Returns the same routes with the options of `tx.room`, which add to those of the handle. */
  with({ session, lasting }: RoomOptions): RoomApi {
    if (!session && !lasting) return this
    const options = mergeOptions(this.room, this.options, { session, lasting })
    return new RoomApi(this.transport, this.room, options, this.held, this.order, this.sawSession)
  }

  /** Returns routes that stay in the session of their first read. */
  inOneSession(): RoomApi {
    const options = { ...this.options }
    return new RoomApi(this.transport, this.room, options, this.held, this.order, session => {
      options.session ??= session
    })
  }

  /** Sends a request that depends on no fence and opens no session: a read, a renewal, a release or a clean-up. */
  call<T>(call: Call): Promise<T> {
    const session = call.session ?? this.options.session
    return this.transport.request<T>(this.room, this.path, { ...call, session, sawSession: this.sawSession })
  }

  /**
   * Sends a change of some rooms, which is applied only while the handle's locks are held. With `opens`, it obeys
   * `lasting`.
   */
  change<T>(call: Call, { opens = false, rooms = [this.room] } = {}): Promise<T> {
    const query = opens && this.options.lasting ? { ...call.query, lasting: true } : call.query
    const isWrite = !call.repeatable && !call.once && !call.path?.startsWith('/locks/')
    const sealed = isWrite ? { seals: this.order.seals, rooms } : undefined
    const send = () => this.call<T>({ ...call, query, sealed, fences: this.held && formatFences(this.held.guards) })
    return this.held?.around?.(send, call.method === 'DELETE' && !call.path ? this.room : undefined) ?? send()
  }

  /** Returns `undefined` if the resource, or the room's session, does not exist. */
  async read<T>(path: string, returns: string, query?: Call['query']): Promise<T | undefined> {
    const kind = path.startsWith('/stores/') || path.startsWith('/locks/') ? 'reads' : undefined
    const goesAlone = returns === 'entries'
    try {
      return await this.call<T>({ method: 'GET', path, query, returns, kind, goesAlone, isLarge: !!query?.all })
    } catch (error) {
      if (hasCode(error, 'not_found', 'no_session')) return undefined
      throw error
    }
  }

  /** Returns the items of all pages of a list, which may have different revisions. */
  async list<T>(path: string, field: string): Promise<T[]> {
    const items: T[] = []
    let after: string | undefined
    do {
      const page = await this.read<Record<string, any>>(path, field, { limit: 1000, after })
      items.push(...(page?.[field] ?? []))
      after = page?.next
    } while (after)
    return items
  }

  async entry(store: string, key: string): Promise<Entry | undefined> {
    const entry = await this.read<Entry>(`/stores/${segment('store', store)}/keys/${segment('key', key)}`, 'value')
    return entry && Object.assign(entry, { store })
  }

  /** Lists entries at one revision (H10 of writing-a-client.md), in the order of their creation, as the client does. */
  async entries(store: string, prefix: string): Promise<List<Entry>> {
    if (prefix?.includes('*')) throw badRequest(`${JSON.stringify(prefix)} is not a prefix: leave out the *`)
    type Page = { entries: Entry[]; rev: number; next?: string }
    const read = (query: Call['query']) =>
      this.read<Page>(`/stores/${segment('store', store)}`, 'entries', { prefix: prefix || undefined, ...query })
    let page = await read({ limit: 1000 })
    if (page?.next) page = await read({ all: true })
    const items = page?.entries ?? []
    for (const entry of items) entry.store = store
    return { items: items.sort((a, b) => a.created_rev - b.created_rev), rev: page?.rev ?? 0 }
  }

  /** Applies one operation after the earlier ones of its key or topic, and returns its result. */
  async write(operation: Clause): Promise<Clause> {
    const { store, key, topic } = operation
    const ordered = this.orderedBy(topic === undefined ? `key\n${store}\n${key}` : `topic\n${topic}`)
    return (await this.txn({ operations: [operation] }, ordered)).results[0] ?? {}
  }

  /** Sends an ephemeral message after the earlier ones of its topic. No batch can carry it. */
  async sendEphemeral(message: Clause): Promise<void> {
    const ordered = this.orderedBy(`ephemeral\n${message.topic}`)
    const body = { ...message, ephemeral: true }
    await this.change({ method: 'POST', path: '/messages', body, once: true, kind: 'writes', goesAlone: true, ordered })
  }

  /** Sends a transaction. Writes to held keys get their fences. */
  txn(
    { conditions, operations, otherwise, rooms }: Transaction,
    ordered?: Call['ordered'],
  ): Promise<{ applied: boolean; results: Clause[] }> {
    // biome-ignore lint/suspicious/noThenProperty: the protocol names this field
    const body = { if: conditions, then: operations.map(operation => this.fenced(operation)), else: otherwise, rooms }
    const query = { owner: this.held?.owner }
    const repeatable = operations.every(operation => operation.do === 'get')
    const kind = repeatable ? 'reads' : this.held ? 'locked' : 'writes'
    const written = operations.map(operation => (operation.room as string | undefined) ?? this.room)
    return this.change(
      { method: 'POST', path: '/txn', query, body, repeatable, returns: 'applied', kind, ordered },
      { opens: !repeatable, rooms: written },
    )
  }

  private orderedBy(name: string): Call['ordered'] {
    return { order: this.order.writes, key: `${this.room}\n${name}` }
  }

  private fenced(operation: Clause): Clause {
    if (!this.held || operation.do === 'get') return operation
    const { room = this.room, store, key, prefix } = operation
    const held = this.held.grants.filter(grant => grant.room === room && grant.store === store)
    if (typeof prefix !== 'string') return { ...operation, fence: held.find(grant => grant.key === key)?.fence }
    const below = held.filter(grant => grant.key.startsWith(prefix)).map(grant => [grant.key, grant.fence])
    return below.length ? { ...operation, fences: Object.fromEntries(below) } : operation
  }
}

/** Combines what a transaction has asked of one room. Two different sessions cannot both be live. */
export function mergeOptions(room: string, a: RoomOptions, b: RoomOptions): RoomOptions {
  if (a.session && b.session && a.session !== b.session) {
    const message = `the transaction needs two sessions of the room ${JSON.stringify(room)}`
    throw new ConclaveError('session_ended', message, 'never', { room })
  }
  return { session: a.session ?? b.session, lasting: a.lasting || b.lasting || undefined }
}
