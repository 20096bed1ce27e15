import { exactNumber, joinRoom } from '@conclave/client'
import { startConclave, type TestConclave } from '@conclave/testing'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import WebSocket from 'ws'
import { binary, deadServer } from '../../test/cluster.js'
import { ALL_ROOMS, type Backend, createBackend, DELETE, type ServerTx, signToken } from '../src/index.js'
import { nodeFetch } from '../src/node.js'
import { type Fault, startProxy } from './lossy-proxy.js'

let conclave: TestConclave
let backend: Backend
let rooms = 0
beforeAll(async () => {
  conclave = await startConclave({ binary: binary() })
  backend = createBackend({ servers: conclave.servers, key: conclave.key, timeout: 120_000 })
})
afterAll(() => conclave.stop())

async function open(state = {}) {
  const room = backend.room(`tëam ${++rooms}/a+b?`)
  await room.open({ state })
  return room
}

async function join(room: string, user: string) {
  const token = await backend.signToken({ user, room, role: 'guest', name: 'Zoë 🎉' })
  const peer = await joinRoom(room, {
    servers: conclave.servers,
    token,
    WebSocket: WebSocket as never,
    timeout: 60_000,
  })
  onTestFinished(() => peer.leave())
  return peer
}

/** Returns the same room behind a proxy with faults. */
async function behindProxy(room: string, faultFor: (method: string, path: string) => Fault, timeout = 120_000) {
  const proxy = await startProxy(conclave.servers[0]!, faultFor)
  onTestFinished(proxy.close)
  return createBackend({ servers: proxy.url, key: conclave.key, timeout }).room(room)
}

const eventually = <T>(get: () => T) => expect.poll(get, { timeout: 60_000 })

test('a backend lists the live rooms with a prefix, across pages', async () => {
  const names = ['lïst/a', 'lïst/b&c', 'lïst/d']
  for (const name of [...names, 'lïst/ended', 'other']) await backend.room(name).open()
  await backend.room('lïst/ended').end()
  const smallPages = createBackend({
    servers: conclave.servers,
    key: conclave.key,
    fetch: (url, init) => fetch(url.replace(/limit=\d+/, 'limit=2'), init),
  })
  expect(await smallPages.rooms('lïst/')).toMatchObject(names.map(room => ({ room, peers: 0 })))
  expect(await backend.rooms(ALL_ROOMS)).toContainEqual(expect.objectContaining({ room: 'other' }))
  await expect(backend.rooms(undefined as never)).rejects.toMatchObject({ code: 'bad_request' })
  expect(await backend.rooms('none')).toEqual([])
  await expect(backend.rooms('lïst/*')).rejects.toMatchObject({ code: 'bad_request' })
})

test('a backend reads, writes and ends a room', async () => {
  const room = await open({ title: 'Login' })
  await room.set('a/b c+d', null)
  await room.set('a/1', { list: [1] }, { ttl: 3_600_000 })
  expect(await room.change('a/1', value => ({ list: [...value.list, 2] }))).toEqual({ list: [1, 2] })
  expect(await room.entry('a/1')).toMatchObject({ version: 2, by: { role: 'server' }, expires_at: expect.any(String) })
  expect((await room.entries('a/')).map(entry => entry.key)).toEqual(['a/b c+d', 'a/1'])
  expect(await room.get('a/b c+d')).toBeNull()
  await expect(room.set('title', 'x', { absent: true })).rejects.toMatchObject({ code: 'conflict' })
  await room.change('title', () => DELETE)
  await room.delete('a/1')
  await room.store('notes').set('title', 'other')
  expect([await room.get('title'), await room.store('notes').get('title')]).toEqual([undefined, 'other'])

  const { session } = (await room.info())!
  expect([await room.end(), await room.end()]).toEqual([true, false])
  expect([await room.info(), await room.get('a'), await room.entries('')]).toEqual([undefined, undefined, []])
  expect(await room.transact(tx => tx.get('a'))).toBeUndefined()
  await expect(room.set('a', 1)).rejects.toMatchObject({ code: 'no_session' })
  await room.open()
  expect(await room.end({ session })).toBe(false)
  expect(await room.info()).toBeDefined()
})

