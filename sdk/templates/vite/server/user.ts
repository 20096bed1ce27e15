import { createHash } from 'node:crypto'
import type { IncomingMessage } from 'node:http'

const moods = ['Brave', 'Calm', 'Clever', 'Eager', 'Gentle', 'Happy', 'Kind', 'Lucky', 'Quick', 'Quiet', 'Witty']
const animals = ['Badger', 'Crane', 'Fox', 'Heron', 'Koala', 'Lynx', 'Otter', 'Owl', 'Panda', 'Seal', 'Tiger']

export interface User {
  id: string
  name: string
  /** A role of policy.yaml. */
  role: 'host' | 'guest'
}

/** Says who sends a request. Replace this with your login: now each tab is a user, and gets in as a guest. */
export function userOf(request: IncomingMessage): User | undefined {
  const secret = request.headers.authorization
  if (!secret) return undefined
  const hash = createHash('sha256').update(secret).digest() // others see the id, but cannot sign in with it
  const name = `${moods[hash[0] % moods.length]} ${animals[hash[1] % animals.length]}`
  return { id: hash.toString('hex', 0, 12), name, role: 'guest' }
}
