// The README's example in a crowd. CLIENTS=250 prints the bytes for a larger one.
import { expect, test } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { patient, stage, until } from './people.js'

const people = Number(process.env.CLIENTS ?? 60)
const atOnce = 10
const { enter } = stage(() => Cluster.start(['--address-share', '100']))

/** Calls f for each person, for a few at a time, because all clients share one thread. */
async function forEachPerson<T>(f: (person: number) => Promise<T>): Promise<T[]> {
  const results: T[] = []
  for (let first = 0; first < people; first += atOnce) {
    const some = Array.from({ length: Math.min(atOnce, people - first) }, (_, i) => f(first + i))
    results.push(...(await Promise.all(some)))
  }
  return results
}

test('a vote in a shared object costs each person at most 300 bytes', { timeout: 600_000 }, async () => {
  const crowd = await forEachPerson(i => enter({ defaults: { votes: {} }, name: `Person ${i}` } as object))
  await until(() => crowd.every(([room]) => room.peers.length === people))
  for (const [, proxy] of crowd) proxy.received = 0

  await forEachPerson(i => crowd[i]![0].change('votes', votes => void (votes[`person-${i}`] = 'pizza'), patient))
  for (const [room] of crowd) await until(() => Object.keys(room.get('votes')).length === people)

  const received = crowd.map(([, proxy]) => proxy.received)
  const average = received.reduce((a, b) => a + b) / people
  if (process.env.CLIENTS) console.log(`bytes per person: ${average} on average, ${Math.max(...received)} at most`)
  expect(average / people).toBeLessThanOrEqual(300)
})
