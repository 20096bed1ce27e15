import { badRequest } from './input.js'
import type { Call, Transport } from './transport.js'

/** A room that has a live session. */
export interface ListedRoom {
  room: string
  session: string
  started_at: string
  /** How many peers it has. */
  peers: number
  lasting?: boolean
}

/** Reads all pages of the list of rooms, with a token for the pattern that matches them. */
export async function listRooms(transport: Transport, prefix: string): Promise<ListedRoom[]> {
  if (typeof prefix !== 'string' || prefix.includes('*'))
    throw badRequest(`${JSON.stringify(prefix)} is not a prefix: pass a string without *`)
  const rooms: ListedRoom[] = []
  let after: string | undefined
  do {
    const call: Call = { method: 'GET', query: { prefix: prefix || undefined, limit: 1000, after }, returns: 'rooms' }
    const page = await transport.request<{ rooms: ListedRoom[]; next?: string }>(`${prefix}*`, '/v1/rooms', call)
    rooms.push(...page.rooms)
    after = page.next
  } while (after)
  return rooms
}
