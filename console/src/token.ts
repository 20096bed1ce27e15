// The token of this tab. It lasts through a reload, and ends with the tab.
import { parseRoute } from './route.js'
import { Signal } from './signal.js'

const stored = 'conclave-console-token'

/** Storage may be switched off. Then the token lasts until the next reload. */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(sessionStorage)
  } catch {
    return undefined
  }
}

export const token = new Signal<string>(withStorage(storage => storage.getItem(stored)) ?? '')

/** Reports whether a text has the form of a bearer token. Other texts cannot be sent in a header. */
export const isToken = (text: string): boolean => /^[\w.~+/-]+=*$/.test(text)

/** Counts the tokens with which the console has begun anew. */
export const signIns = new Signal(0)

/** Begins anew, also with the same token: what has failed before may work now. */
export function signIn(text: string): void {
  signIns.set(signIns.get() + 1)
  renewToken(text)
}

/** Goes on with another token. The page stays as it is, with what somebody has typed into it. */
export function renewToken(text: string): void {
  withStorage(storage => (text ? storage.setItem(stored, text) : storage.removeItem(stored)))
  token.set(text)
}

/** Returns the token in a pasted text, which may be a whole address. It throws if there is none. */
export function pastedToken(pasted: string): string {
  const text = parseRoute(pasted.split('#')[1] ?? '').query.get('token') ?? pasted
  if (!isToken(text)) throw new Error('This is not a token. Paste only the token: one line, without spaces or quotes.')
  return text
}
