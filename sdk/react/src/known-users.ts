// A `tokenKey` may be a user's id, or a placeholder such as "loading". Only a token proves that it is an id, and there
// are no new tokens offline. So the ids that tokens have proved are remembered.
import { textOfKey } from './claims.js'

const storageKey = 'conclave-users'
const maxStored = 100
const seenOnThisPage = new Set<number>()

/** Remembers a user's id. With `persist`, later pages know it too. */
export function rememberUser(user: string, persist: boolean): void {
  const hash = hashOf(user)
  seenOnThisPage.add(hash)
  if (!persist) return
  const hashes = [hash, ...readStored().filter(other => other !== hash)]
  try {
    window.localStorage.setItem(storageKey, hashes.slice(0, maxStored).join())
  } catch {
    // Storage is missing, blocked or full, so only this page knows the user.
  }
}

/** Returns the remembered user whose id is `tokenKey`, or a part of it up to a space. The longest id wins. */
export function knownUserOf(tokenKey: unknown): string | undefined {
  const known = new Set([...seenOnThisPage, ...readStored()])
  for (const words = textOfKey(tokenKey).split(' '); words.length; words.pop()) {
    const user = words.join(' ')
    if (known.has(hashOf(user))) return user
  }
  return undefined
}

function readStored(): number[] {
  try {
    return window.localStorage.getItem(storageKey)?.split(',').map(Number) ?? []
  } catch {
    return []
  }
}

/** FNV-1a. It only keeps ids out of plain sight: whoever guesses an id can check the guess. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193)
  return hash
}
