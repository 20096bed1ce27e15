// The Node program of TestHolders, which describes what it does.
import { setTimeout as sleep } from 'node:timers/promises'
import { createBackend, type HeldLock } from '@conclave/server'
import { nodeFetch } from '../../../built/packages/server/node.js'

const [servers, name, role] = process.argv.slice(2) as [string, string, string]
const say = (event: string) => console.log(event, Date.now())

async function work({ fence, signal, store }: HeldLock<Record<string, number>>): Promise<void> {
  say('holds')
  if (role === 'rival') return store.set('rival', fence)
  signal.addEventListener('abort', () => say('told'))
  while (!signal.aborted) {
    await store.add('holder', 1).catch(() => undefined) // a careless holder ignores errors
    await sleep(50)
  }
  await store.add('holder', 1).then(
    () => say('wrote'),
    () => undefined,
  )
}

createBackend({ servers, token: process.env.TOKEN, fetch: nodeFetch })
  .room<Record<string, number>>(name)
  .fenced('job', work, { ttl: 8_000, wait: Infinity })
  .then(
    () => say('succeeded'),
    error => {
      console.error(error)
      say('failed')
    },
  )
