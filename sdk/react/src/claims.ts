import { tokenUser } from '@conclave/client'

/** Decodes the claims of a JSON Web Token. The servers verify the signature; this only tells tokens apart. */
function decode(token: string): Record<string, unknown> | undefined {
  try {
    const bytes = atob(token.split('.')[1]!.replace(/-/g, '+').replace(/_/g, '/'))
    return { ...JSON.parse(bytes) }
  } catch {
    return undefined
  }
}

/** Reports whether two tokens name the same user. For tokens that cannot be decoded, the servers decide. */
export const sameUser = (a: string, b: string) => tokenUser(a) === tokenUser(b)

/** Returns the id of a token's user as a string, or `undefined` if the value is no token. */
export function userOf(token: unknown): string | undefined {
  const user = typeof token === 'string' ? tokenUser(token) : undefined
  return user == null ? undefined : String(user)
}

/** Untyped apps may pass any value as `tokenKey`, but only a string or a number can be an id. */
export const textOfKey = (key: unknown): string => (typeof key === 'string' || typeof key === 'number' ? `${key}` : '')

/** Reports whether a `tokenKey` is the id of a token's user, or begins with that id and a space. */
export function namesUser(tokenKey: unknown, token: string | undefined): boolean {
  const user = tokenUser(token)
  return !!user && `${textOfKey(tokenKey)} `.startsWith(`${user} `)
}

/** Reports whether two tokens differ only in their lifetime and id, as after a routine refresh. */
export function sameGrants(a: string, b: string): boolean {
  const [first, second] = [a, b].map(token => {
    const claims = decode(token)
    return claims ? JSON.stringify({ ...claims, exp: 0, iat: 0, nbf: 0, jti: 0 }) : token
  })
  return first === second
}