test('a backend lets a user in, sends messages, changes the role, and removes the user', async () => {
  const room = await open()
  const ada = await join(room.name, 'ada')
  const heard: unknown[] = []
  ada.onMessage('news', data => heard.push(data))
  await room.send('news', 'not for ada', { to: { users: ['bob'] } })
  await room.transact(tx => tx.send('news', 'hello'))
  await eventually(() => heard).toEqual(['hello'])
  expect(await room.peers()).toMatchObject([{ user: 'ada', name: 'Zoë 🎉', role: 'guest' }])
  await room.setRole(ada.self!.peer, 'host')
  await eventually(() => ada.self?.role).toBe('host')
  await room.removePeer(ada.self!.peer)
  await expect(join(room.name, 'ada')).rejects.toMatchObject({ code: 'forbidden' })
})

test('a backend lists and deletes kept messages', async () => {
  const room = backend.room('chat')
  await room.open({ keep: { chat: 2 } })
  for (const text of ['a', 'b', 'c']) await room.send('chat', text)
  const messages = await room.messages('chat')
  expect(messages.map(message => message.data)).toEqual(['b', 'c'])
  await room.deleteMessage('chat', messages[0]!.id)
  expect(await room.messages('chat')).toMatchObject([{ data: 'c' }])

  const peer = await join(room.name, 'zoe')
  await peer.send('chat', 'd')
  expect((await room.messages('chat')).at(-1)).toMatchObject({ data: 'd', from: { user: 'zoe', name: 'Zoë 🎉' } })
})

describe('a transaction', () => {
  test('loses no update', async () => {
    const room = await open({ from: 10, to: 0 })
    const move = () =>
      room.transact(async tx => {
        tx.set('from', (await tx.get('from')) - 1)
        tx.set('to', (await tx.get('to')) + 1)
      })
    await Promise.all(Array.from({ length: 10 }, move))
    expect([await room.get('from'), await room.get('to')]).toEqual([0, 10])
  })

  test('counts a vote that arrives while it runs, in a list of several pages', async () => {
    const room = backend.room('large poll')
    const state = Object.fromEntries(Array.from({ length: 1200 }, (_, i) => [`vote/${i}`, 1]))
    await room.open({ state, profile: 'large' })
    const disturbances = [() => room.set('vote/late', 1), () => room.set('vote/7', 2), () => room.delete('vote/8')]
    const sums: number[] = []
    await room.transact(async tx => {
      let sum = 0
      for (const { key } of await tx.entries('vote/')) sum += await tx.get(key)
      sums.push(sum)
      await disturbances.shift()?.()
      tx.deletePrefix('vote/')
      tx.set('vote/new', sum)
      expect([await tx.get('vote/1'), await tx.entries('vote/')]).toEqual([
        undefined,
        [{ key: 'vote/new', value: sum }],
      ])
    })
    expect(sums).toEqual([1200, 1201, 1202, 1201])
    expect(await room.entries('vote/')).toMatchObject([{ key: 'vote/new', value: 1201 }])
  })

  test('passes on an error only if the function saw a consistent state', async () => {
    const room = await open({ a: 0, b: 0 })
    let disturbed = false
    const failing = room.transact(async tx => {
      const a = await tx.get('a')
      if (!disturbed) await room.transact(other => [other.set('a', 1), other.set('b', 1)])
      disturbed = true
      tx.set('written', true)
      throw new Error(`saw ${a} and ${await tx.get('b')}`)
    })
    await expect(failing).rejects.toThrow('saw 1 and 1')
    expect(await room.get('written')).toBeUndefined()
  })
})

