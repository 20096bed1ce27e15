// Calls that are made on a local copy that is behind: functions that throw, the option `while`, and `saving`.
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { Cluster } from '../../test/cluster.js'
import type { FaultProxy } from '../../test/proxy.js'
import { clusterWithTokens, setPolicy, sign } from '../../test/tokens.js'
import type { BaseOptions, Room } from '../src/index.js'
import { patient, stage, until } from './people.js'

let cluster: Cluster
const people = stage(async () => (cluster = await clusterWithTokens()))
const enter = (options: BaseOptions & { defaults?: object } = {}) =>
  people.enter({ token: sign('ada', 'host'), ...options })
const transactions = (proxy: FaultProxy) => proxy.sent.filter(frame => frame.do === 'txn')

/** The servers apply `write` after the client has sent its next transaction, and before they get it. */
function overtake(proxy: FaultProxy, write: () => Promise<unknown>) {
  proxy.beforeWrite = () => {
    proxy.beforeWrite = undefined
    return write()
  }
}

async function disconnect(room: Room, proxy: FaultProxy) {
  proxy.down = true
  proxy.cut()
  await until(() => room.status === 'reconnecting')
}

describe('a function that throws', () => {
  const broke = new Error('no credit')
  const spend = (state: Record<string, any>) => {
    state.bought = true
    if (!state.credit) throw broke
    state.credit--
  }

  test.each([true, false])('runs again in its turn if it has read an old value (optimistic: %s)', async optimistic => {
    const [[room, proxy], [backend]] = [await enter(), await enter()]
    overtake(proxy, () => backend.set('credit', 1))
    const writes = [room.transact(spend, { optimistic }), room.change('credit', (n = 0) => n * 10)]
    expect(room.get('bought')).toBeUndefined()
    await Promise.all(writes)
    expect(room.getState()).toEqual({ credit: 0, bought: true })
  })

  test('runs again if a field or a list that it has read was old', async () => {
    const [[room, proxy], [backend]] = [await enter(), await enter()]
    await room.set('account', { credit: 0 })
    overtake(proxy, () => backend.set('account', { credit: 1 }))
    await room.change('account', spend)
    overtake(proxy, () => backend.set('coin/1', true))
    await room.transact((_, tx) => spend({ credit: tx.entries('coin/').length }))
  })

  test('fails alone once its reads are confirmed, and sends no write', async () => {
    const [room, proxy] = await enter()
    const calls = Array.from({ length: 40 }, () => [room.add('n', 1), room.transact(spend).catch(e => e)])
    expect(await Promise.all(calls.flat())).toEqual(calls.flatMap((_, i) => [i + 1, broke]))
    expect(transactions(proxy)).toMatchObject([{ if: [{ key: 'credit', absent: true }] }])
    expect(JSON.stringify(proxy.sent)).not.toContain('bought')
  })

  test('passes if the earlier write that made it throw is refused', async () => {
    const [room] = await enter()
    await room.set('credit', 1)
    const refused = room.transact(state => void Object.assign(state, { credit: 0, big: 'x'.repeat(1 << 19) }))
    await Promise.all([expect(refused).rejects.toMatchObject({ code: 'limit_exceeded' }), room.transact(spend)])
  })

  test('leaves nothing of its writes to the calls around it', async () => {
    const [room] = await enter()
    const before = { doc: { title: 'a', tags: ['x'], meta: { n: 1 } }, list: [1], 'old/1': 1, n: 1 }
    await room.transact(state => void Object.assign(state, before))
    const edit = (mark: string) =>
      room.transact(state => {
        state.doc.tags.push(mark)
        state.doc.meta[mark] = true
        state.list.push(mark)
      })
    const wreck = () =>
      room.transact((state, tx) => {
        state.doc.tags.push('bad')
        state.doc.meta.n = state.doc.title = 'bad'
        delete state.doc.meta.first
        state.list.push('bad')
        tx.set('fresh', 'bad', { ttl: 60_000 })
        tx.add('n', 100)
        tx.deletePrefix('old/')
        spend(state)
      })
    const calls = [wreck(), edit('first'), wreck(), edit('second'), room.add('n', 1), room.set('fresh', 1)]
    const after = {
      doc: { title: 'a', tags: ['x', 'first', 'second'], meta: { n: 1, first: true, second: true } },
      list: [1, 'first', 'second'],
      'old/1': 1,
      n: 2,
      fresh: 1,
    }
    expect(room.getState()).toEqual(after)
    expect((await Promise.allSettled(calls)).filter(c => c.status === 'rejected')).toHaveLength(2)
    expect(room.getState()).toEqual(after)
    expect(room.allEntries().some(entry => entry.expires_at)).toBe(false)
  })

  test('fails with its own error without a connection, and at once if no other state could help', async () => {
    const [room, proxy] = await enter()
    await disconnect(room, proxy)
    await expect(room.transact(spend, { deadline: 20 })).rejects.toBe(broke)
    const forever = { deadline: Infinity }
    await expect(room.transact(() => spend({}), forever)).rejects.toBe(broke)
    await expect(room.change('n', () => Number.NaN, forever)).rejects.toMatchObject({ code: 'bad_request' })
  })
})

