import { expect, test } from 'vitest'
import { createBackend } from '../src/index.js'

/** Returns a backend as plain JavaScript sees it, and the operations of the writes that it has sent. */
function recording() {
  const sent: Record<string, unknown>[] = []
  const fetch = async (_: string, init: RequestInit): Promise<Response> => {
    if (init.method !== 'GET') sent.push(...(JSON.parse(`${init.body ?? '{}'}`).then ?? [{ do: init.method }]))
    return Response.json({ applied: true, rev: 1, value: 1, results: [{ value: 1 }] })
  }
  const backend: any = createBackend({ servers: 'http://options.test', fetch })
  return { backend, room: backend.room('r'), sent }
}

const writes: [string, ...unknown[]][] = [
  ['set', 1],
  ['delete'],
  ['add', 1],
  ['append', [1]],
  ['remove', [1]],
  ['update', { a: 1 }],
]

type Mistake = [message: string, call: (room: any, backend: any) => unknown]
const mistakes: Mistake[] = [
  ...writes.flatMap(([method, ...args]): Mistake[] => [
    ['pass 0 for an absent key', room => room[method]('k', ...args, { ifRev: undefined })],
    ['pass 0 for an absent key', room => room[method]('k', ...args, { ifRev: null })],
    [`${method}: there is no option "rev"; its options are: `, room => room[method]('k', ...args, { rev: 1 })],
    [`${method}: the options must be an object, not number`, room => room[method]('k', ...args, 60_000)],
  ]),
  ...[undefined, ''].flatMap((session): Mistake[] => [
    ['whichever session is live', room => room.end({ session })],
    ['whichever session is live', (_, backend) => backend.room('r', { session })],
    ['is not the name of a store', room => room.store(session)],
  ]),
  ['lasting: must be true or false', (_, backend) => backend.room('r', { lasting: 'false' })],
  ['lasting: must be true or false', room => room.open({ lasting: 0 })],
  ['must be an object, not string', room => room.end('s1')],
  ['pass the fence of a holder', room => room.breakLock('k', { fence: undefined })],
  ['use set for that', room => room.update('k', null)],
  ['use set for that', room => room.transact((tx: any) => tx.update('k', null))],
  ['its options are: fence', room => room.breakLock('k', 7)],
  ['no option "timeout"', room => room.fenced('k', () => 1, { timeout: 100 })],
  ['no option "ifRev"', room => room.change('k', () => 2, { ifRev: 1 })],
  ['no option "when"; it has none', room => room.transact(() => 1, { when: {} })],
  ['no option "ifRev"', room => room.transact((tx: any) => tx.delete('k', { ifRev: 1 }))],
  ['no option "ifRev"', room => room.transact((tx: any) => tx.add('k', 1, { ifRev: 1 }))],
  ['no option "ifRev"', room => room.transact((tx: any) => tx.deletePrefix('k', { ifRev: 1 }))],
  ['no option "users"', room => room.transact((tx: any) => tx.send('t', 1, { users: ['ada'] }))],
  ['no option "users"; its options are: to', room => room.send('t', 1, { users: ['ada'] })],
]

test.each(mistakes)('a mistake is refused before anything is sent: %s (%#)', async (message, call) => {
  const { backend, room, sent } = recording()
  const refusal = { code: 'bad_request', message: expect.stringContaining(message) }
  await expect(async () => call(room, backend)).rejects.toMatchObject(refusal)
  expect(sent).toEqual([])
})

test.each(writes)('%s has a condition exactly if it has ifRev', async (method, ...args) => {
  const { room, sent } = recording()
  for (const options of [undefined, {}, { ifRev: 0 }, { ifRev: 7 }]) await room[method]('k', ...args, options)
  expect(sent.map(operation => operation.if)).toEqual([undefined, undefined, { absent: true }, { rev: 7 }])
})

test('change has ttl, tx.send has to, and both may be undefined', async () => {
  const { room, sent } = recording()
  for (const ttl of [5_000, undefined]) await room.change('k', () => 2, { ttl })
  for (const to of [{ users: ['ada'] }, undefined]) await room.transact((tx: any) => tx.send('t', 1, { to }))
  expect(sent.map(({ ttl_ms, to }) => ttl_ms ?? to)).toEqual([5_000, undefined, { users: ['ada'] }, undefined])
})
