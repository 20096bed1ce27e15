// What arrives while a client joins, and what a large room costs it afterwards.
import { expect, onTestFinished, test, vi } from 'vitest'
import WebSocket from 'ws'
import { burstUntil } from '../../test/burst.js'
import { sleep } from '../../test/cluster.js'
import { openRoom } from '../src/index.js'
import { stage, until } from './people.js'

const { enter, address } = stage()

/** Joins a room in which a bot greets everybody. The greetings arrive together with the snapshot. */
async function enterGreeted() {
  const [bot] = await enter({ keep: { kept: 5 } })
  const Burst = burstUntil('the end')
  class Greeted extends Burst {
    override emit(event: string, ...args: unknown[]) {
      if (event === 'message' && String(args[0]).includes('"snapshot"')) {
        for (const n of [1, 2, 3]) for (const topic of ['hello', 'kept', 'late']) void bot.send(topic, n)
        void bot.send('other', 'the end')
      }
      return super.emit(event, ...args)
    }
  }
  const [room] = await enter({ WebSocket: Greeted })
  return { bot, room }
}

test('the first listeners get the messages since the join, unless the topic keeps them', async () => {
  const { bot, room } = await enterGreeted()
  const listen = (topic: string) => {
    const heard: number[] = []
    return { heard, stop: room.onMessage(topic, n => heard.push(n)) }
  }
  const listeners = ['hello', 'hello', 'hello', 'kept'].map(listen)
  listeners[0]!.stop()
  expect(listeners.flatMap(l => l.heard)).toEqual([])
  await sleep(20)
  await room.read('anything')
  listeners.push(listen('late'))
  for (const topic of ['hello', 'kept', 'late']) await bot.send(topic, 4)
  await until(() => listeners.at(-1)!.heard.length)
  expect(listeners.map(l => l.heard)).toEqual([[], [1, 2, 3, 4], [1, 2, 3, 4], [4], [4]])
})

test('listeners that each wait for one message get each one once', async () => {
  const { room } = await enterGreeted()
  const next = () =>
    new Promise(resolve => {
      const stop = room.onMessage('hello', n => {
        stop()
        resolve(n)
      })
    })
  expect([await next(), await next(), await next()]).toEqual([1, 2, 3])
})

test('a join that times out during the snapshot advises watch', async () => {
  class Stalled extends WebSocket {
    override emit(event: string, ...args: unknown[]) {
      return (event === 'message' && String(args[0]).includes('"snapshot"')) || super.emit(event, ...args)
    }
  }
  const room = openRoom(address().name, { servers: address().servers, WebSocket: Stalled })
  await until(() => room.status === 'connected')
  room.giveUp()
  await expect(room.ready).rejects.toMatchObject({ code: 'unavailable', message: expect.stringContaining('use watch') })
})

test('a list is made again only after a change under its prefix', async () => {
  const [room] = await enter()
  const lists = () => ['a', 'a/', 'a/1'].map(prefix => room.entries(prefix))
  const before = lists()
  const list = vi.spyOn(room as any, 'list')
  onTestFinished(() => list.mockRestore())
  await Promise.all([room.set('b/1', 1), room.store('other').set('a/1', 1)])
  expect(lists()).toEqual(before)
  expect(list).not.toHaveBeenCalled()
  await room.set('a/2', 1)
  expect(lists().map(items => items.length)).toEqual([1, 1, 0])
})
