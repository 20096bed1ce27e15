import { expect, test } from 'vitest'
import { type BaseOptions, exactNumber, type Room } from '../src/index.js'
import { patient, stage, until } from './people.js'

const { enter, http } = stage()
const bound = { code: 'conflict', retry: 'never', details: { reason: 'bound' } }
const join = async (defaults = {}) => (await enter({ defaults } as BaseOptions))[0]
const crowd = (size: number, defaults = {}) => Promise.all(Array.from({ length: size }, () => join(defaults)))

test('everybody gets their own sum, which starts from the default and is shown at once', async () => {
  const rooms = await crowd(5, { n: 10 })
  const sums = rooms.flatMap(room => [room.add('n', 1, patient), room.add('n', 1, patient)])
  expect(rooms[0]!.get('n')).toBe(12)
  expect((await Promise.all(sums)).sort()).toEqual([11, 12, 13, 14, 15, 16, 17, 18, 19, 20])
})

test('operations keep their order with other writes, and predict what the servers compute', async () => {
  const room = await join({ o: { list: [1], keep: true } })
  const writes = [
    room.append('o', [1, 2, 2, 3], { path: ['list'], unique: true, ...patient }),
    room.remove('o', [1], { path: ['list'], ...patient }),
    room.add('o', 2, { path: ['a', 'n'], ...patient }),
    room.change('o', o => void (o.a.n *= 10), patient),
    room.update('o', { more: null }, patient),
    room.add('n', 1, patient),
    room.set('n', 7, patient),
    room.add('n', 1, patient),
  ]
  const want = { o: { list: [2, 3], keep: true, a: { n: 20 }, more: null }, n: 8 }
  expect(room.getState()).toEqual(want)
  expect((await Promise.all(writes)).filter(Boolean)).toEqual([2, 1, 8])
  expect({ o: await room.read('o'), n: await room.read('n') }).toEqual(want)
})

test('change takes a long sum as the nearest double, and keeps the digits of those that it leaves alone', async () => {
  const room = await join({ n: 100, o: { a: 100, in: { b: 100 } } })
  await Promise.all([room.add('n', 1 / 3, patient), room.change('n', n => n * 3, patient)])
  expect(room.get('n')).toBe(301)
  for (const path of [['a'], ['in', 'b']]) await room.add('o', 1 / 3, { path, ...patient })
  await room.change('o', o => void (o.a *= 3), patient)
  await room.change('o', o => void (o.in.c = Math.sign(o.in.b)), patient)
  await room.change('o', o => Object.assign(o, { d: 2 }), patient)
  await room.transact(state => (state.o.e = 3), patient)
  expect(room.get('o')).toEqual({ a: 301, in: { b: 100 + 1 / 3, c: 1 }, d: 2, e: 3 })
  expect(exactNumber(room.get('o').in, 'b')).toBe('100.3333333333333333')
  await room.set('o', room.get('o'), patient)
  expect(exactNumber(room.get('o').in, 'b')).toBeUndefined()
})

/** A room in which n, o.stock and o.in.stock are 9.9999999999999995, which JavaScript reads as 10. */
async function almostTen() {
  const room = await join({ n: 10, o: { stock: 10, max: 10, in: { stock: 10 } } })
  await room.add('n', -5e-16, patient)
  for (const path of [['stock'], ['in', 'stock']]) await room.add('o', -5e-16, { path, ...patient })
  const rounded = () => {
    const n = room.allEntries().find(entry => entry.key === 'n')!
    const o = room.get('o')
    const all = { n: exactNumber(n, 'value'), o: exactNumber(o, 'stock'), in: exactNumber(o.in, 'stock') }
    return Object.entries(all).flatMap(([name, digits]) => (digits ? [name] : []))
  }
  return { room, rounded }
}

type Write = (room: Room) => Promise<unknown>
const reader: Write = room => room.change('o', o => void (o.more = o.stock + o.in.stock), patient)
const restock: Write = room => room.change('o', o => void (o.stock = 10), patient)

test.each<[string, Write, string[]]>([
  ['a field', restock, ['n', 'in']],
  ['a field that was read', room => room.change('o', o => void (o.stock &&= 10), patient), ['n', 'in']],
  ['an object', room => room.change('o', o => void (o.in = { stock: 10 }), patient), ['n', 'o']],
  ['a new value', room => room.change('o', () => ({ stock: 10, in: { stock: 10 } }), patient), ['n']],
  ['a copy without it', room => room.change('o', o => ({ ...o, stock: 5, in: {} }), patient), ['n']],
  ['a key that was read', room => room.transact((s, tx) => s.n && tx.set('n', 10, {}), patient), ['o', 'in']],
  ['a field behind a read', room => Promise.all([reader(room), restock(room)]), ['n', 'in']],
  ['a key behind a read', room => Promise.all([reader(room), room.set('o', { stock: 10, in: {} }, patient)]), ['n']],
])('an assignment replaces the digits of a long sum in %s', async (_, write, want) => {
  const { room, rounded } = await almostTen()
  await write(room)
  expect(rounded()).toEqual(want)
})

