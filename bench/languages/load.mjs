// One backend in Node, for "bench languages". It runs the steps on its input, which languages_generator.go describes.
// Usage: load.mjs CLIENT SERVERS ROOMS VALUE_BYTES TTL_SECONDS
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd3 } from 'etcd3'
import WebSocket from 'ws'
import { joinRoom } from '../../sdk/built/packages/client/index.js'
import { createBackend, signToken } from '../../sdk/built/packages/server/index.js'
import { nodeFetch } from '../../sdk/built/packages/server/node.js'

const [client, servers, ...numbers] = process.argv.slice(2)
const [roomCount, valueBytes, ttl] = numbers.map(Number)
if (client === 'version') {
  console.log(`Node ${process.versions.node}, etcd3 ${createRequire(import.meta.url)('etcd3/package.json').version}`)
  process.exit()
}

const value = 'x'.repeat(valueBytes)
const key = { id: 'app', secret: process.env.CONCLAVE_SECRET }
/** Puts and gets go round these keys. The warm-up writes them all. */
const keyOf = (/** @type {number} */ call) => `key-${call % 256}`

/**
 * Each gets a number that no other call has. `acquire` returns the function that releases its lock.
 * `open` creates an account, and `lead` takes the lock of `fenced`.
 * @typedef {'put' | 'get' | 'lock' | 'acquire' | 'open' | 'lead' | 'transfer' | 'move' | 'fenced'} Name
 * @typedef {Record<Name, (call: number) => Promise<any>>} Operations
 */

let accountCount = 0
const account = (/** @type {number} */ call) => `account-${call % accountCount}`

function twoAccounts() {
  const from = Math.floor(Math.random() * accountCount)
  return [account(from), account(from + 1 + Math.floor(Math.random() * (accountCount - 1)))]
}

/** @returns {Operations} */
function conclave(fetch) {
  const backend = createBackend({ servers, key, fetch })
  const rooms = Array.from({ length: roomCount }, (_, i) => backend.room(`${client}-${i}`, { lasting: true }))
  let leader
  return {
    open: call => backend.room(account(call), { lasting: true }).set('balance', 0),
    async lead() {
      leader = await rooms[0].acquire('leader')
    },
    transfer() {
      const [from, to] = twoAccounts()
      return backend.room(from).transact(async tx => {
        const [mine, theirs] = await Promise.all([tx.get('balance'), tx.room(to).get('balance')])
        tx.set('balance', mine - 1)
        tx.room(to).set('balance', theirs + 1)
      })
    },
    move() {
      const [from, to] = twoAccounts()
      return backend.room(from).transact(tx => {
        tx.add('balance', -1)
        tx.room(to).add('balance', 1)
      })
    },
    fenced: call => leader.room(account(call)).set('state', value),
    put: call => rooms[call % roomCount].set(keyOf(call), value),
    get: call => rooms[call % roomCount].get(keyOf(call)),
    lock: call => rooms[call % roomCount].fenced(`order-${call}`, () => undefined),
    acquire: async call => (await rooms[call % roomCount].acquire(`order-${call}`, { ttl: ttl * 1000 })).release,
  }
}

/** @returns {Promise<Pick<Operations, 'put' | 'lock'>>} */
async function joined() {
  const token = () => signToken(key, { user: 'backend', role: 'server', room: client })
  const room = await joinRoom(client, { servers: servers.split(','), token, lasting: true, WebSocket })
  return {
    put: call => room.set(keyOf(call), value),
    lock: call => room.fenced(`order-${call}`, () => undefined),
  }
}

