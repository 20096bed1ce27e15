// What people read: inside their own transactions, and compared with somebody who joins later.
import { expect, test, vi } from 'vitest'
import { DELETE, type Room } from '../src/index.js'
import { stage, until } from './people.js'

const { enter, http } = stage()
const keys = (room: Room, prefix = '') => room.entries(prefix).map(e => e.key)

test('the room, read inside a transaction, shows earlier calls and never the running one', async () => {
  const [ada] = await enter()
  await Promise.all([ada.set('n', 0), ada.set('vote/a', 1), ada.set('vote/b', 2)])
  await Promise.all([
    ada.transact(s => void (s.n = ada.get('n') + 1)),
    ada.transact(s => void (s.n = ada.getState().n + 1)),
    ada.change('n', () => ada.get('n') + 1),
    ada.set('vote/c', 4),
    ada.transact(s => {
      for (const { key } of ada.entries('vote/')) delete s[key]
      s.sum = ada.entries('vote/').reduce((sum, e) => sum + e.value, 0)
    }),
  ])
  expect((await enter())[0].getState()).toEqual({ n: 3, sum: 7 })
})

test('only the keys that a transaction uses are its conditions', async () => {
  const [[ada, proxy], [bob]] = [await enter(), await enter()]
  await Promise.all(['a', 'b', 'c'].map(key => ada.set(key, 1)))
  await ada.transact(s => void (s.sum = ada.getState().a + ada.entries('')[1]!.value))
  expect(proxy.sent.findLast(f => f.do === 'txn')!.if.map((c: { key: string }) => c.key)).toEqual(['a', 'b'])
  const add = (room: Room) => room.transact(s => void (s.sum = room.get('sum') + 1))
  await until(() => bob.get('sum'))
  await Promise.all([add(ada), add(bob)])
  expect((await enter())[0].get('sum')).toBe(4)
})

test('a transaction that reads more keys through the room than it can check is refused', async () => {
  const [ada] = await enter()
  await Promise.all(Array.from({ length: 300 }, (_, i) => ada.set(`vote/${i}`, 1)))
  const unchecked = ada.transact(s => void (s.sum = ada.entries('vote/').reduce((sum, e) => sum + e.value, 0)))
  await expect(unchecked).rejects.toThrow('read a list with tx.entries')
  expect(ada.get('sum')).toBeUndefined()
  await ada.transact((s, tx) => void (s.sum = tx.entries('vote/').reduce((sum, e) => sum + ada.get(e.key), 0)))
  expect(ada.get('sum')).toBe(300)
})

test('everybody sees entries in the order of the calls, and fields in the order of the last write', async () => {
  const [[ada], [bob]] = [await enter(), await enter()]
  await Promise.all(['pear', 'apple', 'mango'].map(key => ada.set(key, { x: 1, y: 2 })))
  await Promise.all([ada.delete('apple'), ada.set('apple', { x: 1, y: 2 })])
  await ada.transact(s => Object.assign(s, { z: 1, y: 1 }) && undefined)
  await ada.set('pear', { y: 2, x: 1 })
  const [late] = await enter()
  await until(() => bob.rev >= late.rev && ada.rev >= late.rev)
  for (const room of [ada, bob, late]) {
    expect(keys(room)).toEqual(['pear', 'mango', 'apple', 'y', 'z'])
    expect(Object.keys(room.get('pear'))).toEqual(['y', 'x'])
    expect(room.allEntries()).toEqual(late.allEntries())
  }
})

test('many new keys in any order still share their transactions', async () => {
  const [ada, proxy] = await enter()
  await Promise.all(Array.from({ length: 500 }, (_, i) => ada.set(`k${999 - i}`, i, { deadline: 120_000 })))
  expect(new Set(proxy.sent.filter(f => f.do === 'txn').map(f => f.id)).size).toBeLessThan(25)
  expect(keys(ada)).toEqual(keys((await enter())[0]))
})

test('`at` and `by` follow the servers, also if the value stays the same', async () => {
  const [[ada], [bob]] = [await enter(), await enter()]
  let shown = ada.entries('')
  ada.subscribeAll(() => (shown = ada.entries('')))
  await ada.set('a', 1)
  expect(shown[0]!.at).toEqual(expect.any(String))
  const state = ada.getState()
  await bob.set('a', 1)
  await until(() => ada.rev >= bob.rev)
  expect(shown[0]!.by.peer).toBe(bob.self!.peer)
  expect(ada.getState()).toBe(state)
})

