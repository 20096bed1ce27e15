import { ConclaveError, type Entry } from '@conclave/client'
import { badRequest, hasCode, segment } from './input.js'
import type { Call, Transport } from './transport.js'

/** A condition or an operation of a transaction, in the format of the protocol. */
export type Clause = Record<string, unknown>

/** A lock that is held, in the form of the condition that it still is. */
export type Grant = { room: string; store: string; key: string; fence: number }

/** The locks that a handle holds. They all have one owner, because a request can name only one. */
export interface Holdings {
  owner: string
  /** Writes of their keys carry their fences. */
  grants: Grant[]
  /** Those on which every write depends: the locks of `fenced`. */
  guards: Grant[]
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
  /** A write or lock opens a persistent session if the room has none, and makes a live one persistent. */
  lasting?: boolean
}

/** The HTTP routes of one room. Reads treat a room without a session as empty. */
export class RoomApi {
  private readonly path: string

  constructor(
    readonly transport: Transport,
    readonly room: string,
    private readonly options: RoomOptions = {},
    readonly held?: Holdings,
    private readonly sawSession?: Call['sawSession'],
  ) {
    this.path = `/v1/rooms/${segment('room', room)}`
  }

  /** Returns the same routes for the holder of some locks. */
  holding(held: Holdings): RoomApi {
    return new RoomApi(this.transport, this.room, this.options, held)
  }

  /** Returns the routes of another room, for the holder of these locks, if any. */
  other(room: string, options: RoomOptions = {}, held?: Holdings): RoomApi {
    if (options.session !== undefined) segment('session', options.session)
    return new RoomApi(this.transport, room, options, held)
  }

  /** Returns routes that stay in the session of their first read. */
  inOneSession(): RoomApi {
    const options = { ...this.options }
    return new RoomApi(this.transport, this.room, options, this.held, session => {
      options.session ??= session
    })
  }

  call<T>(call: Call): Promise<T> {
    const opens = this.options.lasting && call.method === 'POST' && !call.repeatable && !call.spansRooms
    return this.transport.request<T>(this.room, this.path, {
      ...call,
      query: opens ? { ...call.query, lasting: true } : call.query,
      session: call.session ?? this.options.session,
      sawSession: this.sawSession,
    })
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

  /** Applies operations if all conditions hold, and reports whether they did. Writes to held keys get their fences. */
  async commit(operations: Clause[], conditions: Clause[] = []): Promise<boolean> {
    return !!(await this.apply(operations, conditions))
  }

  /** Like `commit`, but returns the results of the operations if they were applied. */
  async apply(operations: Clause[], conditions: Clause[] = []): Promise<Clause[] | undefined> {
    const held = this.held?.guards ?? []
    const guards = held.map(grant => (grant.room === this.room ? { ...grant, room: undefined } : grant))
    try {
      const results = await this.txn(operations, [...guards, ...conditions])
      if (results || !guards.length || (conditions.length && (await this.txn([], guards)))) return results
    } catch (error) {
      // A session's end takes its locks with it, but says nothing about those of other rooms.
      const hasEnded = hasCode(error, 'no_session', 'session_ended') && error.retry !== 'unknown'
      if (!hasEnded || !held.some(({ room }) => room === (error.details.room ?? this.room))) throw error
    }
    throw new ConclaveError('stale_fence', 'the lock is no longer held, so nothing was written', 'never')
  }

  private async txn(operations: Clause[], conditions: Clause[]): Promise<Clause[] | undefined> {
    // biome-ignore lint/suspicious/noThenProperty: the protocol names this field
    const body = { if: conditions, then: operations.map(operation => this.fenced(operation)) }
    const query = { owner: this.held?.owner }
    const repeatable = !operations.length
    const kind = repeatable ? 'reads' : this.held ? 'locked' : 'writes'
    const spansRooms = operations.some(operation => operation.room !== undefined)
    const call: Call = { method: 'POST', path: '/txn', query, body, repeatable, spansRooms, returns: 'applied', kind }
    const ok = await this.call<Clause>(call)
    return ok.applied ? (ok.results as Clause[]) : undefined
  }

  private fenced(operation: Clause): Clause {
    if (!this.held) return operation
    const { room = this.room, store, key, prefix } = operation
    const held = this.held.grants.filter(grant => grant.room === room && grant.store === store)
    if (typeof prefix !== 'string') return { ...operation, fence: held.find(grant => grant.key === key)?.fence }
    const below = held.filter(grant => grant.key.startsWith(prefix)).map(grant => [grant.key, grant.fence])
    return below.length ? { ...operation, fences: Object.fromEntries(below) } : operation
  }
}
