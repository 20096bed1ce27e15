// Replace this file with your login. For now everybody gets in, and a cookie tells visitors apart.
import { createHash } from 'node:crypto'
import { cookies } from 'next/headers'

const shorten = (name: string) => [...name.trim()].slice(0, 24).join('')

export async function currentUser() {
  const jar = await cookies()
  const [secret, name] = [jar.get('visitor')?.value, jar.get('name')?.value]
  if (!secret || !name) return undefined
  // The others see the id, but cannot sign in with it.
  return { id: createHash('sha256').update(secret).digest('hex').slice(0, 24), name: shorten(name) }
}

export async function signIn(name: string) {
  const jar = await cookies()
  const options = { httpOnly: true, sameSite: 'lax', maxAge: 365 * 24 * 3600 } as const
  jar.set('visitor', jar.get('visitor')?.value ?? crypto.randomUUID(), options)
  jar.set('name', shorten(name) || 'Guest', options)
}
