// Everybody acts once within a second, at a round trip of 150 ms to three nodes. In sdk:
//   npx vite-node client/test/hot-key.bench.ts [PART OF A ROW'S NAME]
import { performance } from 'node:perf_hooks'
import WebSocket from 'ws'
import { Cluster, sleep } from '../../test/cluster.js'
import { joinRoom, type Room, type WebSocketClass } from '../src/index.js'

const oneWay = 75
let received = 0
let attempts = 0

class DistantSocket extends WebSocket {
  override send(text: string) {
    if (text.includes('"do":"txn"')) attempts++
    setTimeout(() => this.readyState === this.OPEN && super.send(text), oneWay)
  }

  override emit(event: string, ...args: unknown[]) {
    if (event === 'message') received += (args[0] as Buffer).length
    if (event !== 'message' && event !== 'close') return super.emit(event, ...args)
    setTimeout(() => super.emit(event, ...args), oneWay)
    return true
  }
}

interface Row {
  name: string
  people: number
  act(room: Room, me: string): Promise<unknown>
  /** How many acts the final state has. */
  count(room: Room): number
}

const sum = (room: Room) => room.get('n')
const change = { name: 'change', act: (room: Room) => room.change('n', n => n + 1), count: sum }
const add = { name: 'add', act: (room: Room) => room.add('n', 1), count: sum }
const sale: Omit<Row, 'people'> = {
  name: 'sale of 100 tickets',
  act: (room, me) =>
    room.transact((state, tx) => {
      tx.add('stock', -1, { min: 0 })
      state[`ticket/${me}`] = true
    }),
  count: room => room.entries('ticket/').length,
}
const rows: Row[] = [
  { ...change, people: 30 },
  { ...change, people: 100 },
  { ...add, people: 100 },
  { ...add, people: 1000 },
  { name: 'add to a field', people: 100, act: r => r.add('poll', 1, { path: ['n'] }), count: r => r.get('poll').n },
  { name: 'append', people: 100, act: (r, me) => r.append('list', [me]), count: r => r.get('list').length },
  { ...sale, people: 100 },
  { ...sale, people: 500 },
  {
    name: 'change of an own field',
    people: 100,
    act: (room, me) => room.change('poll', poll => void (poll[me] ??= 'yes')),
    count: room => Object.keys(room.get('poll')).length,
  },
  { name: 'fenced', people: 30, act: r => r.fenced('n', ({ store }) => store.change('n', n => n + 1)), count: sum },
]

async function measure(servers: string[], id: string, { name, people, act, count }: Row) {
  const opened = await fetch(`${servers[0]}/v1/rooms/${id}`, {
    method: 'PUT',
    headers: { 'Content-Type': 'application/json' },
    body: '{"profile":"large"}',
  })
  if (!opened.ok) throw new Error(await opened.text())
  const join = () =>
    joinRoom<Record<string, any>>(id, {
      servers,
      WebSocket: DistantSocket as unknown as WebSocketClass,
      timeout: 60_000,
      defaults: { n: 0, stock: 100, poll: {}, list: [] },
      watch: { peers: 'count', interval: people > 100 ? 250 : undefined },
    })
  const rooms: Room[] = []
  while (rooms.length < people)
    rooms.push(...(await Promise.all(Array.from({ length: Math.min(100, people - rooms.length) }, join))))
  received = attempts = 0
  const loop = performance.eventLoopUtilization()
  const outcomes: Record<string, number> = {}
  const begun = performance.now()
  await Promise.all(
    rooms.map(async (room, i) => {
      await sleep((1000 * i) / people)
      const outcome = await act(room, `p${i}`).then(
        () => 'ok',
        e => e.details.reason ?? e.code,
      )
      outcomes[outcome] = (outcomes[outcome] ?? 0) + 1
    }),
  )
  const figures = [((performance.now() - begun) / 1000).toFixed(2), (received / people / 1000).toFixed(1)]
  // All clients share one thread. Near 100 %, the time is that of this process and not of the protocol.
  figures.push(`${attempts}`, (100 * performance.eventLoopUtilization(loop).utilization).toFixed(0))
  const judge = await join()
  console.log(`| ${[name, people, count(judge), JSON.stringify(outcomes), ...figures].join(' | ')} |`)
  if (count(judge) !== outcomes.ok) process.exitCode = 1
  await Promise.all([judge, ...rooms].map(room => room.leave()))
}

const cluster = await Cluster.start(['--address-share', '100'])
try {
  console.log('| act | people | counted | outcomes | last outcome, s | kB each | requests | clients busy, % |')
  console.log(`|${' --- |'.repeat(8)}`)
  for (const [i, row] of rows.entries())
    if (row.name.includes(process.argv[2] ?? '')) await measure(cluster.servers, `hot-${i}`, row)
} finally {
  await cluster.stop()
}
