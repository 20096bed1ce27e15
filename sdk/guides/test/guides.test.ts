import { joinRoom, type Room } from '@conclave/client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { moveUser } from '../src/breakout.js'
import { lead, showSlide } from '../src/election.js'
import { callFirstHand, raiseHand } from '../src/hands.js'
import { pinMessage, unpinMessage } from '../src/pinned.js'
import { addJob, doNextJob, options as queueOptions } from '../src/queue.js'
import { spotlight } from '../src/spotlight.js'
import { onStage } from '../src/stage.js'
import { startTimer, timeLeft } from '../src/timer.js'

let cluster: Cluster
let rooms: Room<any>[]
beforeAll(async () => {
  cluster = await Cluster.startLagging()
  rooms = await Promise.all(
    ['Ada', 'Bob', 'Eve'].map(name =>
      joinRoom<any>('guides', {
        servers: cluster.servers,
        WebSocket: new Network().WebSocket,
        name,
        defaults: { pinned: [] },
      }),
    ),
  )
})
afterAll(async () => {
  await Promise.all(rooms.map(r => r.leave()))
  await cluster.stop()
})

/** Waits until everybody sees something. */
async function allSee(what: (r: Room<any>) => unknown) {
  while (!rooms.every(what)) await sleep(5)
}

test('pins of several people at once are all there', async () => {
  await Promise.all(rooms.flatMap((r, i) => [0, 1].map(j => pinMessage(r, { message: `m${i}${j}`, text: 'x' }))))
  await pinMessage(rooms[0]!, { message: 'm00', text: 'x' })
  await allSee(r => r.get('pinned').length === 6)
  await Promise.all(rooms.map((r, i) => unpinMessage(r, { message: `m${i}0`, text: 'x' })))
  await allSee(r => r.get('pinned').length === 3)
})

test('hands are called in their order', async () => {
  for (const r of [rooms[1]!, rooms[0]!]) await raiseHand(r)
  await raiseHand(rooms[1]!) // it keeps its place
  await allSee(r => r.entries('hand/').length === 2)
  await Promise.all([callFirstHand(rooms[2]!), callFirstHand(rooms[0]!)]) // both call the same one
  await allSee(r => r.get('speaker') === rooms[1]!.self!.peer && r.entries('hand/').length === 1)
})

test('the spotlight leaves with its peer', async () => {
  const guest = await joinRoom<any>('guides', {
    servers: cluster.servers,
    WebSocket: new Network().WebSocket,
    defaults: { pinned: [] },
  })
  await spotlight(rooms[0]!, { peer: guest.self!.peer, track: 'camera' })
  await allSee(r => r.get('spotlight'))
  await guest.leave()
  await allSee(r => !r.get('spotlight'))
})

test('one person at a time is on stage', async () => {
  let on = 0
  await Promise.all(
    rooms.map(r =>
      onStage(r, async () => {
        expect(++on).toBe(1)
        await sleep(5)
        on--
      }),
    ),
  )
  await allSee(r => !r.get('stage'))
})

test('nobody is lost between two breakout rooms', async () => {
  await rooms[0]!.transact(s => {
    s['breakout/red'] = ['a', 'b', 'c']
    s['breakout/blue'] = []
  })
  await allSee(r => r.get('breakout/red'))
  await Promise.all(rooms.map((r, i) => moveUser(r, 'abc'[i]!, 'red', 'blue')))
  await allSee(r => r.get('breakout/blue').length === 3 && r.get('breakout/red').length === 0)
})

test('a timer is started once, and ends for all', async () => {
  await Promise.all(rooms.map((r, i) => startTimer(r, 1400 + i)))
  await allSee(r => r.entries('timer')[0]?.at)
  expect(new Set(rooms.map(r => r.get('timer'))).size).toBe(1)
  expect(timeLeft(rooms[0]!)).toBeLessThanOrEqual(1402)
  await allSee(r => r.get('timer') === undefined)
  expect(timeLeft(rooms[0]!)).toBeUndefined()
})

test('one leads at a time, and a leader that was deposed writes nothing', async () => {
  let leaders = 0
  await Promise.all(
    rooms.map((r, i) =>
      lead(r, async term => {
        expect(++leaders).toBe(1)
        await showSlide(term, i)
        leaders--
      }),
    ),
  )
  let late: unknown
  const deposed = lead(rooms[0]!, async term => {
    const fence = rooms[0]!.lockOf('leader')!.holders[0]!.fence
    const url = `${cluster.servers[0]}/v1/rooms/guides/locks/default/leader?break=true&fence=${fence}`
    expect((await fetch(url, { method: 'DELETE' })).ok).toBe(true)
    while (!term.signal.aborted) await sleep(5)
    late = await showSlide(term, 99).catch(e => e.code)
  })
  await expect(deposed).rejects.toMatchObject({ code: 'stale_fence' })
  expect(late).toBe('stale_fence')
  expect(rooms[0]!.get('slide')).not.toBe(99)
})

test('a candidate whose signal aborts stops waiting', async () => {
  await lead(rooms[0]!, async () => {
    const stop = new AbortController()
    const candidate = lead(rooms[1]!, async () => expect.unreachable(), stop.signal)
    await allSee(r => r.lockOf('leader')?.waiting === 1)
    stop.abort()
    await expect(candidate).rejects.toMatchObject({ code: 'lock_timeout' })
    await allSee(r => r.lockOf('leader')?.waiting === 0)
  })
})

test('jobs and results stay while all workers are away', async () => {
  // Without a linger, a room that is not persistent ends when its last peer leaves.
  await fetch(`${cluster.servers[0]}/v1/rooms/jobs`, { method: 'PUT', body: '{"linger_ms":0}' })
  const connection = { servers: cluster.servers, WebSocket: new Network().WebSocket }
  const first = await joinRoom<any>('jobs', { ...queueOptions, ...connection })
  for (const id of 'ab') await addJob(first, id, id)
  await doNextJob(first, async task => task.toUpperCase())
  await first.leave()
  const later = await joinRoom<any>('jobs', { ...queueOptions, ...connection })
  expect([later.get('result/a'), later.get('job/b')]).toEqual(['A', 'b'])
  await later.leave()
})

test('each job is done once', async () => {
  for (let i = 0; i < 6; i++) await addJob(rooms[0]!, `${i}`, `task ${i}`)
  await allSee(r => r.entries('job/').length === 6)
  const done: string[] = []
  const work = async (r: Room<any>) => {
    while (r.entries('job/').length) {
      await doNextJob(r, async task => {
        done.push(task)
        await sleep(5)
        return task.toUpperCase()
      })
    }
  }
  await Promise.all(rooms.map(work))
  expect(done.sort()).toEqual([0, 1, 2, 3, 4, 5].map(i => `task ${i}`))
  expect(
    rooms[0]!
      .entries('result/')
      .map(e => e.value)
      .sort(),
  ).toEqual(done.map(t => t.toUpperCase()))
})