describe('while', () => {
  const mismatch = { code: 'conflict', retry: 'never', details: { key: 'round', reason: 'while' } }
  const everyCall = (room: Room, round: number) => {
    const options = { while: { round }, ...patient }
    return [
      room.set('a', 1, options),
      room.delete('old', options),
      room.change('b', () => 1, options),
      room.transact(state => void (state.c = 1), options),
      room.add('d', 2, options),
      room.append('e', [1, 2], options),
      room.remove('e', [2], options),
      room.update('f', { x: 1 }, options),
      room.send('said', 1, { ...options, echo: true }),
    ]
  }

  test('refuses each kind of write when the value has changed, but not its neighbours', async () => {
    const [[room, proxy], [host]] = [await enter(), await enter()]
    await room.transact(state => void Object.assign(state, { round: 1, old: true }))
    const heard = vi.fn()
    room.onMessage('said', heard)
    overtake(proxy, () => host.set('round', 2))
    const [before, late, after] = [room.set('x', 1), everyCall(room, 1), room.set('y', 1)]
    for (const outcome of await Promise.allSettled(late)) expect(outcome).toMatchObject({ reason: mismatch })
    await Promise.all([before, after])
    expect(room.getState()).toEqual({ round: 2, old: true, x: 1, y: 1 })
    expect(heard).not.toHaveBeenCalled()

    overtake(proxy, () => host.set('round', 3))
    expect(await Promise.all(everyCall(room, 3))).toContain(2)
    expect(room.getState()).toEqual({ round: 3, x: 1, y: 1, a: 1, b: 1, c: 1, d: 2, e: [1], f: { x: 1 } })
    expect(heard).toHaveBeenCalledOnce()
  })

  test.each([[3], [null], [{ step: [1.5, 'é'] }]])('holds while a host rewrites the same value %j', async round => {
    const [[room, proxy], [host]] = [await enter(), await enter()]
    await room.set('round', round)
    proxy.beforeWrite = () => host.set('round', round)
    await room.set('vote', 1, { while: { round } })
    await room.set('round', 4, { while: { round } })
    expect(transactions(proxy)).toHaveLength(3)
  })

  test('fails after one confirmation on a key that keeps changing, and the next write is applied', async () => {
    const [[room, proxy], [host]] = [await enter(), await enter()]
    proxy.beforeWrite = () => host.add('round', 1)
    const calls = [room.set('vote', 1, { while: { round: 0 } }), room.set('next', 1)]
    expect(await Promise.allSettled(calls)).toMatchObject([{ reason: mismatch }, { status: 'fulfilled' }])
    expect(transactions(proxy)).toHaveLength(2)
  })

  test('holds for a number that JavaScript has rounded', async () => {
    const text = '0.12345678901234567890123'
    const [room] = await enter()
    const { name, servers } = people.address()
    const headers = { Authorization: `Bearer ${sign('backend', 'server')}` }
    const url = `${servers[0]}/v1/rooms/${name}/stores/default/keys/k`
    expect((await fetch(url, { method: 'PUT', headers, body: text })).ok).toBe(true)
    await until(() => room.get('k'))
    await room.set('vote', 1, { while: { k: Number(text) } })
  })

  test('compares JSON after earlier writes and with defaults, in the store of the write', async () => {
    const [room] = await enter({ defaults: { round: 1 } })
    await Promise.all([
      room.set('a', { x: [1], y: 2 }, { while: { round: 1, b: null, c: undefined } }),
      room.add('round', 1, { while: { round: 1 } }),
      room.set('b', 1, { while: { round: 2, a: { y: 2, x: [1] } } }),
      room.store('other').set('b', 1, { while: { round: null } }),
      expect(room.set('c', 1, { while: { round: undefined } })).rejects.toMatchObject(mismatch),
    ])
  })

  test('is checked beside as many other keys as a transaction can read', async () => {
    const [[room, proxy], [host]] = [await enter(), await enter()]
    overtake(proxy, () => host.set('round', 2))
    const readMany = () => Array.from({ length: 126 }, (_, i) => room.get(`k${i}`)).length
    await expect(room.change('n', readMany, { while: { round: null } })).rejects.toMatchObject(mismatch)
  })

  test('is refused where it cannot be checked', async () => {
    const [room] = await enter({ watch: { keys: ['seat', 'round'] } })
    const options = { while: { round: null }, ttl: undefined }
    const outcomes = await Promise.allSettled([
      room.claim('seat').take(1, options),
      room.send('said', 1, { ...options, ephemeral: true }),
      room.set('seat', 1, { while: { unwatched: null } }),
      room.set('seat', 1, { while: false as never }),
      room.transact((_, tx) => tx.set('seat', 1, options)),
    ])
    for (const outcome of outcomes) expect(outcome).toMatchObject({ reason: { code: 'bad_request' } })
  })

  test.each([null, 1])('is forbidden for a hidden key that should be %s', async secret => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    await setPolicy(cluster, people.address().name, { roles: { guest: { join: true, read: ['a', 'b'], write: true } } })
    const [room] = await enter({ token: sign('bob') })
    const options = { while: { secret } }
    const calls = [room.set('b', 1), room.set('a', 1, options), room.set('secret', 1, options)]
    const forbidden = { reason: { code: 'forbidden' } }
    expect(await Promise.allSettled(calls)).toMatchObject([{ status: 'fulfilled' }, forbidden, forbidden])
  })
})