test.each<[Write, string[]]>([
  [room => room.change('o', o => ({ ...o, note: 'hello' }), patient), ['n']],
  [room => room.change('o', o => void (o.in = { ...o.in }), patient), ['n', 'o']],
  [room => room.change('o', o => void (o.paid = o.stock), patient), ['n', 'o', 'in']],
  [room => room.change('n', n => Math.ceil(n), patient), ['o', 'in']],
  [room => room.transact((s, tx) => tx.append('list', [s.o.stock, s.n]), patient), ['n', 'o', 'in']],
])('a fraction that a function has seen is written as a double: %s', async (write, want) => {
  const { room, rounded } = await almostTen()
  await Promise.all([reader(room), write(room)])
  expect(rounded()).toEqual(want)
  expect(room.get('o')).toMatchObject({ stock: 10, in: { stock: 10 } })
})

/** Stores a JSON text, and returns a function that reads it back with all its digits. */
async function stored(room: Room, key: string, text: string) {
  await http('PUT', `/stores/default/keys/${key}`, text)
  await until(() => room.get(key))
  return async () => (await http('GET', `/stores/default/keys/${key}?raw`)).text()
}

test('a list may have long fractions, but a function gets no rounded integer', async () => {
  const room = await join()
  const read = await stored(room, 'o', '{"prices":[0.10000000000000000001],"ids":[{"id":12345678901234567891}]}')
  await room.change('o', o => void o.prices.push(2), patient)
  await expect(room.change('o', o => ({ ...o }), patient)).rejects.toMatchObject({ code: 'bad_request' })
  expect(await read()).toBe('{"prices":[0.1,2],"ids":[{"id":12345678901234567891}]}')
})

test('remove finds an item with a 64-bit id, and refuses a rounded copy of it', async () => {
  const room = await join()
  const read = await stored(room, 'o', '{"list":[{"id":12345678901234567891},{"id":12345678901234567892},1e-999]}')
  const remove = (item: unknown) => room.remove('o', [item], { path: ['list'], ...patient })
  const [first, second, third] = room.get('o').list
  await remove(first)
  for (const item of [{ ...second }, third]) await expect(remove(item)).rejects.toThrow('more digits')
  expect(await read()).toBe('{"list":[{"id":12345678901234567892},1e-999]}')
})

test('add returns no rounded integer', async () => {
  const room = await join({ n: 2 ** 53 })
  expect(await Promise.all([room.add('n', 1, patient), room.add('n', 1, patient)])).toEqual([Number.NaN, 2 ** 53 + 2])
})

test('a function that has returned cannot write any more', async () => {
  const room = await join()
  await room.set('o', { in: {} }, patient)
  let late: (() => unknown)[] = []
  await room.transact((state, tx) => {
    late = [
      () => tx.add('n', 1),
      () => tx.set('n', 1, {}),
      () => tx.deletePrefix(''),
      () => (state.n = 1),
      () => delete state.o,
      () => (state.o.in.n = 1),
    ]
  }, patient)
  for (const write of late) expect(write, `${write}`).toThrow('the transaction is over')
})

test("an object that a function has taken from its draft is the app's own copy afterwards", async () => {
  const room = await join()
  await room.set('q', { next: { id: 1 }, later: { id: 2 } }, patient)
  let job: any
  let later: any
  const taken = room.change('q', (q: any) => {
    job = q.next
    later = q.later
    delete q.next
  })
  later.seen = true
  const counted = room.change('q', (q: any) => void q.later.id++, patient)
  expect(room.get('q')).toEqual({ later: { id: 3 } })
  await Promise.all([taken, counted])
  job.seen = true
  expect([job, later]).toEqual([{ id: 1, seen: true }, { id: 2 }])
  expect(await room.read('q')).toEqual({ later: { id: 3 } })
})

test('a write does not get the refusal of a neighbour that has timed out', async () => {
  const [room, proxy] = await enter()
  let timedOut!: Promise<unknown>
  proxy.beforeWrite = () => timedOut
  timedOut = room.add('n', -1, { min: 0, deadline: 50 }).catch(e => e.code)
  await room.set('other', 1, patient)
  expect(await timedOut).toBe('unknown_outcome')
})

test('atomic operations on a large value do not download it', async () => {
  const [room, proxy] = await enter()
  await room.set('list', ['x'.repeat(60_000)], patient)
  const [received, sent] = [proxy.received, proxy.sent.length]
  await Promise.all(Array.from({ length: 99 }, (_, i) => room.append('list', [i], patient)))
  expect(proxy.received - received).toBeLessThan(500_000)
  expect(proxy.sent.slice(sent).filter(frame => frame.do === 'txn').length).toBeLessThan(10)
})

