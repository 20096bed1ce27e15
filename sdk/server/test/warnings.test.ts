import { afterEach, expect, test, vi } from 'vitest'

afterEach(() => void vi.restoreAllMocks())

/** Returns a room as plain JavaScript sees it, in a process that has not warned yet. */
async function fresh() {
  vi.resetModules()
  const { createBackend } = await import('../src/index.js')
  const warnings: string[] = []
  vi.spyOn(console, 'warn').mockImplementation(message => void warnings.push(message))
  const operations: Record<string, unknown>[] = []
  const fetch = async (_: string, init: RequestInit): Promise<Response> => {
    operations.push(...(JSON.parse(`${init.body ?? '{}'}`).then ?? []))
    return Response.json({ applied: true, rev: 1, value: 1, results: [{ value: 1 }] })
  }
  const room: any = createBackend({ servers: 'http://warnings.test', fetch }).room('r')
  return { room, warnings, operations }
}

const writes: [string, ...unknown[]][] = [
  ['set', 1],
  ['delete'],
  ['add', 1],
  ['append', [1]],
  ['remove', [1]],
  ['update', { a: 1 }],
]

test.each(writes)('%s with an undefined ifRev writes without a condition, and warns once', async (method, ...args) => {
  const { room, warnings, operations } = await fresh()
  for (const key of ['a', 'b']) await room[method](key, ...args, { ifRev: undefined })
  expect(operations.map(operation => operation.if)).toEqual([undefined, undefined])
  expect(warnings).toEqual([expect.stringMatching(/has no condition.*absent key, pass 0.*leave out the option/)])
})

test('a call that loses no option never warns', async () => {
  const { room, warnings } = await fresh()
  for (const [method, ...args] of writes) {
    for (const options of [[], [undefined], [{}], [{ ifRev: 0 }], [{ ifRev: 7 }]]) {
      await room[method]('k', ...args, ...options)
    }
  }
  await room.add('k', 1, { min: 0 })
  await room.set('k', 1, { ifRev: undefined, absent: true })
  await room.change('k', () => 2)
  await Promise.all(['a', 'b'].map(room.delete, room))
  await room.transact((tx: any) => {
    for (const method of [tx.delete, tx.deletePrefix]) {
      Array.of('a', 'b').forEach(method, tx)
      new Set(['a', 'b']).forEach(method, tx)
    }
  })
  expect(warnings).toEqual([])
})

test('an ignored option warns once for each method and option', async () => {
  const { room, warnings, operations } = await fresh()
  for (const key of ['a', 'b']) {
    await room.delete(key, { rev: 1, version: 1 })
    await room.change(key, () => 2, { rev: 1 })
    const work = (tx: any) => {
      tx.delete(key, { ifRev: 1 })
      tx.deletePrefix(key, { ifRev: 1 })
      tx.send('topic', 1, { to: 'ada' })
    }
    await room.transact(work, { ifRev: 1 })
  }
  expect(operations).toHaveLength(10)
  expect(warnings).toEqual([
    'conclave: delete ignores the option "rev"; it has only ifRev',
    'conclave: delete ignores the option "version"; it has only ifRev',
    'conclave: change ignores the option "rev"; it has none',
    'conclave: transact ignores the option "ifRev"; it has none',
    'conclave: tx.delete ignores the option "ifRev"; it has none',
    'conclave: tx.deletePrefix ignores the option "ifRev"; it has none',
    'conclave: tx.send ignores the option "to"; it has none',
  ])
})
