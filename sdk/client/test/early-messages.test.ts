import { expect, onTestFinished, test } from 'vitest'
import { FaultProxy } from '../../test/proxy.js'
import { openRoom } from '../src/index.js'
import { stage, until } from './people.js'

const { address, enter } = stage()

test('a page that is slow to render gets only the newest 1,000 messages since its join', async () => {
  const [bot] = await enter({ profile: 'large' })
  const { name, servers } = address()
  const room = openRoom(name, { servers, WebSocket: new FaultProxy().WebSocket, timeout: 60_000 })
  onTestFinished(() => room.leave())
  room.rendered = new Promise(() => undefined)
  await room.ready

  const sent = Array.from({ length: 1005 }, (_, i) => i)
  await Promise.all(sent.map(i => bot.send('count', i)))
  await bot.set('done', true)
  await until(() => room.get('done'))

  const received: unknown[] = []
  room.onMessage('count', i => received.push(i))
  await until(() => received.length)
  expect(received).toEqual(sent.slice(5))
})
