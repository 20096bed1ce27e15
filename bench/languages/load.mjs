// One backend in Node, for "bench languages". It prints the rate and its own CPU time for each operation as JSON.
// Usage: load.mjs CLIENT SERVERS CALLERS VALUE_BYTES WARM_UP_SECONDS SECONDS
import http from 'node:http'
import { createRequire } from 'node:module'
import { Etcd3 } from 'etcd3'
import WebSocket from 'ws'
import { joinRoom } from '../../sdk/built/packages/client/index.js'
import { createBackend, signToken } from '../../sdk/built/packages/server/index.js'
import { nodeFetch } from '../../sdk/built/packages/server/node.js'

const [client, servers, ...numbers] = process.argv.slice(2)
const [callers, valueBytes, warmUp, seconds] = numbers.map(Number)
if (client === 'version') {
  console.log(`Node ${process.versions.node}, etcd3 ${createRequire(import.meta.url)('etcd3/package.json').version}`)
  process.exit()
}

const value = 'x'.repeat(valueBytes)
const key = { id: 'app', secret: process.env.CONCLAVE_SECRET }
const token = () => signToken(key, { user: 'backend', role: 'server', room: client })
let orders = 0

/** @typedef {Record<'put' | 'get' | 'lock', (caller: number) => Promise<unknown>>} Operations */

/** @returns {Operations} */
function conclave(fetch) {
  const room = createBackend({ servers, key, fetch }).room(client, { lasting: true })
  return {
    put: caller => room.set(`key-${caller}`, value),
    get: caller => room.get(`key-${caller}`),
    lock: () => room.fenced(`order-${++orders}`, () => undefined),
  }
}

/** @returns {Promise<Omit<Operations, 'get'>>} */
async function joined() {
  const room = await joinRoom(client, { servers: servers.split(','), token, lasting: true, WebSocket })
  return {
    put: caller => room.set(`key-${caller}`, value),
    lock: () => room.fenced(`order-${++orders}`, () => undefined),
  }
}

/** @returns {Promise<Pick<Operations, 'put'>>} */
async function bareRequest() {
  const nodes = servers.split(',')
  const { hostname, port } = new URL(nodes[Math.floor(Math.random() * nodes.length)]) // as the clients choose theirs
  const headers = { authorization: `Bearer ${await token()}`, 'content-type': 'application/json' }
  const agent = new http.Agent({ keepAlive: true })
  const put = caller =>
    new Promise((resolve, reject) => {
      const path = `/v1/rooms/${client}/stores/default/keys/key-${caller}?lasting=true`
      const request = http.request({ hostname, port, path, method: 'PUT', headers, agent }, response => {
        if (response.statusCode >= 300) reject(new Error(`the put got the status ${response.statusCode}`))
        response.on('error', reject).on('end', resolve).resume()
      })
      request.on('error', reject).end(JSON.stringify(value))
    })
  return { put }
}

/** @returns {Operations} */
function etcd() {
  const etcd = new Etcd3({ hosts: servers.split(',') })
  return {
    put: caller => etcd.put(`key-${caller}`).value(value).exec(),
    get: caller => etcd.get(`key-${caller}`).string(),
    lock: () => etcd.lock(`order-${++orders}`).do(() => undefined),
  }
}

/** Lets each caller repeat an operation without a pause. */
async function measure(operation, seconds) {
  const [begun, cpuBefore] = [performance.now(), process.cpuUsage()]
  let count = 0
  const repeat = async (_, caller) => {
    for (; performance.now() - begun < seconds * 1000; count++) await operation(caller)
  }
  await Promise.all(Array.from({ length: callers }, repeat))
  return figuresOf(count, begun, cpuBefore)
}

/** Starts 4,000 puts at once. With the default timeouts, all must succeed. */
async function burst(put) {
  const [count, begun, cpuBefore] = [4_000, performance.now(), process.cpuUsage()]
  await Promise.all(Array.from({ length: count }, (_, i) => put(i)))
  return figuresOf(count, begun, cpuBefore)
}

function figuresOf(count, begun, cpuBefore) {
  const { user, system } = process.cpuUsage(cpuBefore)
  return { rate: (count * 1000) / (performance.now() - begun), client_cpu_us: (user + system) / count }
}

const clients = {
  'join-room': joined,
  'node-fetch': () => conclave(nodeFetch),
  'global-fetch': () => conclave(undefined),
  'bare-request': bareRequest,
  etcd3: etcd,
}
const calls = await clients[client]()
const operations = Object.entries(calls)
for (const [, operation] of operations) await measure(operation, warmUp)
const figures = {}
for (const [name, operation] of operations) figures[name] = await measure(operation, seconds)
if (client !== 'bare-request') figures.burst = await burst(calls.put)
process.stdout.write(`${JSON.stringify(figures)}\n`, () => process.exit())
