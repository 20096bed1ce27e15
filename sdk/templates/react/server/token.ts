import type { IncomingMessage, ServerResponse } from 'node:http'
import { signToken } from '@conclave/server'
import { type User, userOf } from './user.ts'

/** The route /api/token. */
export async function tokenRoute(request: IncomingMessage, response: ServerResponse) {
  return sendToken(userOf(request), response)
}

/** Signs the token that lets a user into the room. The secret never reaches the page. */
export async function sendToken(user: User | undefined, response: ServerResponse) {
  if (!user) return response.writeHead(401).end()
  const { CONCLAVE_SERVER = '', CONCLAVE_KEY = '', CONCLAVE_SECRET = '' } = process.env
  const room = 'lobby'
  const key = { id: CONCLAVE_KEY, secret: CONCLAVE_SECRET }
  const token = await signToken(key, { user: user.id, name: user.name, role: user.role, room })
  response.setHeader('Content-Type', 'application/json')
  response.end(JSON.stringify({ token, user: user.id, room, servers: CONCLAVE_SERVER.split(',') }))
}
