import { ConclaveError, openRoom, type Room, type WebSocketClass } from '@conclave/client'

/** Where the shared state of all calls is. */
export interface Options {
  /** Addresses of the nodes, like `https://n1.example`. */
  servers: string | string[]
  /** A token, or a function that gets one for a room. */
  token?: string | ((room: string) => string | Promise<string>)
  /** The name of the room, if it is not the one that the call has at the vendor. */
  room?: string | ((call: string) => string)
  /**
   * The profile of the room, if this client is the first one in it: its limits, and how long it lasts. Default: that of
   * the vendor, which is in every server.
   */
  profile?: string
  /** Replaces the global WebSocket, for example with the class of the package `ws`. */
  WebSocket?: WebSocketClass
}

let options: Options | undefined
const rooms = new WeakMap<object, Room<any>>()

/** @internal The rooms that were entered and not left. */
export const openRooms = new Set<Room>()

/** Says where the shared state is. Call it once, before everything else of this package. */
export function configure(o: Options) {
  const known = ['servers', 'token', 'room', 'profile', 'WebSocket']
  const unknown = Object.keys(o).find(name => !known.includes(name))
  if (unknown || typeof o !== 'object') {
    const why = typeof o === 'object' ? `there is no option "${unknown}"` : 'the options must be an object'
    throw new ConclaveError('bad_request', `configure: ${why}; its options are: ${known.join(', ')}`)
  }
  options = o
}

/** Returns the room of a call, for what the vendor has no function for: `change`, `transact`, `lock` and others. */
export function roomOf<S extends object = Record<string, any>>(call: object): Room<S> {
  const room = findRoom(call)
  if (!room) throw new Error('There is no shared state before the call is joined, and none after it was left.')
  return room
}

/** @internal */
export const findRoom = (call: object): Room<any> | undefined => rooms.get(call)

/** @internal */
export function needOptions(): Options {
  if (!options) throw new Error('Call configure({ servers }) of @conclave/compat first.')
  return options
}

/** @internal What the vendor knows of a call and of this participant. */
export interface Visit {
  profile: '100ms' | 'daily' | 'realtimekit'
  id?: string
  name?: string
  ref?: string
  data?: unknown
}

/** @internal Joins the room of a call. The objects that belong to the call find it from now on. */
export function enter(calls: object[], { id, profile, ...self }: Visit): Room {
  const { servers, token, WebSocket, room: named = id, profile: own = profile } = needOptions()
  const name = typeof named === 'function' ? named(id ?? '') : named
  if (!name) throw new Error('The call has no name. Give the option room to configure.')
  exit(...calls)
  const room = openRoom(name, {
    servers,
    token: typeof token === 'function' ? () => token(name) : token,
    WebSocket,
    profile: own,
    ...self,
  })
  openRooms.add(room)
  room.onStatus(status => status === 'closed' && openRooms.delete(room))
  for (const c of calls) remember(c, room)
  return room
}

/** @internal */
export const remember = (object: object, room: Room) => void rooms.set(object, room)

/** @internal The error of what was under way when the call was left. */
export const left = new Error('The call was left.')

/**
 * @internal Joins the room when the vendor has told its name. Rejects with `left` if the call is left meanwhile.
 * `listen` gets the room before anything has arrived.
 */
export async function enterLater(call: object, ask: () => Promise<Visit>, listen?: (room: Room) => void) {
  exit(call)
  const stay = {}
  stays.set(call, stay)
  const visit = await ask()
  if (stays.get(call) !== stay) throw left
  const room = enter([call], visit)
  listen?.(room)
  try {
    return await room.ready
  } catch (e) {
    throw findRoom(call) === room ? e : left
  }
}
const stays = new WeakMap<object, object>()

/** @internal Leaves the room of a call, if it was joined. */
export function exit(...calls: object[]) {
  for (const room of new Set(calls.map(c => rooms.get(c)))) void room?.leave()
  for (const c of calls) {
    rooms.delete(c)
    stays.delete(c)
  }
}

/** @internal The app may change what it gets, as with the vendors. The local copy of the room is frozen. */
export const clone = <T>(value: T): T => (value === undefined ? value : JSON.parse(JSON.stringify(value)))
