import type { Fetch, FetchResponse } from './fetch.js'

/** A batch holds one kind, because its response waits for its slowest part. */
export type BatchKind = 'reads' | 'writes' | 'renewals' | 'releases'

/** A response. That of a batch's part has its body in `parsed`, and no text. */
export type Reply = FetchResponse & { readonly parsed?: object }

/** A request to one server. The caller may change its headers once `Send` has returned. */
export interface Outgoing {
  method: string
  path: string
  headers: Record<string, string>
  body?: string
  /** The server may hold the request until a lock is free. */
  mayWait?: boolean
  /** The request may share a batch with others of this kind. */
  batch?: BatchKind
  /** If this has aborted before the request is sent, the attempt fails unsent. */
  withdraw?: AbortSignal
}

/** A request on its way. */
export interface Attempt {
  readonly response: Promise<Reply>
  abort(): void
  /** Reports whether the request, which has failed with this error, is known not to have left this process. */
  isUnsent(error: unknown): boolean
  /** When the DNS lookup ended, by `performance.now()`. It is `Infinity` until then, and absent with `fetch`. */
  readonly resolvedAt?: number
}

export type Send = (request: Outgoing) => Attempt

/** A property of `nodeFetch`. A backend sends through it, to avoid building the costly arguments of `fetch`. */
export const direct = Symbol.for('conclave.direct')

export type DirectFetch = Fetch & { [direct]?: (server: string) => Send }

/** The options of each `fetch`. Without `cache`, Next.js may serve a read from its own cache. */
export const fetchOptions = ({ method, headers, body }: Outgoing): RequestInit => ({
  method,
  headers: new Headers(headers),
  body,
  cache: 'no-store',
  redirect: 'manual',
})

/** Returns the function that sends requests to a server. */
export function senderFor(fetch: DirectFetch, server: string): Send {
  return (
    fetch[direct]?.(server) ??
    (request => {
      const stop = new AbortController()
      const response = fetch(server + request.path, { ...fetchOptions(request), signal: stop.signal })
      return { response, abort: () => stop.abort(), isUnsent: failedToConnect }
    })
  )
}

/** Returns advice for a timeout. Over HTTP/2, Node's `fetch` sends each retry on the connection that has failed. */
export function timeoutHint(fetch: DirectFetch, server: string): string {
  const mayUseHttp2 = Object(globalThis).process?.versions?.undici && !fetch[direct] && server.startsWith('https:')
  return mayUseHttp2 ? '; if a proxy offers HTTP/2, pass nodeFetch from @conclave/server/node as the option fetch' : ''
}

const connectCodes = /^(ECONNREFUSED|ENOTFOUND|EAI_AGAIN|ConnectionRefused|UND_ERR_CONNECT_TIMEOUT)$/
/** OpenSSL's reasons for not trusting a certificate, and Node's for a wrong name. */
const certificateCodes =
  /^(CERT_|UNABLE_TO_|ERR_TLS_CERT_)|SELF_SIGNED_CERT|^(INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED|HOSTNAME_MISMATCH)$/

/** Next.js throws errors with a digest to learn that a page is dynamic. They must reach it unchanged. */
export const isForFramework = (error: unknown) => Object(error).digest !== undefined

/** Reports whether the process has run out of files. */
export const lacksFiles = (error: unknown) => [error, Object(error).cause].some(e => /^E[MN]FILE$/.test(Object(e).code))

/** Reports whether an error of `fetch` comes from looking up the name, connecting, or verifying the certificate. */
export function failedToConnect(error: unknown): boolean {
  const { cause } = Object(error)
  return [error, cause].map(Object).some(({ code, syscall, errors }) => {
    if (Array.isArray(errors) && errors.length) return errors.every(failedToConnect) // one for each address
    return syscall === 'connect' || connectCodes.test(`${code}`) || certificateCodes.test(`${code}`)
  })
}
