import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'

/**
 * `lose` and `bad gateway` forward the request and discard the response. `refuse` closes the connection
 * without forwarding it, and a number is the status of the proxy's own page.
 */
export type Fault = 'lose' | 'bad gateway' | 'refuse' | number | undefined

/** Starts an HTTP proxy in front of a node. `faultFor` decides what happens to each request. */
export async function startProxy(node: string, faultFor: (method: string, path: string) => Fault | Promise<Fault>) {
  const server = createServer(async (request, response) => {
    const { method = 'GET', url = '/' } = request
    const body = await buffer(request)
    const fault = await faultFor(method, url)
    if (fault === 'refuse') return request.socket.destroy()
    if (typeof fault === 'number') return response.writeHead(fault).end('<h1>No</h1>')
    const headers = Object.entries(request.headers).filter(([name]) => /^(auth|idem|conclave|content-type)/.test(name))
    const init = { method, headers: headers as [string, string][], body: body.length ? body : undefined }
    const result = await fetch(node + url, init).catch(() => undefined)
    const text = await result?.text()
    if (fault === 'lose' || !result) request.socket.destroy()
    else if (fault === 'bad gateway') response.writeHead(502).end('<h1>Bad Gateway</h1>')
    else response.writeHead(result.status, [...result.headers].filter(([name]) => /^conclave/.test(name))).end(text)
  }).listen(0, '127.0.0.1')
  await once(server, 'listening')
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: () => void server.close().closeAllConnections(),
  }
}
