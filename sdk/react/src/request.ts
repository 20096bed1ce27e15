import type { BaseOptions } from '@conclave/client'

/** The room that a provider's props ask for. */
export interface RoomRequest {
  room: string
  /** `token` is present but empty while the app is still loading it. */
  options: BaseOptions & { defaults?: object }
  /** The prop `tokenUser`: `null` while nobody is logged in, and `undefined` if the provider lacks the prop. */
  user?: string | null
  tokenKey?: unknown
  optional?: boolean
}

export function sameRoom(a: RoomRequest, b: RoomRequest): boolean {
  const servers = ({ options }: RoomRequest) => String(options.servers).split(',').sort().join()
  return a.room === b.room && servers(a) === servers(b)
}

/** Reports whether two requests are for the same place in the same room. Tokens are compared separately. */
export function samePlace(a: RoomRequest, b: RoomRequest): boolean {
  return (
    sameRoom(a, b) &&
    a.user === b.user &&
    a.options.ref === b.options.ref &&
    !a.options.observe === !b.options.observe &&
    sameJSON(a.options.watch, b.options.watch)
  )
}

/** Reports whether two requests agree in the options that cannot change once a room is open. */
export function sameSettings(a: RoomRequest, b: RoomRequest): boolean {
  const fixed = ['defaults', 'profile', 'lasting', 'grace', 'linger', 'keep', 'deadline', 'heartbeatTimeout'] as const
  return a.options.WebSocket === b.options.WebSocket && fixed.every(name => sameJSON(a.options[name], b.options[name]))
}

/** Props such as `data={{ color }}` are new objects in each render, so they are compared by value. */
export function sameJSON(a: unknown, b: unknown): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b)
}

export const awaitsToken = ({ options }: RoomRequest) => 'token' in options && !options.token