test('change takes a long sum as the nearest double, and keeps the digits of those that it leaves alone', async () => {
  const room = await open({ n: 100, o: { a: 100, in: { b: 100 } } })
  await room.add('n', 1 / 3)
  for (const path of [['a'], ['in', 'b']]) await room.add('o', 1 / 3, { path })
  expect(await room.change('n', n => n * 3)).toBe(301)
  await room.change('o', o => Object.assign(o, { a: o.a * 3, in: o.in }))
  const o = await room.get('o')
  expect([o.a, exactNumber(o.in, 'b')]).toEqual([301, '100.3333333333333333'])
})

test('change writes what was assigned over a long sum, and a copy of one as a double', async () => {
  const digitsAfter = async (change: (o: any) => unknown) => {
    const room = await open({ o: { stock: 10, max: 10 } })
    await room.add('o', -5e-16, { path: ['stock'] })
    expect(await room.change('o', change)).toEqual(await room.get('o'))
    const o = await room.get('o')
    return exactNumber(o.moved ?? o, 'stock')
  }
  expect(await digitsAfter(o => o.stock && Object.assign(o, { stock: 10 }))).toBeUndefined()
  expect(await digitsAfter(() => ({ stock: 10 }))).toBeUndefined()
  expect(await digitsAfter(o => Object.assign(o, { other: 10 }))).toBe('9.9999999999999995')
  expect(await digitsAfter(o => ({ moved: o }))).toBe('9.9999999999999995')
  expect(await digitsAfter(o => ({ ...o, stock: 5 }))).toBeUndefined()
  expect(await digitsAfter(o => ({ ...o, note: 'copied' }))).toBeUndefined()
  expect(await digitsAfter(o => structuredClone(o))).toBeUndefined()
  const room = await open({ n: 10 })
  await room.add('n', -5e-16)
  await room.change('n', () => 10)
  expect(await room.add('n', -10)).toBe(0)
})

test('add returns no rounded integer, and remove finds an item that has one', async () => {
  const room = await open({ n: 2 ** 53 })
  expect([await room.add('n', 1), await room.add('n', 1)]).toEqual([Number.NaN, 2 ** 53 + 2])
  const headers = { authorization: `Bearer ${await backend.signToken({ user: 'ada', room: room.name, role: 'host' })}` }
  const key = `${conclave.servers[0]}/v1/rooms/${encodeURIComponent(room.name)}/stores/default/keys/list`
  await fetch(key, { method: 'PUT', headers, body: '[{"id":12345678901234567891},{"id":12345678901234567892}]' })
  await room.remove('list', [(await room.get('list'))[0]])
  expect((await room.get('list')).map((item: object) => exactNumber(item, 'id'))).toEqual(['12345678901234567892'])
})

