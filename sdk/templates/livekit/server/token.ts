import type { IncomingMessage, ServerResponse } from 'node:http'
import { AccessToken } from 'livekit-server-sdk'
import { type User, userOf } from './user.ts'

/** The route /api/token. */
export async function tokenRoute(request: IncomingMessage, response: ServerResponse) {
  return sendToken(userOf(request), response)
}

/** Signs one token for both LiveKit and Conclave. The secret never reaches the page. */
export async function sendToken(user: User | undefined, response: ServerResponse) {
  if (!user) return response.writeHead(401).end()
  const { CONCLAVE_SERVER, LIVEKIT_URL, LIVEKIT_API_KEY, LIVEKIT_API_SECRET } = process.env
  const token = new AccessToken(LIVEKIT_API_KEY, LIVEKIT_API_SECRET, { identity: user.id, name: user.name, ttl: '10m' })
  token.addGrant({ room: 'lobby', roomJoin: true, roomAdmin: user.role === 'host' }) // Conclave's role follows from it
  response.setHeader('Content-Type', 'application/json')
  const servers = CONCLAVE_SERVER?.split(',')
  response.end(JSON.stringify({ token: await token.toJwt(), servers, livekit: LIVEKIT_URL }))
}
