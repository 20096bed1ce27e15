// Requests to the node that has served this page. They go nowhere else.
import { ConclaveError, parseJSON } from '@conclave/client'
import useSWR, { type SWRConfiguration, type SWRResponse } from 'swr'
import { Signal } from './signal.js'
import { signIns, token } from './token.js'

/** The address of the node, with the prefix that a proxy may have. */
export const server: string = new URL('..', location.href).href.replace(/\/$/, '')

/** False since a request got no answer from the node, until another one gets one. */
export const nodeAnswers = new Signal(true)

/** Why the node has refused the token. */
export const refusal = new Signal<ConclaveError | undefined>(undefined)
for (const change of [token, signIns]) change.subscribe(() => refusal.set(undefined))

let clockAhead = 0

/** The node's time in ms. The clock of a phone may be minutes off. */
export const now = (): number => Date.now() + clockAhead

type Query = Record<string, string | number | boolean | undefined>

/** Makes a path, and encodes the names in it: path`/v1/rooms/${room}`. */
export const path = (parts: TemplateStringsArray, ...names: string[]): string =>
  String.raw({ raw: parts }, ...names.map(encodeURIComponent))

/** Adds the parameters that are neither `undefined` nor empty. */
export function withQuery(target: string, query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== '')
  return given.length ? `${target}?${new URLSearchParams(given.map(([name, value]) => [name, String(value)]))}` : target
}

/** Reads the node's own copy. That costs the leader nothing, and works without one. */
export const stale = (target: string, query: Query = {}): string =>
  withQuery(target, { ...query, consistency: 'stale' })

interface Request {
  method?: string
  /** An object, or a text that is JSON already. */
  body?: object | string
  headers?: Record<string, string>
  /** A token to try, in place of the console's own. */
  bearer?: string
  /** In ms. The default is longer than a node takes to refuse a request that it cannot serve. */
  patience?: number
}

/** The node's messages for these codes are advice for programs, such as a query parameter to add. */
const ownWords: Record<string, string> = { no_session: 'the room has ended', session_ended: 'the room has ended' }

/** Sends a request, and returns the answer as it came. It rejects with a ConclaveError. */
export async function send(target: string, request: Request = {}): Promise<{ text: string; headers: Headers }> {
  const { method = 'GET', body, headers, patience = 10_000, bearer = token.get() } = request
  let answer: Response | undefined
  let text = ''
  try {
    answer = await fetch(server + target, {
      method,
      body: typeof body === 'object' ? JSON.stringify(body) : body,
      headers: { ...(bearer && { Authorization: `Bearer ${bearer}` }), ...headers },
      cache: 'no-store',
      signal: AbortSignal.timeout(patience),
    })
    text = await answer.text()
  } catch {
    answer = undefined
  }
  const isProblem = !!answer?.headers.get('Content-Type')?.startsWith('application/problem+json')
  nodeAnswers.set(!!answer && (answer.status < 500 || isProblem)) // otherwise it is the answer of a proxy
  if (!answer || !nodeAnswers.get()) {
    throw new ConclaveError('unavailable', 'the node does not respond', method === 'GET' ? 'safe' : 'unknown')
  }
  const ahead = Date.parse(answer.headers.get('Date') ?? '') + 500 - Date.now()
  clockAhead = Math.abs(ahead) > 2000 ? ahead : 0 // the header has whole seconds
  if (answer.ok) return { text, headers: answer.headers }
  if (!isProblem)
    throw new ConclaveError('bad_request', `a proxy has responded with ${answer.status} ${answer.statusText}`)
  const problem = JSON.parse(text)
  const error = new ConclaveError(
    problem.code,
    ownWords[problem.code] ?? problem.detail,
    problem.retry,
    problem.details,
  )
  if (error.code === 'unauthenticated' && bearer === token.get()) refusal.set(error)
  throw error
}

export const ask = async <T>(target: string, request?: Request): Promise<T> =>
  parseJSON((await send(target, request)).text) as T

/** Sends a request that changes something. The node writes it to its audit log. */
export const act = <T>(method: string, target: string, request: Request = {}): Promise<T> =>
  ask<T>(target, { ...request, method, headers: { ...request.headers, 'Conclave-Audit': 'console' } })

/** A hidden tab asks nothing, and asks at once when it is seen again. */
export const reading: SWRConfiguration = {
  fetcher: (target: string) => ask(target),
  isPaused: () => document.hidden,
  isOnline: () => true, // a laptop without a network still reaches its own nodes
  dedupingInterval: 500,
  focusThrottleInterval: 0,
  // SWR stops regular reads at an error. They must go on after any error: a proxy may answer 404 while a node restarts.
  onErrorRetry: (error: ConclaveError, _target, { refreshInterval }, again, options) => {
    if (error.retry !== 'never' || refreshInterval) setTimeout(() => again(options), 3000)
  },
}

/** Reads something while the component is shown, again every so many ms. */
export const useRead = <T>(target: string | null, every = 0, more?: SWRConfiguration): SWRResponse<T, ConclaveError> =>
  useSWR<T, ConclaveError>(target, { refreshInterval: every, ...more })