test('remove creates no entry if the default lacks the field', async () => {
  const room = await join({ o: { other: 1 } })
  await room.remove('o', [1], { path: ['list'], ...patient })
  expect(room.allEntries()).toEqual([])
})

test('a bound refuses only the calls beyond it', async () => {
  const room = await join()
  const sums = [1, 1, 1, 1, -1, 1].map(by => room.add('n', by, { max: 2, ...patient }).catch(e => e.details.reason))
  expect(await Promise.all(sums)).toEqual([1, 2, 'bound', 'bound', 1, 2])
  await expect(room.append('l', [1, 2], { maxLength: 1, ...patient })).rejects.toMatchObject(bound)
  await expect(room.append('n', [1], patient)).rejects.toMatchObject({ code: 'wrong_type' })
  await expect(room.add('n', 1, { max: Number.NaN })).rejects.toMatchObject({ code: 'bad_request' })
  expect(await room.fenced('n', ({ store }) => store.add('n', 1, patient))).toBe(3)
})

test('a sale gives out exactly its stock, and no function runs twice', async () => {
  const rooms = await crowd(12, { stock: 5 })
  let runs = 0
  const buy = (room: Room, i: number) =>
    room.transact(
      (state, tx) => {
        runs++
        tx.add('stock', -1, { min: 0 })
        state[`ticket/${i}`] = true
      },
      { optimistic: false, ...patient },
    )
  const refusals = (await Promise.all(rooms.map((room, i) => buy(room, i).catch(e => e)))).filter(Boolean)
  expect(refusals).toMatchObject(Array(7).fill(bound))
  expect(runs).toBe(12)
  expect((await join()).entries('ticket/')).toHaveLength(5)
  const reads = rooms[0]!.transact((state, tx) => {
    tx.add('stock', 1)
    return state.stock
  })
  await expect(reads).rejects.toMatchObject({ code: 'bad_request' })
})

test('reading an absent field depends only on that field', async () => {
  await (await join()).set('poll', {}, patient)
  const rooms = await crowd(6)
  let runs = 0
  const vote = (room: Room, field: string) =>
    room.change(
      'poll',
      poll => {
        runs++
        poll[field] = (poll[field] ?? 0) + 1
      },
      { optimistic: false, ...patient },
    )
  await Promise.all(rooms.map((room, i) => vote(room, `p${i}`)))
  expect(runs).toBe(6)
  await Promise.all(rooms.map(room => vote(room, 'all')))
  expect((await rooms[0]!.read('poll')).all).toBe(6)
})

test('a key that is only read is a condition only with the fields that were read', async () => {
  await (await join()).set('poll', {}, patient)
  const rooms = await crowd(6)
  let runs = 0
  const vote = (room: Room, field: string) =>
    room.transact(
      (state, tx) => {
        runs++
        if (!state.poll[field]) tx.add('poll', 1, { path: [field] })
      },
      { optimistic: false, ...patient },
    )
  await Promise.all(rooms.map((room, i) => vote(room, `p${i}`)))
  await Promise.all(rooms.map((room, i) => vote(room, i % 2 ? `p${i}` : `q${i}`))) // half of them repeat their vote
  expect(runs).toBe(12)
  await Promise.all(rooms.map(room => vote(room, 'all')))
  expect((await rooms[0]!.read('poll')).all).toBe(1)
})

test('a function may read more fields than a condition can test', async () => {
  const room = await join()
  const fields = Array.from({ length: 1001 }, (_, i) => `f${i}`)
  await room.set('o', Object.fromEntries(fields.map(field => [field, 1])), patient)
  expect(await room.transact(state => fields.every(field => state.o[field]), patient)).toBe(true)
})

test('an entry says when it expires', async () => {
  const room = await join()
  await room.set('timer', 1, { ttl: 600_000, ...patient })
  await until(() => room.entries('timer')[0]?.expires_at)
  const { at, expires_at } = room.entries('timer')[0]!
  expect(Date.parse(expires_at!) - Date.parse(at!)).toBe(600_000)
})

test('an operation is applied once if the next write lists its key', async () => {
  const room = await join()
  const sum = room.add('sold/a', 1, patient)
  const listed = room.transact((_, tx) => tx.entries('sold/').map(item => item.value), patient)
  expect([await sum, await listed, await room.read('sold/a')]).toEqual([1, [1], 1])
})

