// Usage: node many-locks.mjs nodeFetch|fetch LOCKS TTL [singly], with CONCLAVE_SERVER, CONCLAVE_KEY and CONCLAVE_SECRET.
// Takes the locks of as many keys at once, holds them all together, writes under each, and releases them. With `singly`,
// the node lacks the route for batches. It prints counts as JSON. many-calls.test.ts runs it with a limit on files.
import { subscribe } from 'node:diagnostics_channel'
import { createBackend } from '@conclave/server'
import { nodeFetch } from '@conclave/server/node'

const [client, , , singly] = process.argv.slice(2)
const [locks, ttl] = process.argv.slice(3).map(Number)
const { CONCLAVE_SERVER: servers, CONCLAVE_KEY: id, CONCLAVE_SECRET: secret } = process.env
const send = client === 'nodeFetch' ? nodeFetch : globalThis.fetch
const fetch = singly ? (url, init) => send(url.replace('/v1/batch', '/v1/unknown'), init) : send
const room = createBackend({ servers, key: { id, secret }, fetch, timeout: 240_000 }).room(client, { lasting: true })
let opened = 0
subscribe('net.client.socket', ({ socket }) => socket.once('connect', () => opened++))

const begun = performance.now()
const held = await Promise.all(Array.from({ length: locks }, (_, i) => room.acquire(`key-${i}`, { ttl })))
await Promise.all(held.map((lock, i) => lock.store.set(`key-${i}`, i).then(lock.release)))
const ms = Math.round(performance.now() - begun)
const once = (await room.entries('key-')).filter(entry => entry.version === 1).length
process.stdout.write(JSON.stringify({ ms, opened, once }), () => process.exit())
