// Transactions over all keys with a prefix.
import { expect, test } from 'vitest'
import type { Room } from '../src/index.js'
import { patient, stage, until } from './people.js'

const { enter, http } = stage()
const keys = (room: Room, prefix = '') => room.entries(prefix).map(item => item.key)
const sum = (room: Room, options: object = patient) =>
  room.transact((state, tx) => (state.sum = tx.entries('vote/').reduce((n, item) => n + item.value, 0)), options)

test('a list has what was created, changed or deleted, also if that has not arrived yet', async () => {
  const [[host, slow], [guest]] = [await enter(), await enter()]
  slow.delay = 200
  await guest.set('vote/a', 1)
  expect(await sum(host)).toBe(1)
  await guest.set('vote/a', 2)
  expect(await sum(host)).toBe(2)
  await guest.transact(state => {
    delete state['vote/a']
    state['vote/b'] = 5 // the number of keys stays the same
  })
  expect(await sum(host)).toBe(5)
  await guest.delete('vote/b')
  expect(await sum(host)).toBe(0)
})

test('900 keys take one condition and one operation', async () => {
  const [host, proxy] = await enter()
  const set = Object.fromEntries(Array.from({ length: 900 }, (_, i) => [`vote/${i}`, 1]))
  expect((await http('POST', '/txn', `{"then":[${JSON.stringify({ do: 'merge', set })}]}`)).status).toBe(200)
  await until(() => keys(host).length === 900)
  await host.transact((state, tx) => {
    state.sum = tx.entries('vote/').reduce((n, { key }) => n + state[key], 0)
    tx.deletePrefix('vote/')
  })
  expect(host.getState()).toEqual({ sum: 900 })
  const sent = proxy.sent.findLast(frame => frame.do === 'txn')! // a ping may follow it
  expect(sent.if).toMatchObject([{ prefix: 'vote/', count: 900 }])
  expect(sent.then).toMatchObject([{ do: 'delete', prefix: 'vote/' }, { key: 'sum' }])
})

test('Object.keys lists the store with its defaults and the own writes, and depends on all of it', async () => {
  const [[ada, slow], [bob]] = [await enter({ defaults: { n: 0 } } as object), await enter()]
  await ada.set('gone', 1)
  slow.delay = 200
  await bob.set('late', { by: 'bob' })
  const listed = await ada.transact(state => {
    delete state.gone
    state.made = 2
    return [Object.keys(state), { ...state }]
  }, patient)
  expect(listed).toEqual([['n', 'late', 'made'], { n: 0, late: { by: 'bob' }, made: 2 }])
})

test('deletePrefix also deletes unseen keys, and keeps what is written after it', async () => {
  const [[ada, slow], [bob]] = [await enter(), await enter()]
  await Promise.all([ada.set('vote/a', 1), ada.set('votes', 1)])
  slow.delay = 200
  await bob.set('vote/b', 1)
  const done = Promise.all([
    ada.set('vote/before', 1, patient),
    ada.transact((state, tx) => {
      const old = state['vote/a']
      tx.deletePrefix('vote/')
      expect([tx.entries('vote/a'), state['vote/a']]).toEqual([[], undefined])
      state['vote/a'] = old + 1
    }, patient),
    ada.set('vote/later', 1, patient),
  ])
  expect(keys(ada, 'vote/')).toEqual(['vote/a', 'vote/later'])
  await done
  const [fresh] = await enter()
  for (const room of [ada, fresh]) expect(room.getState()).toEqual({ votes: 1, 'vote/a': 2, 'vote/later': 1 })
})

test('deletePrefix carries the fences of own locks, and is refused for the lock of another', async () => {
  const [[ada], [bob]] = [await enter(), await enter()]
  const clear = (room: Room) => room.transact((_, tx) => tx.deletePrefix('doc/'))
  await ada.set('doc/1', 1)
  await ada.lock('doc/1', async () => {
    await expect(clear(bob)).rejects.toMatchObject({ code: 'locked' })
    await clear(ada)
  })
  expect(keys(ada)).toEqual([])
})

test('a list ends with conflict under a steady stream of writes, and a pattern is no prefix', async () => {
  const [[host, slow], [guest]] = [await enter(), await enter()]
  slow.delay = 50
  // Each attempt is overtaken: the guest writes before the proxy lets the transaction pass.
  slow.beforeWrite = () => guest.change('vote/a', (n = 0) => n + 1, patient)
  const error = await sum(host, { deadline: 1_500 }).catch(e => e)
  // The deadline may find an attempt under way, or come early on a busy machine.
  expect(error.code).toMatch(/^(conflict|unknown_outcome|unavailable)$/)
  expect(await guest.read('sum')).toBeUndefined()
  expect(() => host.entries('vote/*')).toThrow('is not a prefix')
  await expect(host.transact((_, tx) => tx.entries('vote/*'))).rejects.toThrow('is not a prefix')
  await expect(host.transact((_, tx) => tx.deletePrefix(undefined as never))).rejects.toThrow('is not a prefix')
})
