// @vitest-environment jsdom
// Random histories of the hooks. Tabs change their props, mount, unmount and write, while proxies and nodes fail.
// SEEDS=100 tries random seeds, and SEED=7 repeats the steps of one.
import { isDeepStrictEqual } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Cluster, sleep } from '../../../test/cluster.js'
import { failNodes } from '../../../test/node-faults.js'
import { Random, seeds } from '../../../test/random.js'
import { clusterWithTokens, read, timeout } from '../support.js'
import { History, type State } from './page.js'
import { Tab } from './tab.js'

/** One for each combination of StrictMode, `optional` and a token function. */
const tabCount = 8
const stepsPerTab = 30

let cluster: Cluster
beforeAll(async () => {
  cluster = await clusterWithTokens()
})
afterAll(() => cluster?.stop())

async function stateOf(room: string): Promise<State> {
  const { entries } = await read(cluster, room, 'stores/default')
  return { log: [], ...Object.fromEntries(entries.map((e: any) => [e.key, e.value])) }
}

/** Waits until a check finds no fault, and returns the faults that remain at the deadline. */
async function eventually(check: () => Promise<string[]>): Promise<string[]> {
  for (const deadline = Date.now() + timeout; ; await sleep(100)) {
    const faults = await check().catch(error => [String(error)])
    if (!faults.length || Date.now() > deadline) return faults
  }
}

const failed = (checks: Record<string, unknown>) => Object.keys(checks).filter(fault => !checks[fault])

/** Compares what a tab shows with its props and with the servers. */
async function checkTab({ view, props }: Tab): Promise<string[]> {
  if (view?.room.status !== 'connected') return ['a tab has no connected room']
  const state = await stateOf(props.room)
  const { self, applied, note } = view
  return failed({
    'a peer does not have the user of its token': self?.user === props.user,
    'a peer does not have the role of its token': self?.role === props.role,
    'a peer does not have the name of its props': self?.name === props.name,
    'a peer does not have the data of its props': isDeepStrictEqual(self?.data, props.data),
    "useSelect differs from the servers' state": isDeepStrictEqual(applied, new Set(state.log)),
    'typed text was not saved': state[note.key] === note.typed,
  })
}

/** Checks the final state of a room that all tabs have left. */
async function checkRoom(room: string, history: History): Promise<string[]> {
  const { home, log } = await stateOf(room)
  const { peers } = await read(cluster, room, 'peers')
  const writes = history.writes.filter(write => write.room === room)
  return failed({
    "a room has another room's data": (home ?? room) === room && log.every(id => writes.some(w => w.id === id)),
    'a write was applied twice': new Set(log).size === log.length,
    'an acknowledged write is missing': writes.every(w => w.outcome !== 'applied' || log.includes(w.id)),
    'a refused write was applied': writes.every(w => w.outcome !== 'not applied' || !log.includes(w.id)),
    'a peer is connected after all tabs were closed': peers.every((peer: any) => peer.state !== 'attached'),
    'a room is open after all tabs were closed': [...history.rooms].every(r => r.status === 'closed'),
  })
}

test.each(seeds([1]))('the hooks keep their promises in a random history: seed %i', async seed => {
  const random = new Random(seed)
  const history = new History()
  const rooms = [`${seed}-a`, `${seed}-b`]
  for (const room of rooms) await read(cluster, room, '', 'PUT')
  const tabs = Array.from({ length: tabCount }, (_, i) => new Tab(i, rooms, cluster.servers, random.fork(), history))
  let playing = true
  const nodeFaults = failNodes(cluster, random.fork(), 0, () => playing)
  await Promise.all(tabs.map(tab => tab.play(stepsPerTab)))
  playing = false
  history.steps.push(...(await nodeFaults))

  const faults = await eventually(async () => (await Promise.all(tabs.map(checkTab))).flat())
  // However unlucky the faults were, a healed tab must be able to write.
  for (const tab of tabs) tab.view?.append()
  const last = history.writes.slice(-tabCount)
  faults.push(...(await eventually(async () => failed({ 'a write fails': last.every(w => w.outcome === 'applied') }))))
  for (const tab of tabs) tab.close()
  faults.push(...(await eventually(async () => (await Promise.all(rooms.map(r => checkRoom(r, history)))).flat())))

  const found = [...new Set([...history.violations, ...faults])]
  if (found.length) console.log(history.steps.join('\n'))
  expect(found, found.join('; ')).toEqual([])
})
