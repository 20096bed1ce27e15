// Several clients make random calls through the public API while their proxies and the nodes fail at random. The seed
// determines every choice, but not the timing, so a failed seed may need a few runs to fail again.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster, sleep } from '../../../test/cluster.js'
import { failNodes } from '../../../test/node-faults.js'
import { FaultProxy } from '../../../test/proxy.js'
import { Random, seeds } from '../../../test/random.js'
import { joinRoom, type Room } from '../../src/index.js'
import { Actor, type Run } from './actor.js'
import { difference, Ledger, partsOf } from './ledger.js'

const seconds = Number(process.env.SOAK ?? 8)
/** How long the copies may take to agree after the faults have ended. */
const patience = 60_000
const timeout = 300_000 + seconds * 3_000

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.start()
})
afterAll(() => cluster?.stop())

const observe = (run: Run, proxy = new FaultProxy()) =>
  joinRoom(run.room, { servers: run.steadyServer, WebSocket: proxy.WebSocket, observe: true, timeout: 1e5 })

test.each(seeds([1, 2]))('the history of seed %i keeps every promise', { timeout }, async seed => {
  const random = new Random(seed)
  const ledger = new Ledger()
  const spared = ((await cluster.leader()) + 1) % 3
  let end = Infinity
  // On a busy machine, the run goes on until it has seen enough to mean something.
  const witnessProxy = new FaultProxy()
  const enough = () =>
    witnessProxy.deltas > 0 &&
    ['change acknowledged', 'grant of lock', 'grant of claim', 'edit'].every(what => ledger.counts[what])
  const run: Run = {
    room: `history-${seed}`,
    servers: cluster.servers,
    steadyServer: cluster.servers[spared]!,
    ledger,
    goesOn: () => performance.now() < end || !enough(),
  }
  const actors = ['ada', 'bob', 'eve', 'kim', 'lee'].map((name, i) => new Actor(name, run, i < 2 ? 100 : undefined))
  await Promise.all(actors.map(a => a.join()))
  const padding = 'x'.repeat(500)
  const document = { padding, nested: { padding }, list: Array(8).fill(padding), rows: [{ padding }, { padding }] }
  await actors[0]!.room.set('document', document, { deadline: 120_000 })
  const witness = await observe(run, witnessProxy)
  const messages: string[] = []
  witness.onMessage<string>('chat', id => messages.push(id))
  witness.onSnapshot(() => ledger.note('the witness misses no event', 'it got a snapshot'))

  end = performance.now() + seconds * 1000
  const watch = setInterval(() => ledger.checkHolders(), 10)
  const [faults] = await Promise.all([
    failNodes(cluster, random.fork(), spared, run.goesOn),
    ...actors.map(a => a.act(random.fork())),
  ]).finally(() => clearInterval(watch))
  await ledger.settled()
  // A call that has timed out may still be under way. It is applied before a later one of its client.
  await Promise.all(actors.map(a => untilApplied(() => a.room.set('done', true, { deadline: 120_000 }))))

  const fresh = await converge(run, actors, witness)
  checkResult(ledger, fresh, messages, actors)
  await Promise.all([fresh, witness, ...actors.map(a => a.room)].map(room => room.leave()))
  expect(ledger.broken, `SEED=${seed}, with ${faults.join('; ')}`).toEqual({})
})

async function untilApplied(write: () => Promise<void>) {
  await write().catch(write) // the last fault of the proxy may still hit the first one
}

/** Waits until every copy equals a fresh snapshot, and returns that. What still differs in the end is noted. */
async function converge(run: Run, actors: Actor[], witness: Room): Promise<Room> {
  const until = performance.now() + patience
  for (;;) {
    const fresh = await observe(run)
    await sleep(200) // presence follows the snapshot
    const want = partsOf(fresh)
    const found: [string, string][] = []
    for (const room of [witness, ...actors.map(a => a.room)]) {
      for (const [part, got] of Object.entries(partsOf(room))) {
        if (got !== want[part]) found.push([`a copy equals a snapshot in ${part}`, difference(got, want[part]!)])
      }
    }
    if (want.locks !== '[null,null]') found.push(['no lock stays behind', want.locks!])
    for (const room of [fresh, witness, ...actors.map(a => a.room)]) {
      const shown = actors.filter(a => a.room !== room && a.shows !== undefined)
      const values = JSON.stringify(shown.map(a => [a.room.self?.peer, a.shows]).sort())
      const got = JSON.stringify([...room.presence].sort())
      if (got !== values) found.push(['everybody has the current presence', difference(got, values)])
    }
    if (!found.length || performance.now() > until) {
      for (const [promise, example] of found) run.ledger.note(promise, example)
      return fresh
    }
    await fresh.leave()
  }
}

function checkResult(ledger: Ledger, room: Room, messages: string[], actors: Actor[]) {
  const { log = [], receipts = [], stage = [], total = 0 } = room.getState()
  const writes = stage as { id: string; fence: number }[]
  ledger.checkApplied([...log, ...receipts, ...messages, ...writes.map(w => w.id)])
  if (total !== receipts.length) {
    ledger.note('`get` inside `transact` reads the state before the call', `${total} after ${receipts.length} calls`)
  }
  for (const key of actors.flatMap(a => a.swept)) {
    if (room.get(key) !== undefined) ledger.note('`entries` inside `transact` lists the state before the call', key)
  }
  for (const [i, w] of writes.entries()) {
    if (i && w.fence < writes[i - 1]!.fence) ledger.note('no write of an earlier holder lands late', w.id)
  }
}
