import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { joinRoom, type Room } from '../src/index.js'

// `make soak` does this for two minutes with 50 clients.
const seconds = Number(process.env.SOAK ?? 6)
const clients = seconds > 30 ? 50 : 20

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.start()
})
afterAll(() => cluster.stop())

interface State {
  total: number
  of: Record<string, number>
}

const join = (name: string, network = new Network()) =>
  joinRoom<State>(name, {
    servers: cluster.servers,
    WebSocket: network.WebSocket,
    defaults: { total: 0, of: {} },
    timeout: 30_000,
  })

/** What the servers have. */
const stored = async (room: string) => {
  const keys = (await fetch(`${cluster.servers[1]}/v1/rooms/${room}/stores/default`).then(r => r.json())) as {
    entries: { key: string; value: any }[]
  }
  return Object.fromEntries(keys.entries.map(e => [e.key, e.value]))
}

/** Notes what a client shows, and returns whether it has ever gone back. */
function watchTotal(r: Room<State>) {
  let last = 0
  const steps = { back: 0 }
  r.subscribe('total', n => {
    if (n < last) steps.back++
    last = n
  })
  return steps
}

test('twenty clients change one object a hundred times each while the leader is killed', async () => {
  const rooms = await Promise.all(Array.from({ length: 20 }, () => join('race')))
  const steps = rooms.map(watchTotal)
  const write = rooms.flatMap((r, i) =>
    Array.from({ length: 100 }, () =>
      sleep(Math.random() * 2000).then(() =>
        r.transact(
          s => {
            s.total++
            s.of[`c${i}`] = (s.of[`c${i}`] ?? 0) + 1
          },
          { deadline: 60_000 },
        ),
      ),
    ),
  )
  await sleep(500)
  const leader = await cluster.leader()
  cluster.kill(leader)
  await Promise.all(write)
  cluster.revive(leader)
  await cluster.ready()
  while (rooms.some(r => r.get('total') < 2000)) await sleep(20)
  expect(await stored('race')).toEqual({ total: 2000, of: Object.fromEntries(rooms.map((_, i) => [`c${i}`, 100])) })
  for (const r of rooms) expect(r.getState()).toEqual(await stored('race'))
  expect(steps.filter(s => s.back)).toEqual([])
  await Promise.all(rooms.map(r => r.leave()))
})

test(
  'every copy equals the servers after nodes were killed again and again',
  async () => {
    const networks = Array.from({ length: clients }, () => new Network())
    const rooms = await Promise.all(networks.map(n => join('soak', n)))
    const steps = rooms.map(watchTotal)
    /** The numbers of the messages that each client has got, by sender. */
    const got = rooms.map(r => {
      const numbers = rooms.map((): number[] => [])
      r.onMessage<[number, number]>('tick', ([from, n]) => numbers[from]!.push(n))
      return numbers
    })
    const sent = rooms.map(() => 0)
    const end = Date.now() + seconds * 1000
    let written = 0
    const writers = rooms.map(async (r, i) => {
      while (Date.now() < end) {
        if (Math.random() < 0.02) networks[i]!.cut()
        await r.transact(
          s => {
            s.total++
            s.of[`c${i}`] = (s.of[`c${i}`] ?? 0) + 1
          },
          { deadline: Infinity },
        )
        written++
        await r.send('tick', [i, sent[i]!++], { deadline: Infinity, echo: true })
        await sleep(Math.random() * 200)
      }
    })
    while (Date.now() < end) {
      const i = Math.floor(Math.random() * 3)
      cluster.kill(i)
      await sleep(1500)
      cluster.revive(i)
      await cluster.ready()
    }
    await Promise.all(writers)
    while (rooms.some(r => r.get('total') < written)) await sleep(20)
    const state = await stored('soak')
    expect(state.total).toBe(written)
    expect(Object.values<number>(state.of).reduce((a, b) => a + b)).toBe(written)
    for (const r of rooms) expect(r.getState()).toEqual(state)
    expect(steps.filter(s => s.back)).toEqual([])
    const all = sent.map(n => Array.from({ length: n }, (_, i) => i))
    while (got.some(g => g.some((numbers, i) => numbers.length < sent[i]!))) await sleep(20)
    for (const g of got) expect(g).toEqual(all)
    await Promise.all(rooms.map(r => r.leave()))
  },
  180_000 + seconds * 3000,
)
