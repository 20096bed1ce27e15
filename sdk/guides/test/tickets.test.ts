// The ticket sale, under the policy that its page shows.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { joinRoom } from '@conclave/client'
import { createBackend } from '@conclave/server'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import WebSocket from 'ws'
import { parse } from 'yaml'
import type { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import { book, cancel, openSale, type Sale } from '../src/tickets.js'

const page = readFileSync(join(import.meta.dirname, '../../../docs/guides/tickets.md'), 'utf8')
const policy = /```yaml\n(.*?)```/s.exec(page)![1]!
const until = <T>(what: () => T) => vi.waitUntil(what, { timeout: 60_000, interval: 20 })

let cluster: Cluster
beforeAll(async () => {
  cluster = await clusterWithTokens()
  await setPolicy(cluster, 'sale-*', parse(policy))
  await setPolicy(cluster, 'short-*', parse(policy.replace('max_ttl: 10m', 'max_ttl: 4s')))
})
afterAll(() => cluster?.stop())

async function open(name: string) {
  const room = createBackend({ servers: cluster.servers, token: sign('shop', 'server') }).room<Sale>(name)
  await openSale(room, ['a', 'b', 'c'], 20)
  return room
}

async function enter(name: string, user: string, options: object = {}) {
  const connection = { servers: cluster.servers, WebSocket: new Network().WebSocket, timeout: 60_000 }
  const room = await joinRoom<any>(name, { ...connection, token: sign(user), ...options })
  onTestFinished(() => room.leave())
  return room
}

test('a paid seat stays when the buyer leaves, until it is cancelled', async () => {
  const shop = await open('sale-1')
  const [ada, bob] = [await enter('sale-1', 'ada'), await enter('sale-1', 'bob')]
  expect((await ada.claim('seat/a').take()).mine).toBe(true)
  expect((await bob.claim('seat/a').take()).mine).toBe(false)
  expect(await book(shop, 'a', 'bob', 'p0')).toBe('refund')
  for (const _ of [1, 2]) expect(await book(shop, 'a', 'ada', 'p1')).toBe('booked')
  expect(await book(shop, 'a', 'ada', 'p2')).toBe('refund')
  await expect(ada.delete('seat/a')).rejects.toMatchObject({ code: 'forbidden' })
  await ada.leave()
  const entry = await shop.entry('seat/a')
  expect([entry?.value, entry?.bound_to, entry?.expires_at]).toEqual([{ owner: 'ada' }, undefined, undefined])

  const cancelled = [await cancel(shop, 'a', 'bob'), await cancel(shop, 'a', 'ada'), await cancel(shop, 'a', 'ada')]
  expect(cancelled).toEqual([false, true, false])
  await book(shop, 'a', 'ada', 'p1')
  await until(async () => (await bob.claim('seat/a').take()).mine)
})

test('an early fan waits for the sale, which has a long grace, and a repeat harms no booking', async () => {
  await expect(enter('sale-early', 'fan')).rejects.toMatchObject({ code: 'forbidden', details: { reason: 'existing' } })
  const shop = await open('sale-early')
  const fan = await enter('sale-early', 'fan')
  for (const id of 'ab') expect((await fan.claim(`seat/${id}`).take()).mine).toBe(true)
  await book(shop, 'a', 'fan', 'p1')
  const before = await shop.entries('seat/')
  await openSale(shop, ['a', 'b', 'c', ...Array.from({ length: 247 }, (_, i) => `r${i}`)], 20)
  expect(await shop.entries('seat/')).toEqual(before)
  expect(await shop.entries('map/')).toHaveLength(250)
  expect(await shop.info()).toMatchObject({ grace_ms: 600_000, lasting: true })
})

test('a guest cannot cheat', async () => {
  await open('sale-2')
  const [eve, tab] = [await enter('sale-2', 'eve'), await enter('sale-2', 'eve')]
  const refused = (call: Promise<unknown>, details: object) => expect(call).rejects.toMatchObject({ details })
  await refused(eve.claim('seat/invented').take(), { reason: 'exists' })
  await refused(eve.claim('seat/a').take({ owner: 'eve' }), { reason: 'value' })
  await refused(eve.set('seat/a', 'eve'), { key: 'seat/a' })
  await refused(eve.set('payment/p', 'booked'), { key: 'payment/p' })
  for (const id of 'ab') await eve.claim(`seat/${id}`).take()
  await refused(tab.claim('seat/c').take(), { limit: 'max_keys' })
  await refused(eve.set('seat/a', 'eve'), { key: 'seat/a' })
})

test('a hold ends on time, whatever its holder does', async () => {
  const shop = await open('short-1')
  const [eve, tab, bob] = await Promise.all(['eve', 'eve', 'bob'].map(user => enter('short-1', user)))
  await eve!.claim('seat/a').take()
  const deadline = async () => Date.parse((await shop.entry('seat/a'))?.expires_at ?? '') || 0
  const first = await deadline()
  await tab!.claim('seat/a').take(undefined, { ttl: 600_000 })
  await tab!.transact((state, tx) => {
    if (!state['seat/a']) return
    delete state['seat/a']
    tx.set('seat/a', 'eve', { bind: true, ttl: 600_000 })
  })
  expect(await deadline()).toBeLessThan(first + 1_000)
  await until(async () => (await bob!.claim('seat/a').take()).mine)
  expect([eve!.claim('seat/a').mine, tab!.claim('seat/a').mine]).toEqual([false, false])
})

/** A socket with a round trip of 150 ms. */
class Distant extends WebSocket {
  override send(data: string) {
    setTimeout(() => this.readyState === this.OPEN && super.send(data), 75)
  }

  override emit(event: string, ...args: unknown[]) {
    return event === 'message' || event === 'close'
      ? !!setTimeout(() => super.emit(event, ...args), 75)
      : super.emit(event, ...args)
  }
}

/** Joins without a client, and returns a function that tries every way to get more than one ticket. */
async function cheater(name: string, user: string) {
  const socket = new Distant(`${cluster.servers[0]!.replace('http', 'ws')}/v1/rooms/${name}/socket`)
  onTestFinished(() => socket.terminate())
  const waiting = new Map<number, (ok: boolean) => void>()
  socket.on('message', data => {
    const frame = JSON.parse(String(data))
    waiting.get(frame.id)?.('ok' in frame)
  })
  const ask = (body: object) =>
    new Promise<boolean>(done => {
      waiting.set(waiting.size + 1, done)
      socket.send(JSON.stringify({ id: waiting.size, ...body }))
    })
  await new Promise(done => socket.on('open', done))
  expect(await ask({ do: 'hello', v: 1, token: sign(user), watch: [] })).toBe(true)
  const put = (key: string, more = {}) => ({ do: 'put', key: `ticket/${key}`, value: true, ...more })
  const cheats = [
    put(`${user}-2`),
    put(user, { bind: true }),
    { do: 'delete', prefix: 'ticket/' },
    { do: 'merge', set: { [`ticket/${user}`]: true, [`ticket/${user}/2`]: true } },
    // biome-ignore lint/suspicious/noThenProperty: this is the protocol's name
    { do: 'txn', then: [{ do: 'delete', key: 'ticket/guest1' }, put(user)] },
  ]
  return async () => {
    const [first, again, ...others] = await Promise.all([put(user), put(user), ...cheats].map(ask))
    expect([again, ...others]).not.toContain(true)
    return first!
  }
}

test('a crowd races for 100 tickets, and a tenth of it cheats', async () => {
  const shop = await open('sale-3')
  const guests = Array.from({ length: Number(process.env.GUESTS ?? 150) }, (_, i) => `guest${i}`)
  const buyers = await Promise.all(
    guests.map(async (user, i) => {
      if (i % 10 === 0) return cheater('sale-3', user)
      const room = await enter('sale-3', user, { WebSocket: Distant })
      return () =>
        room.set(`ticket/${user}`, true).then(
          () => true,
          e => (e.details.limit === 'max_total' ? false : Promise.reject(e)),
        )
    }),
  )
  const start = performance.now()
  const bought = await Promise.all(buyers.map(buy => buy()))
  console.log(`${guests.length} guests knew their outcome after ${Math.round(performance.now() - start)} ms`)
  const sold = (await shop.entries('ticket/')).map(entry => entry.key.slice('ticket/'.length))
  expect(sold).toHaveLength(100)
  expect(sold.sort()).toEqual(guests.filter((_, i) => bought[i]).sort())
})