describe('a lock', () => {
  test('starts no work if the machine has slept before it read the confirmation', async () => {
    const { name } = await open()
    let time = Date.now()
    const clock = vi.spyOn(Date, 'now').mockImplementation(() => time)
    const real = fetch
    const sleepy = vi.spyOn(globalThis, 'fetch').mockImplementation((...request) =>
      real(...request).finally(() => (time += 60_000)),
    )
    onTestFinished(() => [clock, sleepy].forEach(spy => void spy.mockRestore()))
    const room = createBackend({ servers: conclave.servers, key: conclave.key, timeout: 120_000 }).room(name)
    const work = vi.fn()
    await expect(room.fenced('n', work, { ttl: 60_000 })).rejects.toThrow('could not be renewed in time')
    expect(work).not.toHaveBeenCalled()
  })

  test('is lost if the machine sleeps beyond its TTL', async () => {
    const room = await open()
    const sleeper = async ({ signal }: { signal: AbortSignal }) => {
      const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 600_000)
      onTestFinished(() => clock.mockRestore())
      await new Promise(resolve => signal.addEventListener('abort', resolve))
      clock.mockRestore()
    }
    await expect(room.fenced('n', sleeper, { ttl: 600_000 })).rejects.toThrow('could not be renewed in time')
  })

  test('makes holders take turns, and outlasts its TTL', async () => {
    const room = await open({ n: 0 })
    await room.lock(
      'n',
      async ({ store, signal }) => {
        await expect(room.set('n', 5)).rejects.toMatchObject({ code: 'locked' })
        await expect(room.lock('n', () => 0, { wait: 0 })).rejects.toMatchObject({ code: 'locked' })
        await expect(store.lock('n', () => 0)).rejects.toThrow('already held')
        await expect(room.lock('n', () => 0, { wait: 8_500 })).rejects.toMatchObject({ code: 'lock_timeout' })
        await store.lock('m', inner =>
          inner.store.transact(tx => [tx.deletePrefix(''), tx.set('m', 1), tx.set('n', 0)]),
        )
        expect(signal.aborted).toBe(false)
      },
      { ttl: 8_000 },
    )
    const add = () => room.lock('n', async ({ store }) => store.set('n', (await store.get('n')) + 1))
    await Promise.all([add(), add(), add()])
    expect(await room.get('n')).toBe(3)
  })

  test('tells its holder when it cannot be renewed, and its writes are then refused', async () => {
    const room = await open()
    let cut = false
    const holder = await behindProxy(room.name, method => (cut && method === 'PUT' ? 'refuse' : undefined))
    const work = holder.lock(
      'job',
      async ({ signal, store }) => {
        cut = true
        await room.lock('job', () => expect(signal.aborted).toBe(true))
        await expect(store.set('job', 'late')).rejects.toMatchObject({ code: 'stale_fence' })
      },
      { ttl: 3_000 },
    )
    await expect(work).rejects.toMatchObject({ code: 'not_holder' })
  })

  test('in its fenced form, it protects the writes of all keys', async () => {
    const room = await open({ stock: 3 })
    let cut = false
    const holder = await behindProxy(room.name, method => (cut && method === 'PUT' ? 'refuse' : undefined))
    const stale = { code: 'stale_fence' }
    const work = holder.fenced(
      'order',
      async ({ store }) => {
        let runs = 0
        await store.transact(async tx => {
          const stock = await tx.get('stock')
          if (runs++ === 0) await room.set('stock', 2) // a conflict is no loss
          tx.set('stock', stock - 1)
        })
        await store.set('order', 'first')
        cut = true
        await room.fenced('order', next => next.store.change('stock', stock => stock - 1))
        await expect(store.set('stock', 9)).rejects.toMatchObject(stale)
        await expect(store.change('stock', () => 9)).rejects.toMatchObject(stale)
        await expect(store.lock('other', inner => inner.store.delete('stock'))).rejects.toMatchObject(stale)
      },
      { ttl: 6_000 },
    )
    await expect(work).rejects.toMatchObject({ code: 'not_holder' })
    expect([await room.get('order'), await room.get('stock')]).toEqual(['first', 0])
  })
})

test.each([
  { response: 'lost', wait: 0 },
  { response: 'lost', wait: 120_000 },
  { response: 'late', wait: 120_000 },
])('a lock is requested again if its unseen grant has ended: $response, wait $wait', async ({ response, wait }) => {
  const { name } = await open()
  const ttl = response === 'late' ? 9_000 : 120_000
  let ended = 0
  let lastWait = Infinity
  const unlucky = createBackend({
    servers: conclave.servers,
    key: conclave.key,
    timeout: 120_000,
    fetch: async (url, init) => {
      const result = await fetch(url, init)
      if (init?.method === 'POST') lastWait = JSON.parse(String(init.body)).wait_ms
      if (ended || !result.ok) return result
      const grant = JSON.parse(await result.text()) as { fence: number; owner: string }
      ended = grant.fence
      const headers = { Authorization: new Headers(init?.headers).get('Authorization')! }
      await fetch(`${url}?fence=${grant.fence}&owner=${grant.owner}`, { method: 'DELETE', headers })
      if (response === 'lost') throw new Error('the connection broke')
      await new Promise(done => setTimeout(done, ttl / 3 + 10))
      return Response.json(grant)
    },
  })
  const fence = await unlucky.room(name).fenced('job', held => held.fence, { ttl, wait })
  expect(fence).toBeGreaterThan(ended)
  expect(lastWait).toBeLessThan(wait || 1)
})

