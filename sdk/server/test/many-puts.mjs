// Usage: node many-puts.mjs nodeFetch|fetch PUTS TTL, with CONCLAVE_SERVER, CONCLAVE_KEY and CONCLAVE_SECRET.
// Starts the puts at once, while it holds a lock for which one acquire for every 40 puts is waiting. It prints counts
// as JSON. many-calls.test.ts runs it with a limit on files.
import { subscribe } from 'node:diagnostics_channel'
import { setTimeout as sleep } from 'node:timers/promises'
import { createBackend } from '@conclave/server'
import { nodeFetch } from '@conclave/server/node'

const [client, puts, ttl] = [process.argv[2], ...process.argv.slice(3).map(Number)]
const { CONCLAVE_SERVER: servers, CONCLAVE_KEY: id, CONCLAVE_SECRET: secret } = process.env
const fetch = client === 'nodeFetch' ? nodeFetch : undefined
const backend = createBackend({ servers, key: { id, secret }, fetch, timeout: 240_000 })
const room = backend.room(client, { lasting: true })
const times = (length, call) => Promise.all(Array.from({ length }, (_, i) => call(i)))
let connections = 0
subscribe('net.client.socket', ({ socket }) => socket.once('connect', () => connections++))

const lock = await room.acquire('lock', { ttl })
const before = connections
const waiters = times(puts / 40, () => room.fenced('lock', () => undefined, { ttl, wait: Infinity }))
while (connections - before < puts / 80) await sleep(10) // some of them find idle connections

const [begun, idle] = [performance.now(), connections]
await times(puts, i => room.set(`key-${i}`, 'x'.repeat(256)))
const counts = { ms: Math.round(performance.now() - begun), opened: connections - idle }
await lock.release()
await waiters
const once = (await room.entries('key-')).filter(entry => entry.version === 1).length
process.stdout.write(JSON.stringify({ ...counts, once }), () => process.exit())