test('a change that waits behind a delete starts from the default', async () => {
  const room = await join({ n: 10, list: [1] })
  await room.set('n', 3, patient)
  const writes = [
    room.delete('n', patient),
    room.delete('list', patient),
    room.change('n', n => n + 1, patient),
    room.change('list', list => void list.push(2), patient),
  ]
  expect(room.getState()).toEqual({ n: 11, list: [1, 2] })
  await Promise.all(writes)
  expect([await room.read('n'), await room.read('list')]).toEqual([11, [1, 2]])
})

test('a pending write has its own expiry, on which later writes build', async () => {
  const room = await join()
  const minutesLeft = () => Math.round((Date.parse(room.entries('timer')[0]!.expires_at!) - room.time) / 60_000)
  const extend = () =>
    room.transact((state, tx) => tx.set('timer', state.timer, { ttl: (minutesLeft() + 10) * 60_000 }), patient)
  await room.set('timer', 1, { ttl: 600_000, ...patient })
  const writes = [room.set('timer', 2, { ttl: 1_200_000, ...patient }), extend(), extend()]
  expect(minutesLeft()).toBe(40)
  await Promise.all(writes)
  expect(minutesLeft()).toBe(40)
  const anew = [extend(), room.delete('timer', patient), room.change('timer', () => 3, patient)]
  expect(room.entries('timer')[0]).not.toHaveProperty('expires_at')
  await Promise.all(anew)
  expect(room.entries('timer')).toEqual([{ key: 'timer', value: 3, by: expect.anything(), at: expect.anything() }])
})

test('a burst beyond a bound does not take a round trip for each call', async () => {
  const [room, proxy] = await enter({ defaults: { stock: 5 } } as BaseOptions)
  proxy.delay = 75
  const buy = (i: number) =>
    room.transact((state, tx) => {
      tx.add('stock', -1, { min: 0 })
      state[`ticket/${100 + i}`] ??= true
    }, patient)
  const times = Array.from({ length: 100 }, (_, i) => i)
  const calls = [...times.map(buy), ...times.map(i => room.append('l', [i], { maxLength: 5, ...patient }))]
  // Calls that are refused in the same round trip have seen the same frames leave.
  const trips = new Set<number>()
  const refused = (e: any) => trips.add(proxy.sent.length) && e.details.reason
  const outcomes = calls.map(call => call.catch(refused))
  await room.set('other', 1, patient)
  const want = times.map(i => (i < 5 ? undefined : 'bound'))
  expect(await Promise.all(outcomes)).toEqual([...want, ...want])
  expect(trips.size).toBeLessThan(20)
  expect([room.get('stock'), room.get('l'), room.entries('ticket/').length]).toEqual([0, [0, 1, 2, 3, 4], 5])
})

test('a draft that a function still holds cannot be changed after an atomic operation', async () => {
  const room = await join()
  await Promise.all([room.set('o', { n: 0, in: {}, list: [1] }, patient), room.set('list', [1], patient)])
  const late: ((o: any, list: number[]) => unknown)[] = [
    o => (o.n = 0),
    o => delete o.in.gone,
    o => o.list.pop(),
    (_, list) => list.pop(),
  ]
  for (const change of late) {
    const write = room.transact(({ o, list }, tx) => {
      tx.add('o', 5, { path: ['n'] })
      tx.append('list', [2])
      change(o, list)
    }, patient)
    await expect(write, `${change}`).rejects.toThrow('after an atomic operation')
  }
  await room.transact(({ o }, tx) => {
    o.list.pop()
    o.n = 1
    tx.add('o', 5, { path: ['n'] })
  }, patient)
  expect(await room.read('o')).toEqual({ n: 6, in: {}, list: [] })
})

test('a default of null counts as none', async () => {
  const room = await join({ n: null, list: null })
  await Promise.all([room.add('n', 1, patient), room.append('list', [1], patient)])
  expect(room.getState()).toEqual({ n: 1, list: [1] })
})

test('a function that only finds an object depends only on there being one', async () => {
  const host = await join()
  const [room, proxy] = await enter()
  /** Returns how often a function runs if the host is faster. */
  const runs = async (faster: unknown, look: (state: any) => unknown) => {
    await room.set('sale', { in: { n: 0 } }, patient)
    proxy.beforeWrite = () => {
      proxy.beforeWrite = undefined
      return host.set('sale', faster, patient)
    }
    let count = 0
    const run = (state: any) => {
      look(state)
      state.seen = ++count
    }
    await room.transact(run, { optimistic: false, ...patient })
    return count
  }
  expect(await runs({ in: { n: 1 } }, state => !state.sale)).toBe(1)
  expect(await runs({ in: { n: 1 } }, state => !state.sale.in)).toBe(1)
  expect(await runs({ in: null }, state => !state.sale.in)).toBe(2)
  expect(await runs(0, state => !state.sale)).toBe(2)
  expect(await runs({ in: [7] }, state => (state.sale.in[0] = 1))).toBe(2)
  expect(await room.read('sale')).toEqual({ in: [1] })
})
