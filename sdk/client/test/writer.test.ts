import { expect, test } from 'vitest'
import { ConclaveError } from '../src/errors.js'
import type { Obj } from '../src/json.js'
import type { Entry } from '../src/replica.js'
import type { Transaction } from '../src/transaction.js'
import { Writer } from '../src/writer.js'

/** A queue without a connection, which counts the keys that it shows anew. */
function offline() {
  let shown = 0
  const writer = new Writer(
    { entryAt: () => undefined, defaultAt: () => undefined, entriesUnder: () => [] },
    {
      send: () => Promise.reject(new Error('there is no connection')),
      isReady: () => false,
      report: () => undefined,
      changed: places => {
        shown += [...places].length
      },
      answered: () => undefined,
    },
  )
  const write = (i: number) =>
    writer.call(tx => tx.key({ store: 'default', key: `k${i}` }).set(i, {}), { deadline: 30 })
  return { write, shown: () => shown }
}

test('many writes cost their number, not its square', async () => {
  const { write, shown } = offline()
  const all = Array.from({ length: 1000 }, (_, i) => write(i))
  expect(shown()).toBe(1000)
  const results = await Promise.allSettled(all)
  expect(results.every(r => r.status === 'rejected' && r.reason.code === 'unavailable')).toBe(true)
  expect(shown()).toBeLessThan(100_000) // they end together: one by one it would be half a million
})

test.each([
  ['is not tried again after a later one was applied', [false, true], [1, 2], 'conflict safe'],
  ['is tried again, in order, if the later one was refused too', [false, false, true], [1, 2, 2], 'fulfilled'],
])('a refused write of a page that goes %s', async (_, answers, values, first) => {
  const sent: unknown[] = []
  const writer = new Writer(
    { entryAt: () => undefined, defaultAt: () => undefined, entriesUnder: () => [] },
    {
      send: async (body: any) => ({ applied: answers[sent.push(body.then[0].value) - 1] }),
      isReady: () => true,
      report: () => undefined,
      changed: () => undefined,
      answered: () => undefined,
    },
  )
  const writes = [1, 2].map(n => {
    const write = writer.call(tx => tx.key({ store: 'default', key: 'k' }).set(n, {}))
    writer.hurry(true)
    return write
  })
  writer.hurry(false)
  const outcomes = await Promise.allSettled(writes)
  const told = outcomes.map(w => (w.status === 'rejected' ? `${w.reason.code} ${w.reason.retry}` : w.status))
  expect(told).toEqual([first, 'fulfilled'])
  expect(sent).toEqual(values)
})

const set = (tx: Transaction, key: string) => tx.key({ store: 'default', key }).set(1, {})

test.each<[string, string, (tx: Transaction) => void, string]>([
  ['is retried after a write to another key', 'a', tx => set(tx, 'b'), 'fulfilled'],
  ['is retried after a message', 'a', tx => tx.add({ do: 'send', topic: 'chat' }), 'fulfilled'],
  ['fails if its retry turns to that key', 'b', tx => set(tx, 'b'), 'rejected'],
  ['fails after a prefix was deleted', 'a', tx => tx.clear({ store: 'default', key: '' }, new Map()), 'rejected'],
  ['fails after a lock was released', 'a', tx => tx.add({ do: 'release', key: 'b' }), 'rejected'],
])('a refused write of a page that stays %s', async (name, keyOfRetry, later, want) => {
  let sent = 0
  const writer = new Writer(
    { entryAt: () => undefined, defaultAt: () => undefined, entriesUnder: () => [] },
    {
      send: async () => ({ applied: ++sent > 1 }),
      isReady: () => true,
      report: () => undefined,
      changed: () => undefined,
      answered: () => undefined,
    },
  )
  const writes = [(tx: Transaction) => set(tx, sent ? keyOfRetry : 'a'), later].map(run => {
    const write = writer.call(run, {}, { isInternal: run === later && name.includes('lock') })
    writer.hurry(true)
    return write
  })
  writer.hurry(false)
  const outcomes = await Promise.allSettled(writes)
  expect([outcomes.map(w => w.status), sent]).toEqual([[want, 'fulfilled'], want === 'fulfilled' ? 3 : 2])
})

test('a rate-limited write is not retried after a later one was applied', async () => {
  let sent = 0
  const writer = new Writer(
    { entryAt: () => undefined, defaultAt: () => undefined, entriesUnder: () => [] },
    {
      send: () => (sent++ ? Promise.resolve({}) : Promise.reject(new ConclaveError('rate_limited', 'wait', 'safe'))),
      isReady: () => true,
      report: () => undefined,
      changed: () => undefined,
      answered: () => undefined,
    },
  )
  const writes = ['a', 'b'].map(key => {
    const write = writer.call(tx => void set(tx, key))
    writer.hurry(true)
    return write.catch(e => e.code)
  })
  writer.hurry(false)
  expect([await Promise.all(writes), sent]).toEqual([['rate_limited', undefined], 2])
})

test('a transaction ends before its atomic operations exceed the limit on work', async () => {
  const entry = { rev: 1, value: ['é'.repeat(16_000)] } as Entry
  const sent: Obj[] = []
  const writer = new Writer(
    { entryAt: () => entry, defaultAt: () => undefined, entriesUnder: () => [] },
    {
      send: async body => ({ applied: sent.push(body), results: [] }),
      isReady: () => true,
      report: () => undefined,
      changed: () => undefined,
      answered: () => undefined,
    },
  )
  const at = { store: 'default', key: 'k' }
  const append = (tx: Transaction) => tx.add(tx.key(at).compute({ do: 'append', values: [1] }))
  await Promise.all(Array.from({ length: 100 }, () => writer.call(append)))
  expect(sent.map(body => Object.keys(body).join())).toEqual(Array(2).fill('do,then,sums_only'))
  expect(Math.max(...sent.map(body => (body.then as Obj[]).length)) * 32_000).toBeLessThan(4 << 20)
})
