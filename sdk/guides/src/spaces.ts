// spaces.ts, in your backend
import type { Backend } from '@conclave/server'

export interface Space {
  [member: `member/${string}`]: 'admin' | 'writer'
  [post: `post/${string}`]: string // post/USER/ID
  [seen: `seen/${string}`]: string // when the last post that a user has read was written
}

/** Opens a space with its first member, and returns the name of its room. */
export async function createSpace(backend: Backend, admin: string) {
  const name = `spaces/${crypto.randomUUID()}`
  await backend.room(name).open({ lasting: true, state: { [`member/${admin}`]: 'admin' } })
  return name
}

/** Returns the spaces that list a user. */
export async function spacesOf(backend: Backend, user: string) {
  const key = `member/${user}` as const
  const rooms = await backend.rooms<Space>('spaces/', { keys: [key] })
  return rooms.filter(({ values }) => values[key]).map(({ room }) => room)
}

/** One token is enough for all spaces. */
export const tokenFor = (backend: Backend, user: string) => backend.signToken({ user, role: 'guest', room: 'spaces/*' })
