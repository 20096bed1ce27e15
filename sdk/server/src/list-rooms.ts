import type { Entry } from '@conclave/client'
import type { Call } from './call.js'
import { badRequest } from './input.js'
import { checkOptions } from './options.js'
import type { Transport } from './transport.js'

/** In place of a prefix, it selects all rooms that the token is for. */
export const ALL_ROOMS: unique symbol = Symbol.for('conclave.allRooms')

/** The beginning of the rooms' names, which must not be empty. */
export type RoomPrefix = string | typeof ALL_ROOMS

/** A room that has a live session. */
export interface ListedRoom {
  room: string
  session: string
  started_at: string
  /** How many peers it has. */
  peers: number
  lasting?: boolean
}

/** Which entries to read of each room. */
export interface RoomKeysOptions {
  /** Keys, or prefixes followed by `*`. */
  keys?: string[]
  /** The store of `keys`, instead of `default`. Without `keys`, all of its keys. */
  store?: string
}

/** A room with those of the chosen entries that exist. */
export interface RoomWithEntries<S = Record<string, any>> extends ListedRoom {
  entries: Entry[]
  /** The values of `entries`, by key. */
  values: Partial<S>
}

const parameters: Record<string, string> = { keys: 'key', topics: 'topic', types: 'type' }

/** Returns the query for some rooms and a filter, and the pattern that their token needs. */
export function selection(prefix: RoomPrefix, filter: object): { pattern: string; query: URLSearchParams } {
  if (prefix !== ALL_ROOMS && (typeof prefix !== 'string' || /^$|\*|\p{Surrogate}/u.test(prefix))) {
    const advice = 'pass a string without * that is not empty, or ALL_ROOMS'
    throw badRequest(`${JSON.stringify(prefix)} is not a prefix: ${advice}`)
  }
  const query = new URLSearchParams(prefix === ALL_ROOMS ? {} : { prefix })
  for (const [name, value] of Object.entries(filter)) {
    if (value === undefined) continue
    const isList = name in parameters
    const items: unknown[] = isList ? value : [value]
    if (!Array.isArray(items) || !items.length || items.some(item => typeof item !== 'string')) {
      throw badRequest(`${name}: must be ${isList ? 'an array of one or more strings' : 'a string'}`)
    }
    for (const item of items) query.append(parameters[name] ?? name, item as string)
  }
  return { pattern: `${query.get('prefix') ?? ''}*`, query }
}

/** Reads all pages of the list of rooms, with a token for the pattern that matches them. */
export async function listRooms(transport: Transport, prefix: RoomPrefix, options?: RoomKeysOptions) {
  checkOptions('rooms', options, ['keys', 'store'])
  if (options && options.keys === undefined && options.store === undefined) {
    throw badRequest('rooms: the options must have keys or a store')
  }
  const { pattern, query } = selection(prefix, options ?? {})
  query.set('limit', '1000')
  const rooms: RoomWithEntries[] = []
  for (;;) {
    const call: Call = { method: 'GET', returns: 'rooms' }
    const page = await transport.request<{ rooms: typeof rooms; next?: string }>(pattern, `/v1/rooms?${query}`, call)
    rooms.push(...page.rooms)
    if (!page.next) break
    query.set('after', page.next)
  }
  for (const room of options ? rooms : []) {
    for (const entry of room.entries) entry.store = options?.store ?? 'default'
    room.values = Object.fromEntries(room.entries.map(entry => [entry.key, entry.value]))
  }
  return rooms
}
