// Every new token comes through this file, whether it was pasted or is in the address.
import { ask } from './api.js'
import { link, parseRoute, replaceRoute } from './route.js'
import type { Caller } from './shapes.js'
import { Signal } from './signal.js'
import { isToken, renewToken, signIn, signIns, token } from './token.js'
import { hasUnsaved, mayDiscard } from './unsaved.js'

/** The last caller that the node has confirmed. Unsaved text was typed with its permissions. */
export const lastCaller = new Signal<Caller | undefined>(undefined)

/** Why the token in the address was not accepted. */
export const addressRefusal = new Signal<Error | undefined>(undefined)
token.subscribe(() => addressRefusal.set(undefined))

/** Signs in anew. With unsaved text it renews the token instead, and rejects one that could not save the text. */
export async function acceptToken(text: string): Promise<void> {
  if (!hasUnsaved()) return signIn(text)
  await renewChecked(text)
}

/** Continues with a token that may do all that the present one could. A weaker one would close the open page. */
export async function renewChecked(text: string): Promise<void> {
  const [present, signedIn] = [lastCaller.get(), signIns.get()]
  const { may, role, rooms = [] } = await ask<Caller>('/v1/caller', { bearer: text })
  if (present?.may.some(part => !may.includes(part))) {
    throw new Error(`This token ${role ? `has the role ${role}, and ` : ''}may do less than yours. Use another.`)
  }
  const missing = present?.rooms?.find(pattern => !rooms.some(other => includes(other, pattern)))
  if (missing) {
    const what = missing === '*' ? 'all rooms' : missing
    throw new Error(`This token is for other rooms: unlike yours, it does not cover ${what}. Use another.`)
  }
  if (signIns.get() === signedIn) renewToken(text) // unless the operator has signed out meanwhile
}

const includes = (pattern: string, other: string): boolean =>
  pattern === other || (pattern.endsWith('*') && other.startsWith(pattern.slice(0, -1)))

/** Moves ?token= out of the fragment, so that nobody copies it with the address or finds it with the Back button. */
export function takeTokenFromAddress(change?: HashChangeEvent): void {
  const { page, name, query } = parseRoute(location.hash)
  const given = query.get('token')
  if (given === null) return
  query.delete('token')
  const stays = change && hasUnsaved()
  replaceRoute(stays ? new URL(change.oldURL).hash || '#/' : link(page, name, Object.fromEntries(query)))
  addressRefusal.set(undefined)
  if (isToken(given) && given !== token.get()) acceptToken(given).catch(error => addressRefusal.set(error))
}

export function signOut(): void {
  if (mayDiscard('Sign out')) signIn('')
}
