// Usage: node silenced.mjs PORT
// Runs Node's clients through the proxy at that port, and silences their open connections while new ones work, as when a
// NAT gateway restarts. cmd/conclave/e2e runs it behind each proxy of the manual.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinRoom } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { nodeFetch } from '@conclave/server/node'

/** @type {import('node:net').Socket[]} */
const open = []
const gateway = createServer(near => {
  const far = connect(Number(process.argv[2]), '127.0.0.1')
  for (const socket of [near, far]) open.push(socket.on('error', () => undefined))
  near.pipe(far).pipe(near)
})
await once(gateway.listen(0, '127.0.0.1'), 'listening')
const servers = `https://localhost:${gateway.address().port}/conclave`

const [portable, fast] = [undefined, nodeFetch].map(fetch =>
  createBackend({ servers, token: 'unchecked', fetch, timeout: 60_000 }).room('jobs', { lasting: true }),
)
await portable.set('count', 0)
const joined = await joinRoom('jobs', { servers, deadline: 60_000 })
// Proxies allow about 100 streams on one HTTP/2 connection.
const others = []
while (others.length < 101) others.push(await joinRoom('jobs', { servers, observe: true }))
await Promise.all(others.map(room => room.leave()))

await portable.get('count')
await Promise.all(Array.from({ length: 10 }, () => fast.get('count')))
await fast.fenced('job', async ({ store }) => {
  for (const socket of open) socket.unpipe().pause()
  await Promise.all([portable.add('count', 1), joined.add('count', 1), sleep(16_000)]) // longer than the lock's TTL
  await store.add('count', 1)
})
assert.equal(await portable.get('count'), 3)
process.exit()