/** @returns {Operations} */
function etcd() {
  const etcd = new Etcd3({ hosts: servers.split(',') })
  let leaderRev
  /** It reads both keys in one request, and a failed attempt reads them again. */
  async function transfer() {
    const [from, to] = twoAccounts().map(name => `${name}/balance`)
    const gets = [from, to].map(key => ({ request_range: { key: Buffer.from(key) } }))
    let { responses, succeeded } = await etcd.kv.txn({ success: gets })
    do {
      const [payer, payee] = responses.map(read => read.response_range.kvs[0])
      const compare = [payer, payee].map(({ key, mod_revision }) => ({ key, target: 'Mod', mod_revision }))
      const put = ({ key, value }, by) => ({ request_put: { key, value: Buffer.from(`${Number(value) + by}`) } })
      const success = [put(payer, -1), put(payee, 1)]
      ;({ responses, succeeded } = await etcd.kv.txn({ compare, success, failure: gets }))
    } while (!succeeded)
  }
  return {
    open: call => etcd.put(`${account(call)}/balance`).value(0).exec(),
    async lead() {
      leaderRev = (await etcd.lease(ttl).put('node-leader').value('').exec()).header.revision
    },
    transfer,
    move: transfer,
    async fenced(call) {
      const put = etcd.put(`${account(call)}/state`).value(value)
      const { succeeded } = await etcd.if('node-leader', 'Create', '==', leaderRev).then(put).commit()
      if (!succeeded) throw new Error('the lock was lost')
    },
    put: call => etcd.put(keyOf(call)).value(value).exec(),
    get: call => etcd.get(keyOf(call)).string(),
    lock: call => etcd.lock(`order-${call}`).do(() => undefined),
    async acquire(call) {
      const lock = await etcd.lock(`order-${call}`).ttl(ttl).acquire()
      return () => lock.release()
    },
  }
}

const clients = {
  'join-room': joined,
  'node-fetch': () => conclave(nodeFetch),
  'global-fetch': () => conclave(undefined),
  etcd3: etcd,
}
const operations = await clients[client]()
let calls = 0
/** @type {number[]} */
let latencies = []
/** @type {(() => Promise<void>)[]} */
const releases = []

/** Makes one call, whose latency counts from when it was due. */
async function timed(operation, due = performance.now()) {
  await operations[operation](calls++)
  latencies.push(performance.now() - due)
}

const together = (length, work) => Promise.all(Array.from({ length }, () => work()))

const steps = {
  repeat({ operation, callers, seconds }) {
    const end = performance.now() + seconds * 1000
    return together(callers, async () => {
      while (performance.now() < end) await timed(operation)
    })
  },
  /** Each call starts in a callback of its own, as those of a web server do. */
  arrive({ operation, rate, seconds }) {
    const [started, begun] = [[], performance.now()]
    const gap = () => (-Math.log(1 - Math.random()) * 1000) / rate
    for (let after = 0; after < seconds * 1000; after += gap()) {
      const due = Math.ceil(after) // timers have whole milliseconds
      started.push(sleep(begun + due - performance.now()).then(() => timed(operation, begun + due)))
    }
    return Promise.all(started)
  },
  burst: ({ operation, callers }) => together(callers, () => timed(operation)),
  async bank({ rooms }) {
    accountCount = rooms
    await Promise.all(Array.from({ length: rooms }, (_, i) => operations.open(i)))
    await operations.lead(0)
  },
  acquire({ callers, locks, seconds }) {
    const [first, begun] = [calls, performance.now()]
    return together(callers, async () => {
      while (calls < first + locks) {
        const call = calls++
        await sleep(Math.max(0, begun + (1000 * seconds * (call - first)) / locks - performance.now()))
        releases.push(await operations.acquire(call))
      }
    })
  },
  idle: ({ seconds }) => sleep(seconds * 1000),
  release: ({ callers }) =>
    together(callers, async () => {
      while (releases.length) await releases.pop()()
    }),
}

for await (const line of createInterface({ input: process.stdin })) {
  const [step, begun, cpuBefore] = [JSON.parse(line), performance.now(), process.cpuUsage()]
  latencies = []
  try {
    await steps[step.do](step)
    const [seconds, { user, system }] = [(performance.now() - begun) / 1000, process.cpuUsage(cpuBefore)]
    latencies.sort((a, b) => a - b)
    console.log(JSON.stringify({ seconds, cpu_seconds: (user + system) / 1e6, latencies_ms: latencies }))
  } catch (error) {
    console.log(JSON.stringify({ error: `${error}` }))
  }
}
process.exit()
