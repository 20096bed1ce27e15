// These tests use a real node with the app's policy.
import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { afterAll, expect, onTestFinished, test } from 'vitest'
import { type Poker, reveal, startRound, vote } from '@/lib/poker'

const conclave = await startConclave({ root: `${import.meta.dirname}/..`, policy: 'policy.yaml' })
afterAll(conclave.stop)
const login = { number: 1, story: 'Login' }

async function join(table: string, user: string, role: 'host' | 'guest') {
  const token = conclave.tokenFor(user, role)
  const room = await joinRoom<Poker>(table, { servers: conclave.servers, token })
  onTestFinished(() => room.leave())
  return room
}

test('votes are secret until the host reveals them', async () => {
  const ada = await join('one', 'ada', 'host')
  await startRound(ada, undefined, 'Login', 60)
  await vote(await join('one', 'bob', 'guest'), login, '3')
  const cy = await join('one', 'cy', 'guest')
  await vote(cy, login, '8')
  expect(cy.entries('vote/').map(entry => entry.key)).toEqual(['vote/cy'])
  expect(cy.get('voted/bob')).toBe('bob')

  await reveal(ada, 1)
  const result = { story: 'Login', average: 5.5, votes: [{ name: 'bob', card: '3' }, { name: 'cy', card: '8' }] }
  await expect.poll(() => cy.get('result/1'), { timeout: 30_000 }).toMatchObject(result)
  await startRound(ada, login, 'Search', 60)
  expect(ada.entries('vote/')).toEqual([])
})

test('a guest cannot vote late, vote for somebody else, or run the round', async () => {
  const [ada, bob] = [await join('two', 'ada', 'host'), await join('two', 'bob', 'guest')]
  const forbidden = { code: 'forbidden' }
  await startRound(ada, undefined, 'Login', 60)
  await expect(bob.set('vote/ada', '21')).rejects.toMatchObject(forbidden)
  await expect(bob.delete('open')).rejects.toMatchObject(forbidden)
  await reveal(ada, 1)
  await expect(bob.set('vote/bob', '5')).rejects.toMatchObject(forbidden)
})

test('every acknowledged vote is counted, even at the last moment', async () => {
  const ada = await join('three', 'ada', 'host')
  const guests = await Promise.all(Array.from({ length: 10 }, (_, i) => join('three', `guest${i}`, 'guest')))
  await startRound(ada, undefined, 'Login', 60)
  const votes = Promise.allSettled(guests.map(guest => vote(guest, login, '5')))
  await reveal(ada, 1)
  const acknowledged = (await votes).filter(outcome => outcome.status === 'fulfilled')
  expect(ada.get('result/1').votes).toHaveLength(acknowledged.length)
})

test('the countdown closes the round without a host', async () => {
  const ada = await join('four', 'ada', 'host')
  const bob = await join('four', 'bob', 'guest')
  await startRound(ada, undefined, 'Login', 1)
  await ada.leave()
  await expect.poll(() => bob.read('open'), { timeout: 30_000 }).toBeUndefined()
  await expect(bob.set('vote/bob', '5')).rejects.toMatchObject({ code: 'forbidden' })
})
