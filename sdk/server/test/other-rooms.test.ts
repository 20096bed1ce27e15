import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { binary } from '../../test/cluster.js'
import { type Backend, createBackend, type ServerStore } from '../src/index.js'

let conclave: TestConclave
let backend: Backend
beforeAll(async () => {
  conclave = await startConclave({ binary: binary() })
  backend = createBackend({ servers: conclave.servers, key: conclave.key, timeout: 120_000 })
})
afterAll(() => conclave.stop())

async function open(name: string, state = {}) {
  await backend.room(name).open({ state })
  return backend.room(name)
}

test('a transaction runs again if another room or store has changed', async () => {
  const [a, b] = [await open('a', { n: 1 }), await open('b')]
  const changes = [
    () => b.set('n', 10),
    () => backend.room('new', { lasting: true }).set('list/1', 1),
    () => a.store('extra').set('n', 100),
  ]
  await a.transact(async tx => {
    const numbers = await Promise.all([tx, tx.room('b'), tx.room('a', { store: 'extra' })].map(one => one.get('n')))
    const list = await tx.room('new').entries('list/')
    await changes.shift()?.()
    const sum = numbers.reduce((sum, n) => sum + (n ?? 0), list.length)
    tx.room('b').set('n', sum)
    tx.room('b').room('a').delete('n')
    expect([await tx.get('n'), await tx.room('b').get('n')]).toEqual([undefined, sum])
  })
  expect([await a.get('n'), await b.get('n')]).toEqual([undefined, 112])
})

test('a transaction that only reads finishes however busy its keys are, but not on an outdated list', async () => {
  const [a, b] = [await open('quiet', { 'seat/1': 1 }), await open('busy', { bid: 0 })]
  let runs = 0
  const seen = await a.transact(async tx => {
    const seats = (await tx.entries('seat/')).length + (await tx.room('closed').entries('seat/')).length
    const values = [seats, await tx.room('busy').get('bid'), await tx.room('closed').get('absent')]
    if (++runs === 1) await a.set('seat/2', 2)
    await b.add('bid', 1)
    return values
  })
  expect([runs, seen]).toEqual([3, [2, 2, undefined]])
})

test('each key gets the fence of the lock in its own room', async () => {
  const [services, game] = [await open('services'), await open('game')]
  const both = (store: ServerStore) =>
    store.transact(tx => {
      tx.room('services').add('k', 1)
      tx.room('game').add('k', 1)
    })
  const scope = services.lock('k', async held => {
    await both(held.store)
    await both(held.room('game'))
    await held.room('game').fenced('k', async inner => {
      await both(inner.store)
      await services.breakLock('k')
      await expect(inner.store.set('other', 1)).rejects.toMatchObject({ code: 'stale_fence' })
    })
    await expect(held.room('game').set('k', 0)).rejects.toMatchObject({ code: 'stale_fence' })
  })
  await expect(scope).rejects.toMatchObject({ code: 'not_holder' })
  expect([await services.get('k'), await game.get('k'), await game.get('other')]).toEqual([3, 3, undefined])
})

test('the end of the room of the lock is a lost lock', async () => {
  const services = await open('ending')
  await services.fenced('k', async ({ store }) => {
    const write = () => store.transact(tx => tx.room('unopened').set('k', 1))
    await expect(write()).rejects.toMatchObject({ code: 'no_session', details: { room: 'unopened' } })
    await services.end()
    await expect(write()).rejects.toMatchObject({ code: 'stale_fence' })
  })
})

test('an absent name or store is refused', async () => {
  const room = await open('refusals')
  const nothing = undefined as unknown as string
  for (const [name, options] of [[nothing], [''], ['b', { store: nothing }], ['b', { stor: 'x' }]] as [string, object][]) {
    await expect(room.transact(tx => tx.room(name, options).set('k', 1))).rejects.toMatchObject({ code: 'bad_request' })
    await expect(room.fenced('k', held => held.room(name, options))).rejects.toMatchObject({ code: 'bad_request' })
  }
})

test('open obeys the lasting of its handle, and refuses another lifetime', async () => {
  const lifetimes = []
  const choices = [{}, { silence: 0 }, { lasting: false }, { linger: 60_000 }, { idleTimeout: 60_000 }]
  for (const [i, options] of choices.entries()) {
    const room = backend.room(`declared-${i}`, { lasting: true })
    const refusal = await room.open(options).catch(error => error)
    lifetimes.push(refusal.code ?? (await room.info())?.lasting)
  }
  expect(lifetimes).toEqual([true, true, 'bad_request', 'bad_request', 'bad_request'])
})

test('the options of tx.room also apply to the room of the transaction', async () => {
  const room = backend.room('own-options')
  await room.transact(async tx => tx.set('n', ((await tx.room(room.name, { lasting: true }).get('n')) ?? 0) + 1))
  const { session, lasting } = (await room.info())!
  expect(lasting).toBe(true)
  await room.end()
  await room.open()
  for (const readsFirst of [false, true]) {
    const write = room.transact(async tx => {
      if (readsFirst) await tx.get('n')
      tx.room(room.name, { session }).set('n', 2)
    })
    await expect(write).rejects.toMatchObject({ code: 'session_ended' })
  }
})