test('the next renewal of a lock avoids a node that has fallen silent', async () => {
  const { name } = await open()
  const renewedAt: string[] = []
  const { servers, key } = conclave
  const twoNodes = createBackend({
    servers: [`${servers[0]}/a`, `${servers[0]}/b`],
    key,
    fetch: async (url, init) => {
      const [, node, path] = /\/([ab])(\/v1\/.*)/.exec(String(url))!
      if (init?.method === 'PUT' && renewedAt.push(node!) === 1) await new Promise(() => undefined)
      return fetch(`${servers[0]}${path}`, init)
    },
  })
  await twoNodes.room(name).lock('k', () => eventually(() => renewedAt.length).toBeGreaterThan(1), { ttl: 16_000 })
  expect(renewedAt[1]).not.toBe(renewedAt[0])
})

describe('when responses are lost', () => {
  test('every call is applied once', async () => {
    const direct = await open({ n: 0 })
    const ada = await join(direct.name, 'ada')
    const heard: unknown[] = []
    ada.onMessage('tick', data => heard.push(data))
    let requests = 0
    const room = await behindProxy(direct.name, () => (['lose', 'bad gateway', undefined] as const)[requests++ % 3])
    for (let i = 0; i < 3; i++) {
      await room.change('n', n => n + 1)
      await room.send('tick', i)
    }
    await room.set('once', 1, { absent: true })
    await room.lock('n', ({ store }) => store.change('n', n => n + 1), { ttl: 120_000 })
    await direct.lock('n', () => undefined, { wait: 0 })
    await eventually(() => [heard, ada.get('n')]).toEqual([[0, 1, 2], 4])
    expect(await direct.entry('n')).toMatchObject({ value: 4, version: 5 })
    expect(await room.end()).toBe(true)
    expect(requests).toBeGreaterThanOrEqual(45)
  })

  test('an error tells whether the write may have been applied', async () => {
    const direct = await open()
    const room = await behindProxy(direct.name, () => 'lose', 500)
    await expect(room.set('k', 1)).rejects.toMatchObject({ code: 'unknown_outcome', retry: 'unknown' })
    await expect(room.get('k')).rejects.toMatchObject({ code: 'unavailable', retry: 'safe' })
  })

  test('a dead node is skipped', async () => {
    const { name } = await open()
    for (let i = 0; i < 8; i++) {
      const servers = `${deadServer}, ${conclave.servers[0]}/`
      await createBackend({ servers, key: conclave.key, timeout: 120_000 }).room(name).set('k', i)
    }
    expect(await backend.room(name).entry('k')).toMatchObject({ value: 7, version: 8 })
  })
})

