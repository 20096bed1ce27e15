import { execFile } from 'node:child_process'
import dns from 'node:dns'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer, type RequestListener, type Server, type ServerResponse } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { deadServer } from '../../test/cluster.js'
import { createBackend } from '../src/index.js'
import { nodeFetch } from '../src/node.js'

const run = promisify(execFile)

afterEach(() => void vi.restoreAllMocks())

async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

const serve = async (handler: RequestListener) => `http://127.0.0.1:${await listen(createServer(handler))}`

test('requests share a connection, and carry text in both directions', async () => {
  const ports = new Set<number | undefined>()
  const url = await serve(async (request, response) => {
    ports.add(request.socket.remotePort)
    response.writeHead(302, { Location: `/${request.method}/${request.headers['x-name']}` })
    response.end((await text(request)).repeat(50_000))
  })
  for (const method of ['POST', 'DELETE']) {
    const response = await nodeFetch(url, { method, headers: { 'X-Name': 'ada' }, body: 'Zoë🎉' })
    expect([response.status, response.ok, response.headers.get('Location')]).toEqual([302, false, `/${method}/ada`])
    expect(await response.text()).toBe('Zoë🎉'.repeat(50_000))
  }
  expect(ports.size).toBe(1)
})

test('a request is not repeated if its kept connection breaks, and the error has its code', async () => {
  let requests = 0
  const url = await serve((request, response) => (++requests === 1 ? response.end() : request.socket.destroy()))
  await nodeFetch(url)
  await expect(nodeFetch(url)).rejects.toMatchObject({ code: 'ECONNRESET' })
  expect(requests).toBe(2)
})

test('half a response is an error', async () => {
  const url = await serve((request, response) => {
    response.writeHead(200, { 'Content-Length': 100 }).write('{"rev"', () => request.socket.destroy())
  })
  await expect(nodeFetch(url)).rejects.toMatchObject({ code: 'ECONNRESET' })
})

test('a write whose connection is refused is known not to be applied', async () => {
  const room = createBackend({ servers: deadServer, token: 'token', timeout: 50, fetch: nodeFetch }).room('r')
  await expect(room.set('k', 1)).rejects.toMatchObject({ code: 'unavailable', retry: 'safe' })
})

test('a backend sends a User-Agent, and the path of its server', async () => {
  const url = await serve((request, response) => response.end(JSON.stringify({ value: [request.url, request.headers] })))
  const room = createBackend({ servers: `${url}/base/`, token: 'token', fetch: nodeFetch }).room('r')
  const headers = { 'user-agent': 'conclave-server', authorization: 'Bearer token' }
  expect(await room.get('a b')).toMatchObject(['/base/v1/rooms/r/stores/default/keys/a%20b', headers])
})

test('a write whose connection breaks after it was sent has an unknown outcome', async () => {
  const servers = await serve(request => request.socket.destroy())
  const room = createBackend({ servers, token: 'token', timeout: 9_000, fetch: nodeFetch }).room('r')
  vi.spyOn(Math, 'random').mockReturnValueOnce(1_000) // so long a pause that there is no second attempt
  await expect(room.set('k', 1)).rejects.toMatchObject({ code: 'unknown_outcome' })
})

test('a slow lookup leaves no write in doubt, and later attempts use its answer', async () => {
  const port = await listen(createServer((_, response) => response.end('{"applied":true,"results":[]}')))
  const lookup = vi.spyOn(dns, 'lookup').mockImplementation((() => undefined) as never)
  const room = (timeout: number) =>
    createBackend({ servers: `http://slow.test:${port}`, token: 'token', timeout, fetch: nodeFetch }).room('r')
  const failure = { code: 'unavailable', retry: 'safe', message: expect.stringContaining('the lookup of its name') }
  await expect(room(1_100).set('k', 1)).rejects.toMatchObject(failure)
  const answer = (lookup.mock.calls[0] as unknown[])[2] as (error: null, addresses: dns.LookupAddress[]) => void
  await sleep(1_000) // on a busy machine, the lookup has begun too late to count as slow yet
  answer(null, [{ address: '127.0.0.1', family: 4 }])
  await Promise.all([room(60_000).set('k', 1), room(60_000).set('k', 2)])
  expect(lookup).toHaveBeenCalledOnce()
})

test('the signal ends a request and closes its connection, also in the middle of a response', async () => {
  const held: ServerResponse[] = []
  const url = await serve((_, response) => held.push(response) && response.write('{'))
  const stop = new AbortController()
  const response = nodeFetch(url, { signal: stop.signal })
  await vi.waitUntil(() => held.length, 60_000)
  const closed = once(held[0]!, 'close')
  stop.abort(new Error('enough'))
  await expect(response).rejects.toThrow('enough')
  await closed
  await expect(nodeFetch(url, { signal: stop.signal })).rejects.toThrow('enough')
  expect(held).toHaveLength(1)
})

test('no request queues behind those that wait', async () => {
  const held: ServerResponse[] = []
  const url = await serve((_, response) => {
    if (held.push(response) === 300) for (const each of held) each.end()
  })
  const responses = await Promise.all(Array.from({ length: 300 }, () => nodeFetch(url)))
  expect(responses.every(response => response.ok)).toBe(true)
})

test('it verifies certificates, and an idle connection does not keep the process alive', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'node-fetch-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const pem = join(directory, 'node.pem')
  const subject = ['-subj', '/CN=node', '-addext', 'subjectAltName=IP:127.0.0.1']
  const files = ['-keyout', `${pem}.key`, '-out', pem]
  await run('openssl', ['req', '-x509', '-newkey', 'ed25519', '-nodes', ...subject, ...files])
  const identity = { cert: readFileSync(pem), key: readFileSync(`${pem}.key`) }
  const url = `https://127.0.0.1:${await listen(createTlsServer(identity, (_, response) => response.end('hello')))}`
  await expect(nodeFetch(url)).rejects.toMatchObject({ code: 'DEPTH_ZERO_SELF_SIGNED_CERT' })
  for (const fetch of [nodeFetch, undefined]) {
    const room = createBackend({ servers: url, token: 'token', timeout: 9_000, fetch }).room('r')
    const failure = { code: 'unavailable', retry: 'safe', message: expect.stringContaining('self-signed') }
    vi.spyOn(Math, 'random').mockReturnValueOnce(1_000) // so long a pause that there is no second attempt
    await expect(room.set('k', 1)).rejects.toMatchObject(failure)
  }

  const program = `import { nodeFetch } from '@conclave/server/node'
    const response = await nodeFetch('${url}')
    await new Promise(done => setImmediate(done))
    console.log(await response.text(), process.getActiveResourcesInfo().filter(kind => /TCP|TLS|Timeout/.test(kind)))`
  const options = { cwd: import.meta.dirname, env: { NODE_EXTRA_CA_CERTS: pem } }
  expect((await run(process.execPath, ['--input-type=module', '-e', program], options)).stdout).toBe('hello []\n')
})