test('a listener sees a whole revision', async () => {
  const [[ada], [bob]] = [await enter(), await enter()]
  const seen: string[][] = []
  bob.onEvent(e => e.type === 'put' && seen.push(keys(bob)))
  await ada.transact(s => Object.assign(s, { a: 1, b: 2 }) && undefined)
  await until(() => seen.length === 2)
  expect(seen[0]).toEqual(['a', 'b'])
})

test('the event of a put is the entry itself, so that an inspector can find it again', async () => {
  const [ada] = await enter()
  const seen: [unknown, unknown][] = []
  ada.onEvent((e, before) => e.type === 'put' && seen.push([e, before]))
  await ada.set('a', 1)
  await ada.set('a', 2)
  expect(seen[1]![1]).toBe(seen[0]![0])
  expect(ada.allEntries()[0]).toBe(seen[1]![0])
})

test('a refused write goes back to a value that shares parts with it', async () => {
  const [[ada], [bob]] = [await enter(), await enter()]
  await ada.set('a', { part: [1], n: 0 })
  await bob.lock('a', async () => {
    const writes = [ada.set('a', 0), ada.set('a', { part: [1], n: 1 })]
    expect(await Promise.allSettled(writes)).toMatchObject(writes.map(() => ({ reason: { code: 'locked' } })))
  })
  expect(ada.get('a')).toEqual({ part: [1], n: 0 })
})

test('`__proto__` is a key like any other', async () => {
  const [ada] = await enter()
  await ada.set('__proto__', { admin: true })
  expect([ada.getState().admin, Object.keys(ada.getState())]).toEqual([undefined, ['__proto__']])
})

test('a function deletes its key by returning DELETE, unless the value has changed meanwhile', async () => {
  const [[ada, proxy], [bob]] = [await enter(), await enter()]
  const toggle = () => ada.change('pin', pin => (pin === 'ada' ? DELETE : 'ada'), { deadline: 120_000 })
  await Promise.all([toggle(), toggle()])
  expect((await http('GET', '/stores/default/keys/pin')).status).toBe(404)
  await toggle()
  proxy.cutServerSide()
  await bob.set('pin', 'bob')
  const toggled = toggle()
  proxy.cut()
  ada.wake()
  await toggled
  expect(ada.get('pin')).toBe('ada')
})

test('a person does not see the peer of her closed tab among the others', async () => {
  const [[before, proxy], [bob]] = [await enter({ ref: 'ada', grace: 600_000 }), await enter({ ref: 'bob' })]
  before.setPresence('old')
  const [ada] = await enter({ ref: 'ada' })
  await until(() => ada.presence.size)
  expect(ada.others.map(p => p.ref)).toEqual(['ada', 'bob']) // a second tab is somebody to see
  proxy.down = true
  proxy.cut()
  await until(() => [ada, bob].every(room => room.peers.length === 3 && room.peers[0]!.state === 'detached'))
  expect([ada.others.map(p => p.ref), ada.presence.size, bob.others.length]).toEqual([['bob'], 0, 2])
})

test('whoever connects learns the current presence, and no peer repeats its own for that', async () => {
  const [[ada, adas], [bob, bobs]] = [await enter({ grace: 600_000 }), await enter()]
  const sees = (room: Room, value: string) => until(() => room.presence.get(ada.self!.peer) === value)
  ada.setPresence('first')
  await sees(bob, 'first')
  bobs.down = true
  bobs.cut()
  const [eve] = await enter()
  await sees(eve, 'first')
  ada.setPresence('second')
  await sees(eve, 'second')
  bobs.down = false
  await sees(bob, 'second')
  await sees((await enter({ observe: true }))[0], 'second')
  expect(adas.sent.filter(f => f.do === 'send').map(f => f.data)).toEqual(['first', 'second'])
  const changed = vi.fn()
  bob.onPresence(changed)
  bobs.down = bobs.compacted = true
  bobs.cut()
  await ada.leave()
  bobs.down = false
  await until(() => changed.mock.calls.length && !bob.presence.size)
})