test('bad input names its cause, and changes nothing', async () => {
  const room = await open()
  const { servers, key } = conclave
  const claims = { user: 'ada', room: 'r', role: 'guest' }
  const headers = { Authorization: `Bearer ${conclave.tokenFor('x', 'server')}` }
  const big = `${servers[0]}/v1/rooms/${encodeURIComponent(room.name)}/stores/default/keys/big`
  await fetch(big, { method: 'PUT', headers, body: '{"id":12345678901234567890}' })
  const [peerLike, onlyWhile] = [room as any, { while: { open: true } }]
  const calls: [string, () => unknown][] = [
    ['servers', () => createBackend({ servers: undefined as never })],
    ['32 bytes', () => createBackend({ servers, key: { id: 'app', secret: undefined as never } })],
    ['signs webhooks', () => signToken({ id: 'a', secret: `whsec_${'a'.repeat(40)}` }, claims)],
    ['room: must', () => signToken(key, { ...claims, room: undefined as never })],
    ['ttl', () => signToken(key, { ...claims, ttl: 600 })],
    ['name of a room', () => backend.room('..')],
    ['name of a key', () => room.get('..')],
    ['not a prefix', () => room.entries('vote/*')],
    ['undefined', () => room.set('k', undefined)],
    ['"x" is NaN', () => room.set('k', { x: Number.NaN })],
    ['a Promise', () => room.change('k', async () => 1)],
    ['"lastnig"', () => room.open({ lastnig: true } as never)],
    ['"while"', () => peerLike.set('k', 1, onlyWhile)],
    ['"while"', () => peerLike.delete('big', onlyWhile)],
    ['"while"', () => peerLike.change('k', () => 1, onlyWhile)],
    ['"while"', () => peerLike.transact((tx: ServerTx<any>) => tx.set('k', 1), onlyWhile)],
    ['would round', () => room.change('big', value => ({ ...value, seen: true }))],
  ]
  for (const [cause, call] of calls) {
    await expect((async () => call())()).rejects.toMatchObject({
      code: 'bad_request',
      message: expect.stringContaining(cause),
    })
  }
  const stranger = createBackend({ servers, key: { id: key.id, secret: 'x'.repeat(32) } })
  await expect(stranger.room(room.name).set('k', 1)).rejects.toMatchObject({ code: 'unauthenticated' })
  expect(await room.entries('')).toMatchObject([{ key: 'big', version: 1 }])
})