test('saving lasts until each write has an outcome, and ignores reads and locks', async () => {
  const [room, proxy] = await enter()
  const told: boolean[] = []
  room.onSaving(saving => told.push(saving))
  await room.fenced('a', () => room.read('a'))
  await disconnect(room, proxy)
  const write = room.set('a', 1, patient)
  await expect(room.set('b', 1, { deadline: 20 })).rejects.toThrow()
  expect([room.saving, told]).toEqual([true, [true]])
  proxy.heal()
  await write
  expect([room.saving, told]).toEqual([false, [true, false]])
})

test('every call that edits a value keeps its deadline and its binding, and set clears both', async () => {
  const [room] = await enter()
  await room.set('k', { n: 0, list: [] }, { ttl: 600_000, bind: true })
  const lifetime = () => room.allEntries().flatMap(entry => [entry.expires_at, entry.bound_to])
  const before = lifetime()
  await room.change('k', k => void k.n++)
  await room.change('k', k => ({ ...k, n: 5 }))
  await room.transact(state => void (state.k = { n: 6, list: [] }))
  await room.add('k', 1, { path: ['n'] })
  await room.append('k', [1], { path: ['list'] })
  await room.remove('k', [1], { path: ['list'] })
  await room.update('k', { n: 9 })
  await room.fenced('k', ({ store }) => store.change('k', k => void k.n++, { while: { other: null } }))
  expect(lifetime()).toEqual(before)
  await room.set('k', 1)
  expect(lifetime()).toEqual([undefined, undefined])
})
