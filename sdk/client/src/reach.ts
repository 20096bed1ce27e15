// A browser does not tell why a socket did not open. An ordinary request to the same address may.
import type { ConnectionOptions } from './connection.js'
import { badRequest, ConclaveError, fromWire } from './errors.js'

/** Returns the addresses in a list, or in a text with commas, without spaces around them and slashes at their ends. */
export function serverList(given: unknown): string[] {
  const servers = String(given)
    .split(/,(?=\s*(?:https?:|,|$))/)
    .map(s => s.trim().replace(/\/+$/, ''))
    .filter(Boolean)
  if (!servers.length || servers.some(s => !/^https?:\/\/[^/\s,]+(\/|$)/.test(s))) {
    throw badRequest('servers: each address must begin with http:// or https://, with commas in between')
  }
  return servers
}

/** What an ordinary request has found out. @inMemory */
export interface Finding {
  /** A socket is worth a try. */
  answers: boolean
  /** Why there is no connection, if no socket opens. With the retry `never`, the server has refused this client. */
  error: ConclaveError
}

export const unavailable = (message: string) => new ConclaveError('unavailable', message, 'safe')

/** Adds advice to a timeout. Over HTTP/2, Node's own WebSocket reconnects on the connection that has failed. */
export function advise(error: ConclaveError, options: ConnectionOptions): ConclaveError {
  const { process, WebSocket } = Object(globalThis)
  if (process?.versions?.undici && options.WebSocket === WebSocket && /https:/.test(`${options.servers}`)) {
    error.message += '; if a proxy offers HTTP/2, pass the WebSocket of the package ws'
  }
  return error
}

const isLocal = (host: string) => /(^|\.)localhost$|^127\.|^\[::1]$/.test(host)

/** The error for servers that do not answer. A page cannot see whether the name of a server has a private address. */
export function unreachable(options: ConnectionOptions, denied = false): ConclaveError {
  const { servers } = options
  const page = globalThis.location
  const mayNeedPermission = denied || (page?.hostname && !isLocal(page.hostname) && !servers.includes(page.origin))
  const hint = '. If they have a private address, the user must give this page the permission for local network access'
  const names = servers.map(s => s.replace(/\/\/[^/]*@/, '//')).join(', ')
  return advise(unavailable(`the servers could not be reached: ${names}${mayNeedPermission ? hint : ''}`), options)
}

/** Reports whether the browser keeps this page from private addresses. Its versions have different names for that. */
async function isDenied(): Promise<boolean> {
  for (const name of ['local-network', 'loopback-network', 'local-network-access']) {
    try {
      if ((await navigator.permissions.query({ name: name as PermissionName })).state === 'denied') return true
    } catch {} // there is no such permission here
  }
  return false
}

/** Asks for the address of a socket without an upgrade. It never rejects. */
export async function probe(url: string, options: ConnectionOptions, signal: AbortSignal): Promise<Finding> {
  let answer: Response
  try {
    answer = await fetch(url, { signal })
  } catch (e) {
    // Node tells the cause. The app's WebSocket may know a certificate, a proxy or a password that `fetch` does not.
    const code = (e as { cause?: { code?: string } } | undefined)?.cause?.code
    const answers = url.includes('@') || (!!code && !/CONN|SOCKET|TIME|UNREACH/.test(code))
    return { answers, error: unreachable(options, await isDenied()) }
  }
  const problem = await answer.json().catch(() => undefined)
  const said = `${answer.status} ${problem?.detail ?? answer.statusText}`
  let error = unavailable(`the server or its proxy responds: ${said}`)
  if (problem?.details?.field === 'upgrade') {
    error = unavailable(
      'the server responds, but no WebSocket gets through. A proxy must pass on the headers Upgrade and Connection. ' +
        `Without them the server says: ${said}`,
    )
  } else if (problem?.retry === 'never' && problem.code !== 'unauthenticated') {
    error = fromWire({ ...problem, message: problem.detail })
  }
  return { answers: answer.status < 500, error }
}