describe('a backend', () => {
  const lasting = () => backend.room(`jobs-${++rooms}`, { lasting: true })
  const elsewhere = (name: string) => createBackend({ servers: conclave.servers, key: conclave.key }).room(name)

  test('takes a first lock without opening the room', async () => {
    const room = lasting()
    await expect(backend.room(room.name).set('a', 1)).rejects.toThrow('{ lasting: true }')
    await room.fenced('a', ({ store }) => store.change('a', () => 1), { wait: Infinity })
    expect(await room.info()).toMatchObject({ lasting: true, counts: { keys: 1 } })
    expect(() => backend.room('a', { sesion: 's1' } as never)).toThrow('sesion')
  })

  test('writes nothing into the next session', async () => {
    const room = await open()
    const last = backend.room(room.name, await room.open())
    const late = room.transact(async tx => {
      await tx.get('scores')
      await room.end()
      await room.open()
      tx.set('scores', 1)
    })
    for (const call of [() => late, () => last.set('a', 1), () => last.get('a'), () => last.fenced('a', () => 1)])
      await expect(call()).rejects.toMatchObject({ code: 'session_ended' })
    expect(await last.end()).toBe(false)
    expect(await room.entries('')).toEqual([])
  })

  test('reports a loss that only the release shows', async () => {
    const room = lasting()
    expect(await room.breakLock('a')).toBe(false)
    for (const work of [() => room.breakLock('a'), () => elsewhere(room.name).end()])
      await expect(room.fenced('a', work, { ttl: 600_000 })).rejects.toMatchObject({ code: 'not_holder' })
    expect(await room.fenced('a', () => room.end(), { ttl: 600_000 })).toBe(true)
  })

  test('breaks a lock by its fence, and spares the next holder', async () => {
    const room = lasting()
    const { fence, release } = await room.acquire('a', { ttl: 600_000 })
    expect(await room.breakLock('a', { fence })).toBe(true)
    await expect(release()).rejects.toMatchObject({ code: 'not_holder' })
    await room.fenced('a', async () => {
      expect(await room.breakLock('a', { fence })).toBe(false)
      for (const options of [{ fence: 0 }, { fence: undefined }, { fence: '' }, { fence: null }, { fense: fence }, fence])
        await expect(room.breakLock('a', options as never)).rejects.toMatchObject({ code: 'bad_request' })
    })
  })

  test('compares a revision that it has read earlier', async () => {
    const room = lasting()
    const writes: [unknown, (key: string, options: { ifRev: number }) => Promise<unknown>][] = [
      [1, (key, options) => room.set(key, 2, options)],
      [1, (key, options) => room.delete(key, options)],
      [1, (key, options) => room.add(key, 1, options)],
      [[1], (key, options) => room.append(key, [2], options)],
      [[1], (key, options) => room.remove(key, [1], options)],
      [{ a: 1 }, (key, options) => room.update(key, { a: 2 }, options)],
    ]
    for (const [i, [value, write]] of writes.entries()) {
      const key = `k${i}`
      await room.set(key, value, { ifRev: 0 })
      const { rev } = (await room.entry(key))!
      for (const ifRev of [0, rev + 1]) await expect(write(key, { ifRev })).rejects.toMatchObject({ code: 'conflict' })
      for (const ifRev of [null, `${rev}`, Number.NaN, -1])
        await expect(write(key, { ifRev } as never)).rejects.toMatchObject({ code: 'bad_request' })
      await write(key, { ifRev: rev })
      expect(await room.get(key)).not.toEqual(value)
      await expect(write(key, { ifRev: rev })).rejects.toMatchObject({ code: 'conflict' })
    }
    const change = Reflect.apply(room.change, room, ['k0', () => 3, { ifRev: 1 }])
    await expect(change).rejects.toMatchObject({ code: 'bad_request' })
  })

  test('does not share a nested lock between two calls', async () => {
    const both = lasting().fenced('a', ({ store }) => store.fenced('b', () => store.fenced('b', () => 1, { wait: 0 })))
    await expect(both).rejects.toMatchObject({ code: 'locked' })
  })

  test('numbers its writes, and asks for the rest of a wait', async () => {
    const sent: { key: string; wait?: number }[] = []
    const lossy = async (url: string, init: RequestInit) => {
      const headers = new Headers(init.headers)
      const key = headers.get('Idempotency-Key')
      const wait = JSON.parse(`${init.body ?? '{}'}`).wait_ms
      if (key) sent.push({ key, wait })
      if (sent.length === 2) throw new Error('cut')
      if (sent.length === 3) await holder.release()
      return fetch(url, init)
    }
    const direct = await open()
    const holder = await direct.acquire('a')
    const room = createBackend({ servers: conclave.servers, key: conclave.key, fetch: lossy }).room(direct.name)
    await room.fenced('a', () => 1)
    expect(sent[0]!.wait).toBe(0)
    expect(sent[2]!.wait).toBeGreaterThan(0)
    expect(sent[2]!.wait).toBeLessThan(30_000)
    expect(new Set(sent.map(s => s.key.split('~')[1])).size).toBe(1)
    expect(new Set(sent.map(s => s.key)).size).toBe(sent.length)
  })
})

test('atomic operations have bounds and fields, also in a transaction and under a lock', async () => {
  await join('sale', 'zoe')
  const room = backend.room('sale')
  expect(await room.add('show', -1, { path: ['stock'], min: 0, initial: { stock: 2 } })).toBe(1)
  const buy = () =>
    room.transact(tx => {
      tx.append('sold', ['x'], { maxLength: 9 })
      tx.add('show', -1, { path: ['stock'], min: 0 })
    })
  await buy()
  await expect(buy()).rejects.toMatchObject({ code: 'conflict', details: { reason: 'bound' } })
  await room.fenced('show', ({ store }) => store.update('show', { open: false }))
  expect([await room.get('show'), await room.get('sold')]).toEqual([{ stock: 0, open: false }, ['x']])
})

test('a wrong prefix or a decoded slash is an error, and no absent key', async () => {
  const { name } = await open({ k: 1 })
  const prefixed = createBackend({ servers: `${conclave.servers[0]}/conclave`, key: conclave.key }).room(name)
  await expect(prefixed.get('k')).rejects.toMatchObject({ code: 'bad_request', message: expect.stringMatching(/prefix/) })

  const decoding = (url: string, init: RequestInit) => fetch(url.replaceAll('%2F', '/'), init)
  const decoded = createBackend({ servers: conclave.servers, key: conclave.key, fetch: decoding }).room(name)
  await expect(decoded.get('k')).rejects.toMatchObject({ code: 'bad_request', message: expect.stringMatching(/%2F/) })
})

