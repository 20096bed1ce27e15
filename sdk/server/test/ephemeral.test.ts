import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { binary } from '../../test/cluster.js'
import { type Backend, createBackend } from '../src/index.js'

let conclave: TestConclave
let backend: Backend
beforeAll(async () => {
  conclave = await startConclave({ binary: binary() })
  backend = createBackend({ servers: conclave.servers, key: conclave.key })
})
afterAll(() => conclave.stop())

const ephemeral = { ephemeral: true }

test('ephemeral messages bypass the log, and go one at a time, in order', async () => {
  const sent: unknown[] = []
  let inFlight = 0
  const room = createBackend({
    servers: conclave.servers,
    key: conclave.key,
    fetch: async (url, init) => {
      expect(inFlight++).toBe(0)
      sent.push(JSON.parse(`${init?.body}`).data)
      return fetch(url, init).finally(() => inFlight--)
    },
  }).room('stream')
  await backend.room('stream').open({ keep: { text: 5 } })
  const numbers = Array.from({ length: 20 }, (_, i) => i)
  await Promise.all(numbers.map(i => room.send('text', i, ephemeral)))
  expect(sent).toEqual(numbers)
  expect(await backend.room('stream').messages('text')).toEqual([])
})

test('an ephemeral message opens no room, and obeys the session and the fence of its handle', async () => {
  const room = backend.room('guarded', { lasting: true })
  await expect(room.send('t', 1, ephemeral)).rejects.toMatchObject({ code: 'no_session' })
  const { session } = await room.open()
  const scope = room.fenced('owner', async held => {
    await held.room().send('t', 1, ephemeral)
    await room.breakLock('owner')
    await expect(held.room().send('t', 1, ephemeral)).rejects.toMatchObject({ code: 'stale_fence' })
  })
  await expect(scope).rejects.toMatchObject({ code: 'not_holder' })
  await room.end()
  await room.open()
  const late = backend.room('guarded', { session }).send('t', 1, ephemeral)
  await expect(late).rejects.toMatchObject({ code: 'session_ended' })
})

test('an ephemeral message is repeated only if it was not sent', async () => {
  const statuses = [429, 502]
  const fetch = async () => new Response('', { status: statuses.shift() ?? 500 })
  const room = createBackend({ servers: conclave.servers, fetch, timeout: 60_000 }).room('any')
  await expect(room.send('t', 1, ephemeral)).rejects.toThrow(/502.*may have been applied/)
})
