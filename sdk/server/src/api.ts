import { ConclaveError, type Entry } from '@conclave/client'
import { badRequest, hasCode, segment } from './input.js'
import type { Call, Transport } from './transport.js'

/** A condition or an operation of a transaction, in the format of the protocol. */
export type Clause = Record<string, unknown>

/** The locks that a handle holds. They all have one owner, because a request can name only one. */
export interface Holdings {
  owner: string
  /** The fencing tokens, by store and key. */
  fences: Record<string, Record<string, number>>
  /** The conditions of every write: that the locks of `fenced` are still held. */
  guards: Clause[]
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

  /** Returns routes that stay in the session of their first read. */
  inOneSession(): RoomApi {
    const options = { ...this.options }
    return new RoomApi(this.transport, this.room, options, this.held, session => {
      options.session ??= session
    })
  }

  call<T>(call: Call): Promise<T> {
    const opens = this.options.lasting && call.method === 'POST' && !call.repeatable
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
    if (page?.next) {
      page = await read({ all: true }).catch(error => {
        if (!hasCode(error, 'bad_request') || error.details.field !== 'all') throw error
        throw badRequest('a list of several pages needs servers of 0.17.0 or later; upgrade them')
      })
    }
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
    const guards = this.held?.guards ?? []
    const results = await this.txn(operations, [...guards, ...conditions])
    if (results) return results
    if (guards.length && !(conditions.length && (await this.txn([], guards))))
      throw new ConclaveError('stale_fence', 'the lock is no longer held, so nothing was written', 'never')
    return undefined
  }

  private async txn(operations: Clause[], conditions: Clause[]): Promise<Clause[] | undefined> {
    // biome-ignore lint/suspicious/noThenProperty: the protocol names this field
    const body = { if: conditions, then: operations.map(operation => this.fenced(operation)) }
    const query = { owner: this.held?.owner }
    const repeatable = !operations.length
    const kind = repeatable ? 'reads' : this.held ? 'locked' : 'writes'
    const call: Call = { method: 'POST', path: '/txn', query, body, repeatable, returns: 'applied', kind }
    const ok = await this.call<Clause>(call)
    return ok.applied ? (ok.results as Clause[]) : undefined
  }

  private fenced(operation: Clause): Clause {
    const { store, key, prefix } = operation
    const held = Object.entries(this.held?.fences[`${store}`] ?? {})
    if (typeof prefix !== 'string') return { ...operation, fence: held.find(([name]) => name === key)?.[1] }
    const below = held.filter(([name]) => name.startsWith(prefix))
    return below.length ? { ...operation, fences: Object.fromEntries(below) } : operation
  }
}