test('a call that writes nothing runs once after one read, however busy its key is', async () => {
  const room = await open({ bid: 0 })
  let runs = 0
  const read = (how: 'get' | 'entries', error?: Error) =>
    room.transact(async tx => {
      await tx[how]('bid')
      if (++runs < 10) await room.add('bid', 1)
      if (error) throw error
    })
  for (const how of ['get', 'entries'] as const) {
    await read(how)
    await expect(read(how, new Error('too low'))).rejects.toThrow('too low')
  }
  expect(runs).toBe(4)
})

test('a fenced call that writes nothing sends its fence', async () => {
  const room = await open({ bid: 0 })
  let outcome: unknown
  const held = room.fenced('auction', async ({ store }) => {
    await room.breakLock('auction')
    outcome = await store.transact(tx => tx.get('bid')).catch(e => e.code)
  })
  await held.catch(() => {})
  expect(outcome).toBe('stale_fence')
})

test('a generator, which would run without the lock, is refused', async () => {
  const room = await open()
  const refused = { code: 'bad_request', message: expect.stringContaining('generator') }
  for (const work of [function* () {}, async function* () {}] as (() => unknown)[]) {
    await expect(room.fenced('order', work)).rejects.toMatchObject(refused)
    await expect(room.lock('order', work)).rejects.toMatchObject(refused)
    await expect(room.transact(work)).rejects.toMatchObject(refused)
  }
  function* items() {
    yield 1
  }
  await expect(room.fenced('order', () => items())).rejects.toThrow('would run without the lock')
  expect(await room.fenced('order', () => [...items()])).toEqual([1])
})

test('a built-in object that would be stored as {} is refused, and other instances are stored', async () => {
  const room = await open()
  class Failure extends Error {}
  const opaque = [new Error('x'), new Failure('x'), new ArrayBuffer(1), new Headers({ a: 'b' }), /x/, new Blob(['x'])]
  for (const value of [...opaque, new URLSearchParams('a=b'), new WeakMap(), [1].values(), (function* () {})()]) {
    await expect(room.set('k', value), `${value}`).rejects.toMatchObject({ code: 'bad_request' })
  }
  await expect(room.set('k', { cause: [new Error('x')] })).rejects.toThrow('the field "0" is an Error')
  class Empty {
    get [Symbol.toStringTag]() {
      return 'Empty'
    }
  }
  const others = [new Empty(), Object.assign(new Error('x'), { code: 7 }), new Date(0), new Uint8Array(), Object(1)]
  await room.set('k', others)
  expect(await room.get('k')).toEqual([{}, { code: 7 }, '1970-01-01T00:00:00.000Z', {}, 1])
})

test.each([
  ['fetch', fetch],
  ['nodeFetch', nodeFetch],
])('a list of several pages has one revision beside transactions, with %s', async (_, send) => {
  const room = await open({ other: 1 })
  let written = 0
  const padding = 'é'.repeat(20_000) // so that the list has several parts and chunks
  const write = () => room.transact(tx => [...'abcdefgh'].map(key => tx.set(`k/${key}`, [written, padding])))
  const fetchSmallPages = async (url: string, init: RequestInit) => {
    if (url.includes('/stores/')) await Promise.resolve(written++).then(write)
    return send(url.replace('limit=1000', 'limit=4'), init)
  }
  const lister = createBackend({ servers: conclave.servers, key: conclave.key, fetch: fetchSmallPages })
  const entries = await lister.room(room.name).entries('k/')
  expect(entries.map(entry => entry.value)).toEqual(Array(8).fill([2, padding]))
})
