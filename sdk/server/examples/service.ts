// A service with the recipes of the guide "Backends and cron jobs". Start it several times, and stop the leader.
import { once } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { joinRoom } from '@conclave/client'
import { ConclaveError, createBackend, type HeldLock } from '@conclave/server'
import { nodeFetch } from '@conclave/server/node'

const servers = process.env.CONCLAVE_SERVER!.split(',')
const key = { id: process.env.CONCLAVE_KEY!, secret: process.env.CONCLAVE_SECRET! }
const backend = createBackend({ servers, key, fetch: nodeFetch })
const services = backend.room('services', { lasting: true })
const limits = backend.room('limits', { lasting: true })
const name = `process ${process.pid}`

/** Waits until this process is the leader, and then runs `work`, whose signal aborts if the lock is lost. */
const lead = (work: (leader: HeldLock<object>) => Promise<unknown>) =>
  services.fenced('leader', work, { wait: Infinity, data: name, delay: 5_000 })

/** Lists this process under "api" until the lock is lost. */
const register = () => services.fenced('api', ({ signal }) => once(signal, 'abort'), { shared: true, data: name })

/** Returns the live instances for "api", and the leader's name for "leader". */
const holders = async (lock: string) => (await services.lockHolders(lock)).map(holder => holder.data)

/** Counts a user's call, unless the user has reached the limit for this minute. */
async function allow(user: string, most: number): Promise<boolean> {
  try {
    await limits.add(`${user}/${Math.floor(Date.now() / 60_000)}`, 1, { max: most, ttl: 60_000 })
    return true
  } catch (error) {
    if (error instanceof ConclaveError && error.details.reason === 'bound') return false
    throw error
  }
}

/** Takes up a role again whenever it is lost. */
async function repeat(role: () => Promise<unknown>): Promise<never> {
  for (;;) {
    await role().catch(error => console.error(`${error}`))
    await sleep(1_000)
  }
}

// The configuration comes over a WebSocket, so reading a flag needs no request. Node has a WebSocket from version 22.
const token = () => backend.signToken({ user: 'backend', role: 'server', room: 'flags' })
const flags = await joinRoom<{ checkout?: boolean }>('flags', { servers, token, lasting: true })
// A room that has closed, as it does after a restore, never comes back. So let the supervisor restart the service.
flags.onStatus((status, { error }) => {
  if (status !== 'closed') return
  console.error(`the flags are no longer followed: ${error}`)
  process.exit(1)
})

void repeat(register)
await repeat(() =>
  lead(async ({ fence, signal, room }) => {
    await room('shards/7', { lasting: true }).set('worker', name) // refused if the lock is lost
    console.log('leading with the fence', fence)
    while (!signal.aborted) {
      const [instances, allowed] = await Promise.all([holders('api'), allow('ada', 2)])
      console.log(JSON.stringify({ instances, checkout: flags.get('checkout') ?? false, allowed }))
      await sleep(1_000)
    }
  }),
)
