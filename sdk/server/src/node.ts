/**
 * A faster replacement for the global `fetch` on Node.
 *
 * @packageDocumentation
 */
import http from 'node:http'
import https from 'node:https'
import { isIP, type Socket } from 'node:net'
import { type Attempt, direct, type Outgoing, type Send } from './attempt.js'
import type { FetchResponse } from './fetch.js'
import { Pool } from './node-pool.js'
import { isEventStream } from './event-stream.js'

let plainPool: Pool | undefined
let tlsPool: Pool | undefined

/** Firewalls such as that of AWS block requests without one. */
const userAgent = 'conclave-server'

/**
 * Sends a request with `node:http` or `node:https`, on a connection that is kept alive. Pass it to `createBackend` as
 * the option `fetch`. It is no general `fetch`: it takes only a string as the body, follows no redirect, and ignores
 * proxy variables such as `HTTPS_PROXY`.
 *
 * It never repeats a request, and rejects with the error of Node, which has a `code` such as `ECONNREFUSED`.
 */
export async function nodeFetch(url: string, init: RequestInit = {}): Promise<FetchResponse> {
  const { method = 'GET', body, signal } = init
  signal?.throwIfAborted()
  if (body != null && typeof body !== 'string') throw new TypeError('nodeFetch takes only a string as the body')
  const { origin, pathname, search, username, password } = new URL(url)
  const headers = Object.fromEntries(new Headers(init.headers))
  if (username || password) {
    headers.authorization ??= `Basic ${Buffer.from(decodeURIComponent(`${username}:${password}`)).toString('base64')}`
  }
  const attempt = senderTo(origin)({ method, path: pathname + search, headers, body: body ?? undefined })
  const abort = () => attempt.abort(signal?.reason)
  signal?.addEventListener('abort', abort)
  return attempt.response.finally(() => signal?.removeEventListener('abort', abort))
}
Object.defineProperty(nodeFetch, direct, { value: senderTo satisfies (server: string) => Send })

/** Parses a server's URL once for all of its requests. */
function senderTo(server: string): (request: Outgoing) => NodeAttempt {
  const url = new URL(server)
  const isTls = url.protocol === 'https:'
  if (!isTls && url.protocol !== 'http:') throw new TypeError('nodeFetch takes only http:// and https:// URLs')
  plainPool ??= new Pool(http.Agent)
  tlsPool ??= new Pool(https.Agent)
  const pool = isTls ? tlsPool : plainPool
  const { agent } = pool
  const host = url.hostname.replace(/^\[|\]$/g, '')
  const base = url.pathname.replace(/\/$/, '')
  const { port } = url
  const target = { isTls, hasName: !isIP(host) }
  return ({ method, path, headers: given, body, mayWait }) => {
    const headers: http.OutgoingHttpHeaders = { 'user-agent': userAgent, ...given }
    if (body) headers['content-length'] = Buffer.byteLength(body)
    const open = () => (isTls ? https : http).request({ host, port, method, path: base + path, headers, agent })
    return new NodeAttempt(pool.start(open, mayWait), body, target)
  }
}

class NodeAttempt implements Attempt {
  readonly response: Promise<FetchResponse>
  resolvedAt = 0
  private isConnected: boolean
  private reject?: (error: unknown) => void

  constructor(
    private readonly request: http.ClientRequest,
    body: string | undefined,
    target: { isTls: boolean; hasName: boolean },
  ) {
    this.isConnected = request.reusedSocket
    if (!this.isConnected) request.once('socket', socket => this.followConnect(socket, target))
    this.response = new Promise((resolve, reject) => {
      this.reject = reject
      request.on('error', reject)
      request.on('response', response => {
        const chunks: Buffer[] = []
        response.on('error', reject)
        if (isEventStream(response.headers['content-type'])) {
          resolve({ ...received(response, ''), body: response })
          return
        }
        response.on('data', chunk => chunks.push(chunk))
        response.on('end', () => {
          resolve(received(response, (chunks.length === 1 ? chunks[0] : Buffer.concat(chunks))?.toString() ?? ''))
        })
      })
    })
    request.end(body)
  }

  private followConnect(socket: Socket, { isTls, hasName }: { isTls: boolean; hasName: boolean }): void {
    this.isConnected = !socket.connecting
    if (this.isConnected) return
    socket.prependOnceListener(isTls ? 'secureConnect' : 'connect', () => {
      this.isConnected = true
    })
    if (!hasName) return
    this.resolvedAt = Infinity
    socket.once('lookup', () => {
      this.resolvedAt = performance.now()
    })
  }

  abort(reason: unknown = new Error('the request was aborted')): void {
    this.reject?.(reason)
    this.request.destroy()
  }

  isUnsent(): boolean {
    return !this.isConnected
  }
}

/** A real `Response` would wrap the text in a stream, which costs a large part of a request's CPU time. */
function received(response: http.IncomingMessage, text: string): FetchResponse {
  const status = response.statusCode ?? 0
  return {
    status,
    ok: status >= 200 && status < 300,
    headers: { get: name => response.headers[name.toLowerCase()]?.toString() ?? null },
    text: async () => text,
  }
}
