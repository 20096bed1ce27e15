import { badRequest } from './input.js'
import { checkOptions } from './options.js'
import { canShare } from './runtime.js'

/** A key from the nodes' keys file: its `id`, and its secret of at least 32 bytes. */
export interface SigningKey {
  id: string
  secret: string
}

/** What a token says about its user. */
export interface Claims {
  /** Your app's id of the user. It is `$user` in a policy. */
  user: string
  /** A room, a prefix followed by `*`, or a list of up to 16 of these. */
  room: string | string[]
  /** A role of the room's policy. */
  role: string
  /** The name that the other peers see. */
  name?: string
  /** Your app's own id for the peer. */
  ref?: string
  /** Variables for the policy, such as `{ group: 'red' }`. */
  vars?: Record<string, string>
  /** The limits profile for a session that this user starts. */
  profile?: string
  /** The key's `audience`, if it has one. */
  audience?: string
  /** How long the token can be used to join, in milliseconds. Default: 10 minutes, at most 24 hours. */
  ttl?: number
}

const day = 86_400_000

export const utf8 = (text: string) => new TextEncoder().encode(text)

export const hmacKey = (secret: BufferSource) =>
  crypto.subtle.importKey('raw', secret, { name: 'HMAC', hash: 'SHA-256' }, false, ['sign', 'verify'])

const base64url = (bytes: Uint8Array) =>
  btoa(Array.from(bytes, byte => String.fromCharCode(byte)).join(''))
    .replace(/=/g, '')
    .replace(/\+/g, '-')
    .replace(/\//g, '_')

/** Returns a key's secret without the whitespace around it, such as the line break at the end of a file. */
export function secretOf(key: SigningKey): string {
  if (typeof key?.id !== 'string' || !key.id) throw badRequest("key.id: must be the key's id in the keys file")
  const secret = typeof key.secret === 'string' ? key.secret.trim() : ''
  if (secret.startsWith('whsec_'))
    throw badRequest('key.secret: one that begins with whsec_ signs webhooks, not tokens')
  if (utf8(secret).length < 32) throw badRequest('key.secret: must be a string of at least 32 bytes')
  return secret
}

/** Signs a token (a JWT with HS256) that lets a user join a room. A peer stays in the room after its token expires. */
export async function signToken(key: SigningKey, claims: Claims): Promise<string> {
  const secret = secretOf(key)
  checkOptions('signToken', claims, ['user', 'room', 'role', 'name', 'ref', 'vars', 'profile', 'audience', 'ttl'])
  const { user, audience, ttl = 600_000, ...rest } = claims
  // A token without a room or a role would get those of its key, which may be far more than was meant.
  const rooms = [claims.room].flat()
  for (const [name, values] of Object.entries({ user: [user], role: [claims.role], room: rooms })) {
    if (!values.length || values.some(value => typeof value !== 'string' || !value)) {
      throw badRequest(`${name}: must be a string that is not empty`)
    }
  }
  if (!(ttl >= 1000 && ttl <= day)) throw badRequest(`ttl: must be from 1000 to ${day} milliseconds, not ${ttl}`)
  const iat = Math.floor(Date.now() / 1000)
  const header = { alg: 'HS256', typ: 'JWT', kid: key.id }
  const payload = { ...rest, sub: user, aud: audience, iat, exp: iat + Math.floor(ttl / 1000) }
  const signed = [header, payload].map(part => base64url(utf8(JSON.stringify(part)))).join('.')
  const signature = await crypto.subtle.sign('HMAC', await hmacKey(utf8(secret)), utf8(signed))
  return `${signed}.${base64url(new Uint8Array(signature))}`
}

/**
 * Returns a function that gives a backend its own token. It is for all rooms of the key, because a batch has only one.
 * A token is reused only during the second of its `iat`, when signing again would produce the same token. The cache
 * therefore does not prolong the effect of a revocation.
 */
export function backendTokens(key: SigningKey): () => string | Promise<string> {
  let recent: { second: number; token?: string | Promise<string> } = { second: 0 }
  return () => {
    const second = Math.floor(Date.now() / 1000)
    if (second !== recent.second) recent = { second }
    const cache = recent
    if (cache.token) return cache.token
    const signing = signToken(key, { user: 'backend', role: 'server', room: '*' }).then(token => (cache.token = token))
    if (canShare()) cache.token = signing
    return signing
  }
}
