// Kept messages, against real servers that check tokens.
import { expect, test } from 'vitest'
import { clusterWithTokens, sign } from '../../test/tokens.js'
import type { BaseOptions, Room } from '../src/index.js'
import { stage, until } from './people.js'

const { enter } = stage(clusterWithTokens)
const host = () => enter({ token: sign('eve', 'host'), name: 'Eve', keep: { chat: 3 } })
const guest = (options: BaseOptions = {}) => enter({ token: sign('ada'), name: 'Ada', ...options })
const chat = (room: Room) => room.messages('chat').map(m => m.data)

test('a late joiner gets the last messages, and plain listeners only live ones', async () => {
  const [eve] = await host()
  const heard: unknown[] = []
  eve.onMessage('chat', data => heard.push(data))
  for (const n of [1, 2, 3]) await eve.send('chat', n)
  await eve.send('chat', 4, { echo: true })
  await eve.send('chat', 'private', { to: { users: ['bob'] } })
  await eve.send('other', 'not kept')
  expect([chat(eve), heard]).toEqual([[2, 3, 4], [4]])

  const [ada] = await guest({ keep: { chat: 3 } })
  ada.onMessage('chat', data => heard.push(data))
  expect(ada.messages('chat')).toEqual(eve.messages('chat'))
  expect(ada.messages('chat')[0]).toMatchObject({ from: { user: 'eve', name: 'Eve' }, at: expect.any(String) })
  expect(ada.messages('chat')).toBe(ada.messages('chat'))
  expect(ada.messages('other')).toEqual([])
  await eve.send('chat', 5)
  await until(() => heard.length === 2)
  expect([chat(ada), heard]).toEqual([[3, 4, 5], [4, 5]])
})

test.each([false, true])('a reconnect leaves no gap and no duplicate (with a snapshot: %s)', async compacted => {
  const [[eve], [ada, proxy]] = [await host(), await guest()]
  let shown: unknown[] = []
  ada.onMessages('chat', () => (shown = chat(ada)))
  await eve.send('chat', 1)
  await ada.send('chat', 2)
  Object.assign(proxy, { down: true, compacted })
  proxy.cut()
  await eve.send('chat', 3)
  await eve.deleteMessage('chat', eve.messages('chat')[1]!.id)
  proxy.down = false
  await ada.send('chat', 4, { deadline: 120_000 })
  expect(shown).toEqual([1, 3, 4])
})

test('only a host deletes a message, and the list ends with the session', async () => {
  const [[eve], [ada]] = [await host(), await guest()]
  const [observer] = await enter({ token: sign('bot', 'host'), observe: true })
  await Promise.all([ada.send('chat', 'rude'), ada.send('chat', 'kind')])
  const { id } = ada.messages('chat')[0]!
  await expect(ada.deleteMessage('chat', id)).rejects.toMatchObject({ code: 'forbidden' })
  await eve.deleteMessage('chat', id)
  await eve.deleteMessage('chat', id)
  await until(() => [eve, ada, observer].every(room => chat(room).join() === 'kind'))
  let shown = chat(observer)
  observer.onMessages('chat', () => (shown = chat(observer)))
  await eve.end()
  await until(() => !shown.length)
})
