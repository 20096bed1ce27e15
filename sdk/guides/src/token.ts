import { signToken } from '@conclave/server'

export function tokenFor(user: string, room: string): Promise<string> {
  const key = { id: 'app', secret: process.env.CONCLAVE_SECRET! } // the id in the keys file
  return signToken(key, { user, room, role: 'guest' })
}
