// Planning poker, under the policy that its page shows.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type ConclaveError, joinRoom, type Room } from '@conclave/client'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { parse } from 'yaml'
import { type Cluster, sleep } from '../../test/cluster.js'
import { FaultProxy } from '../../test/proxy.js'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import { reveal, startRound, vote } from '../src/reveal.js'

// For a long run: ROOMS=5 ROUNDS=40, or CLIENTS=900 ROUNDS=1.
const { ROOMS = 1, ROUNDS = 2, CLIENTS = 50 } = process.env
const [rounds, guestCount] = [Number(ROUNDS), Number(CLIENTS)]
const timeout = 180_000 + rounds * 30_000
const until = (what: () => unknown) => vi.waitUntil(what, { timeout: 60_000, interval: 20 })

const rooms: Room<any>[] = []
let cluster: Cluster
beforeAll(async () => {
  cluster = await clusterWithTokens(['--address-share', '100'])
  const text = readFileSync(join(import.meta.dirname, '../../../docs/guides/poll.md'), 'utf8')
  await setPolicy(cluster, 'poll*', parse(/```yaml\n(.*?)```/s.exec(text)![1]!))
})
afterAll(() => cluster?.stop())
afterEach(() => Promise.all(rooms.splice(0).map(room => room.leave())))

async function enter(name: string, user: string, role: string, options: object = {}, proxy = new FaultProxy()) {
  const connection = { servers: cluster.servers, WebSocket: proxy.WebSocket, timeout: 120_000 }
  const room = await joinRoom<any>(name, { ...options, ...connection, token: sign(user, role) })
  rooms.push(room)
  return room
}

/** Plays one round, and returns how many votes were acknowledged after the host began to reveal. */
async function playRound(host: Room<any>, guests: Room<any>[], round: number): Promise<number> {
  await startRound(host, host.get('round'))
  const acknowledged: Record<string, string> = {}
  let late = 0
  let revealing = false
  const cast = async (guest: Room<any>, choice: string) => {
    await vote(guest, round + 1, guest.self!.user!, choice)
    acknowledged[guest.self!.user!] = choice
    late += Number(revealing)
  }
  // Everybody votes once. Then up to fifty keep changing their minds, until the servers refuse it.
  for (let i = 0; i < guests.length; i += 50) await Promise.all(guests.slice(i, i + 50).map(g => cast(g, `${round}`)))
  const voting = guests.slice(0, 50).map(async guest => {
    for (let i = 0; ; i++) {
      await sleep(Math.random() * 200)
      const refusal = await cast(guest, `${round}.${i}`).catch((e: ConclaveError) => e)
      if (refusal) return refusal.code
    }
  })
  revealing = true
  const [codes] = await Promise.all([Promise.all(voting), reveal(host, round + 1)])
  expect(new Set(codes)).toEqual(new Set(['forbidden']))
  expect(Object.keys(acknowledged)).toHaveLength(guests.length)
  expect(host.get('result')).toEqual(acknowledged)
  return late
}

test('a host on a slow connection reveals every acknowledged vote', { timeout }, async () => {
  const play = async (name: string) => {
    const slow = new FaultProxy()
    const host = await enter(name, 'host', 'host', {}, slow)
    const guests: Room<any>[] = []
    for (let i = 0; i < guestCount; i++) guests.push(await enter(name, `guest${i}`, 'guest'))
    slow.delay = 300
    let late = 0
    for (let round = 0; round < rounds; round++) late += await playRound(host, guests, round)
    await until(() => guests.every(guest => guest.get('result')?.guest0 === host.get('result').guest0))
    if (process.env.ROUNDS) console.log(`${name}: ${rounds} rounds, ${late} votes while the host revealed`)
  }
  await Promise.all(Array.from({ length: Number(ROOMS) }, (_, i) => play(`poll${i}`)))
})
