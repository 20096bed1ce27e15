import { once } from 'node:events'
import http from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { createBackend } from '../src/index.js'
import { Pool } from '../src/node-pool.js'

afterEach(() => void vi.restoreAllMocks())

/** Returns a pool with ten connections that have been idle for five seconds. Its server never answers `/silent`. */
async function idlePool(hint?: string) {
  let now = 0
  vi.spyOn(performance, 'now').mockImplementation(() => now)
  const server = http.createServer({ keepAliveTimeout: 0 }, (request, response) => {
    if (request.url !== '/silent') response.writeHead(200, hint ? { 'Keep-Alive': hint } : {}).end()
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close().closeAllConnections())
  const pool = new Pool(http.Agent)
  const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, agent: pool.agent }
  const send = (path: string, mayWait = false) =>
    pool.start(() => http.get({ ...target, path }, response => response.resume()), mayWait)
  const requests = Array.from({ length: 10 }, () => send('/'))
  await Promise.all(requests.map(request => once(request, 'close')))
  await nextTurn()
  const pass = (ms: number) => {
    now += ms
  }
  pass(5_000)
  return { send, pass, socket: requests[0]!.socket as Socket }
}

test.each([
  [undefined, 4_000],
  ['timeout=soon', 4_000],
  ['timeout=3', 2_000],
  ['max=5, timeout=30', 29_000],
  ['timeout=600', 30_000],
])('with the hint %s, an idle connection is kept for %d ms', async (hint, limit) => {
  expect((await idlePool(hint)).socket.timeout).toBe(limit)
})

test('after a renewal on a silenced connection, the next one does not try another idle one', async () => {
  const { send, pass } = await idlePool('timeout=30')
  expect(send('/silent').reusedSocket).toBe(true)
  pass(3_750)
  expect(send('/').reusedSocket).toBe(false)
})

test('a wait for a lock casts no doubt on the idle connections, until it is given up', async () => {
  const { send, pass } = await idlePool('timeout=30')
  const wait = send('/silent', true)
  await once(wait, 'finish')
  pass(10_000)
  expect(send('/silent', true).reusedSocket).toBe(true)
  await once(wait.destroy(), 'error')
  expect(send('/').reusedSocket).toBe(false)
})

test('a timeout of fetch names nodeFetch where HTTP/2 is possible', async () => {
  const fetch = (_: string, { signal }: RequestInit) => once(signal!, 'abort').then(() => Promise.reject(new Error()))
  const failure = (servers: string) =>
    createBackend({ servers, token: 'token', timeout: 50, fetch }).room('r').set('k', 1).catch(String)
  expect(await failure('https://rooms.test')).toContain('nodeFetch')
  expect(await failure('http://rooms.test')).not.toContain('nodeFetch')
})
