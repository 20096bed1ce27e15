/**
 * A faster replacement for the global `fetch` on Node.
 *
 * @packageDocumentation
 */
import http from 'node:http'
import https from 'node:https'
import type { FetchResponse } from './fetch.js'

// An idle connection is closed after `timeout`, before a proxy or a firewall is likely to forget it. It never keeps the
// process alive. There is no limit on sockets, because a release must not queue behind the waits for its lock.
const reuse = { keepAlive: true, timeout: 4_000 }
let plainAgent: http.Agent | undefined
let tlsAgent: https.Agent | undefined

/**
 * Sends a request with `node:http` or `node:https`, on a connection that is kept alive. Pass it to `createBackend` as
 * the option `fetch`. It is no general `fetch`: it takes only a string as the body, and follows no redirect.
 *
 * It never repeats a request, and rejects with the error of Node, which has a `code` such as `ECONNREFUSED`.
 */
export function nodeFetch(url: string, init: RequestInit = {}): Promise<FetchResponse> {
  return new Promise((resolve, reject) => {
    const { method, body, signal } = init
    signal?.throwIfAborted()
    if (body != null && typeof body !== 'string') throw new TypeError('nodeFetch takes only a string as the body')
    const headers: Record<string, string> = {}
    for (const [name, value] of init.headers instanceof Headers ? init.headers : new Headers(init.headers)) {
      headers[name] = value
    }
    if (body) headers['content-length'] = String(Buffer.byteLength(body))

    const request = send(new URL(url), { method, headers })
    const fail = (error: unknown) => {
      signal?.removeEventListener('abort', abort)
      reject(error)
      request.destroy()
    }
    const abort = () => fail(signal?.reason)
    signal?.addEventListener('abort', abort)
    request.on('error', fail)
    request.on('response', response => {
      const chunks: Buffer[] = []
      response.on('error', fail)
      response.on('data', chunk => chunks.push(chunk))
      response.on('end', () => {
        signal?.removeEventListener('abort', abort)
        resolve(received(response, Buffer.concat(chunks).toString()))
      })
    })
    request.end(body ?? undefined)
  })
}

function send(url: URL, options: http.RequestOptions): http.ClientRequest {
  if (url.protocol === 'https:') {
    tlsAgent ??= new https.Agent(reuse)
    return https.request(url, { ...options, agent: tlsAgent })
  }
  plainAgent ??= new http.Agent(reuse)
  return http.request(url, { ...options, agent: plainAgent })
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
