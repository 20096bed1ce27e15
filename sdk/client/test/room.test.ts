import { execFile } from 'node:child_process'
import { dirname } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { Cluster, deadServer, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { type BaseOptions, exactNumber, joinRoom, type Room } from '../src/index.js'

interface State {
  pinned?: { text: string }
  votes: Record<string, string>
  count: number
  list: number[]
  big: unknown
  [hand: `hand/${string}`]: boolean
}

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster.stop())

let rooms = 0
const newRoom = () => `room-${++rooms}`

const join = (room: string, { network, ...options }: BaseOptions & { network?: Network } = {}) =>
  joinRoom<State>(room, {
    servers: cluster.servers,
    WebSocket: (network ?? new Network()).WebSocket,
    defaults: { votes: {}, count: 0, list: [] },
    ...options,
  })

/** Waits until something is true, as long as a test may take. */
async function until(what: () => unknown) {
  while (!what()) await sleep(5)
}

const open = (room: string, body: object) =>
  fetch(`${cluster.servers[0]}/v1/rooms/${encodeURIComponent(room)}`, {
    method: 'PUT',
    body: JSON.stringify(body),
  }).then(r => expect(r.ok).toBe(true))

test('two people change one value at the same moment, and nothing is lost', async () => {
  const name = newRoom()
  const [a, b] = [await join(name, { name: 'Ada' }), await join(name, { name: 'Bob' })]
  const seen: number[] = []
  b.subscribe('count', n => seen.push(n))
  await Promise.all([
    a.change('votes', v => {
      v.ada = 'pizza'
    }),
    b.change('votes', v => {
      v.bob = 'pasta'
    }),
    ...[a, b].flatMap(r => Array.from({ length: 200 }, () => r.change('count', n => n + 1))),
    ...[a, b].flatMap(r =>
      Array.from({ length: 20 }, (_, i) =>
        r.change('list', l => {
          l.push(i)
        }),
      ),
    ),
  ])
  await until(
    () =>
      b.get('count') === 400 && a.get('count') === 400 && a.get('list').length === 40 && b.get('list').length === 40,
  )
  expect(a.get('votes')).toEqual({ ada: 'pizza', bob: 'pasta' })
  expect(seen).toEqual([...seen].sort((x, y) => x - y)) // never a step back
  expect(a.others.map(p => p.name)).toEqual(['Bob'])
  await Promise.all([a.leave(), b.leave()])
})

test('a write shows at once, and disappears if it is refused', async () => {
  const name = newRoom()
  const [a, b] = [await join(name), await join(name)]
  await b.lock('pinned', async () => {
    const write = a.set('pinned', { text: 'mine' })
    const other = a.set('count', 1)
    expect(a.get('pinned')).toEqual({ text: 'mine' })
    await expect(write).rejects.toMatchObject({ code: 'locked' })
    expect(a.get('pinned')).toBeUndefined()
    await other // it went in the same transaction, and is not refused with it
    await b.set('pinned', { text: 'locked' })
  })
  await a.set('pinned', { text: 'free again' })
  await expect(a.set('pinned', { text: 'x' }, { absent: true })).rejects.toMatchObject({ code: 'conflict' })
  await Promise.all([a.leave(), b.leave()])
})

test('the servers decide whether a key is absent, not a copy that is behind', async () => {
  const network = new Network()
  const a = await join(newRoom())
  await a.set('count', 1)
  const behind = [await join(a.name, { network }), await join(a.name, { network })]
  network.goSilent()
  await a.delete('count')
  const race = Promise.allSettled(behind.map(r => r.set('count', 2, { absent: true, deadline: 60_000 })))
  expect(behind.map(r => r.get('count'))).toEqual([1, 1])
  network.cut()
  const results = (await race).map(r => (r.status === 'fulfilled' ? 'won' : r.reason.code))
  expect(results.sort()).toEqual(['conflict', 'won'])
  await Promise.all([a, ...behind].map(r => r.leave()))
})

test('a transaction changes all of its keys or none, and depends on what it has read', async () => {
  const name = newRoom()
  const [a, b] = [await join(name), await join(name)]
  const take = (r: Room<State>, who: string) =>
    r.transact(s => {
      if (s.pinned) return false
      s.pinned = { text: who }
      s.count++
      return true
    })
  const results = await Promise.all([take(a, 'a'), take(b, 'b')])
  expect(results.filter(Boolean)).toHaveLength(1)
  await until(() => a.get('count') === 1 && b.get('count') === 1)
  await expect(
    a.transact(s => {
      s.count = 5
      throw new Error('no')
    }),
  ).rejects.toThrow('no')
  expect(a.get('count')).toBe(1)
  await Promise.all([a.leave(), b.leave()])
})

test('entries are in the order of their creation, and go with their peer', async () => {
  const name = newRoom()
  const [a, b] = [await join(name), await join(name)]
  await b.set('hand/b', true, { bind: true })
  await a.set('hand/a', true, { bind: true })
  await until(() => a.entries('hand/').length === 2)
  const list = a.entries('hand/')
  expect(list.map(i => i.key)).toEqual(['hand/b', 'hand/a'])
  await a.set('count', 1)
  expect(a.entries('hand/')).toBe(list)
  await b.leave()
  await until(() => a.entries('hand/').length === 1)
  await a.leave()
})

test('a lost answer is asked for again: one peer, and one write', async () => {
  const name = newRoom()
  const network = new Network()
  network.breakAt = f => f.id === 1 // the answer to hello
  const a = await join(name, { network })
  expect(a.peers).toHaveLength(1)
  for (let i = 1; i <= 5; i++) {
    network.breakAt = f => f.ok?.applied !== undefined // the answer to the transaction
    await a.change('count', n => n + 1)
    expect(a.get('count')).toBe(i)
  }
  expect(a.peers).toHaveLength(1)
  const hellos = network.sent.filter(f => f.do === 'hello')
  expect(new Set(hellos.map(f => f.client)).size).toBe(1)
  const news = network.sent.filter((f, i) => network.sent.findIndex(g => g.id === f.id) === i).map(f => f.id)
  expect(news).toEqual([...news].sort((x, y) => x - y)) // ids grow in the order in which they are first sent
  await a.leave()
})

test('writes without a connection wait for it, or say that they were not sent', async () => {
  const a = await join(newRoom(), { network: new Network() })
  const network = new Network()
  const b = await join(a.name, { network })
  network.down = true
  network.cut()
  await until(() => b.status === 'reconnecting')
  const kept = b.change('count', n => n + 1)
  expect(b.get('count')).toBe(1)
  await expect(b.set('count', 9, { deadline: 50 })).rejects.toMatchObject({ code: 'unavailable' })
  expect(b.get('count')).toBe(1)
  network.down = false
  await kept
  await until(() => a.get('count') === 1)
  await Promise.all([a.leave(), b.leave()])
})

test('a connection that is silently dead is replaced', async () => {
  const network = new Network()
  const a = await join(newRoom(), { network })
  network.goSilent()
  await a.change('count', n => n + 1)
  expect(network.connections).toBeGreaterThan(1)
  await a.leave()
})

test('a connection that is given up does not make the person leave', async () => {
  const [name, network] = [newRoom(), new Network()]
  await open(name, { grace_ms: 300_000 })
  const [a, b] = [await join(name, { network }), await join(name)]
  network.down = true
  network.goSilent()
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000)
  await until(() => a.status === 'reconnecting')
  clock.mockRestore()
  await until(() => b.others[0]?.state !== 'attached')
  expect(b.others[0]?.state).toBe('detached')
  await Promise.all([a.leave(), b.leave()])
})

test('setSelf without a connection ends with an error', async () => {
  const network = new Network()
  const a = await join(newRoom(), { network })
  network.down = true
  network.cut()
  vi.useFakeTimers({ toFake: ['setTimeout'] })
  const renamed = a.setSelf({ name: 'Ada' })
  vi.runOnlyPendingTimers().useRealTimers()
  await expect(renamed).rejects.toMatchObject({ code: 'unavailable' })
  await until(() => a.status === 'reconnecting')
  await a.leave()
})

test('a client that was away for too long is told that it is another peer, and loses its locks', async () => {
  const name = newRoom()
  await open(name, { grace_ms: 300, linger_ms: 60_000 })
  const network = new Network()
  const a = await join(name, { network })
  const id = a.self!.peer
  const details: object[] = []
  a.onStatus((_, detail) => details.push(detail))
  const lock = a.lock('stage', async held => {
    network.down = true
    network.cut()
    await new Promise(lost => held.signal.addEventListener('abort', lost))
    const peer = `${cluster.servers[0]}/v1/rooms/${name}/peers/${id}`
    while ((await fetch(peer, { method: 'HEAD' })).status !== 404) await sleep(20) // the servers' grace ends later
    network.down = false
    return held.signal.reason
  })
  await expect(lock).rejects.toMatchObject({ code: 'stale_fence' })
  await until(() => a.status === 'connected')
  await a.set('count', 1)
  expect(a.self!.peer).not.toBe(id)
  expect(details).toContainEqual({ newPeer: true })
  await a.leave()
})

test('if the session ends while a client is away, it joins the next one', async () => {
  const name = newRoom()
  const network = new Network()
  const a = await join(name, { network })
  await a.set('count', 5)
  network.down = true
  network.cut()
  await until(() => a.status === 'reconnecting')
  const late = a.set('pinned', { text: 'late' })
  const told = new Promise(resolve => a.onStatus((s, detail) => s === 'connected' && resolve(detail)))
  await fetch(`${cluster.servers[0]}/v1/rooms/${encodeURIComponent(name)}`, { method: 'DELETE' })
  network.down = false
  expect(await told).toMatchObject({ newSession: true })
  await late.catch(() => undefined)
  await until(() => a.get('count') === 0)
  await a.leave()
})

test('a room that is ended closes its clients', async () => {
  const a = await join(newRoom())
  const closed = new Promise(resolve => a.onStatus((s, detail) => s === 'closed' && resolve(detail)))
  await fetch(`${cluster.servers[0]}/v1/rooms/${encodeURIComponent(a.name)}`, { method: 'DELETE' })
  expect(await closed).toMatchObject({ error: { code: 'session_ended' } })
  await expect(a.set('count', 1)).rejects.toMatchObject({ code: 'session_ended' })
})

test('callers of one handle take turns with a lock', async () => {
  const a = await join(newRoom())
  let inside = 0
  const fences = await Promise.all(
    Array.from({ length: 5 }, () =>
      a.lock('stage', async l => {
        expect(++inside).toBe(1)
        await sleep(2)
        inside--
        return l.fence
      }),
    ),
  )
  expect(new Set(fences).size).toBe(5)
  await a.lock('stage', async () => {
    await expect(a.lock('stage', () => 0, { wait: 30 })).rejects.toMatchObject({ code: 'lock_timeout' })
  })
  const b = await join(a.name)
  await a.lock('stage', async () => {
    await expect(b.lock('stage', () => 0, { wait: 0 })).rejects.toMatchObject({ code: 'locked' })
    await expect(b.lock('stage', () => 0, { signal: AbortSignal.timeout(100) })).rejects.toMatchObject({
      code: 'lock_timeout',
    })
  })
  await Promise.all([a.leave(), b.leave()])
})

test('messages and presence reach the others', async () => {
  const name = newRoom()
  const [a, b] = [await join(name, { name: 'Ada' }), await join(name)]
  const got: unknown[] = []
  b.onMessage('chat', (data, from) => got.push([data, from.name]))
  a.setPresence({ cursor: [0, 0] })
  a.setPresence({ cursor: [1, 2] })
  for (let i = 0; i < 3; i++) void a.send('chat', i)
  await until(() => got.length === 3 && b.presence.size)
  expect(got).toEqual([
    [0, 'Ada'],
    [1, 'Ada'],
    [2, 'Ada'],
  ])
  const c = await join(name)
  await until(() => c.presence.size)
  expect(c.presence.get(a.self!.peer)).toEqual({ cursor: [1, 2] })
  await a.leave()
  await until(() => !c.presence.size)
  await Promise.all([b.leave(), c.leave()])
})

test('a room larger than a page of a snapshot arrives whole', async () => {
  const a = await join(newRoom())
  const store = a.store<Record<string, string>>('notes')
  await Promise.all(Array.from({ length: 12 }, (_, i) => store.set(`n${i}`, 'x'.repeat(60_000))))
  const b = await join(a.name)
  expect(b.store('notes').entries('')).toHaveLength(12)
  await Promise.all([a.leave(), b.leave()])
})

test('a number that JavaScript rounds is shown, and not written back', async () => {
  const a = await join(newRoom())
  const put = (v: string) =>
    fetch(`${cluster.servers[0]}/v1/rooms/${encodeURIComponent(a.name)}/stores/default/keys/big`, {
      method: 'PUT',
      body: v,
    })
  await put('{"id":12345678901234567890,"n":1}')
  await until(() => a.get('big'))
  await a.change('big', (b: any) => {
    b.n++
  })
  await expect(
    a.change('big', (b: any) => {
      b.id++
    }),
  ).rejects.toMatchObject({ code: 'bad_request' })
  const raw = await fetch(
    `${cluster.servers[0]}/v1/rooms/${encodeURIComponent(a.name)}/stores/default/keys/big?raw`,
  ).then(r => r.text())
  expect(raw).toBe('{"id":12345678901234567890,"n":2}')
  await a.leave()
})

test('a function that changes a value cannot replace it by mistake', async () => {
  const a = await join(newRoom())
  await a.set('votes', { ada: 'pizza' })
  await a.set('list', [1, 2])
  const wrong: (() => Promise<unknown>)[] = [
    () => a.change('votes', v => delete v.bob as any),
    () =>
      a.change('votes', (async (v: any) => {
        v.bob = 'tea'
      }) as any),
    () => a.change('list', ((l: number[]) => l.push(...[])) as any),
    () =>
      a.transact(async s => {
        s.count = 1
      }),
    () => a.set('big', new Map([[1, 2]])),
  ]
  for (const call of wrong) await expect(call()).rejects.toMatchObject({ code: 'bad_request' })
  expect(() => {
    a.get('votes').ada = 'soup'
  }).toThrow(TypeError) // the local copy is frozen
  expect(a.getState()).toMatchObject({ votes: { ada: 'pizza' }, list: [1, 2], count: 0 })
  await a.leave()
})

test('what was written while the session ended is not written into the next', async () => {
  const network = new Network()
  const a = await join(newRoom(), { network })
  await a.set('count', 5)
  network.down = true
  network.cut()
  await until(() => a.status === 'reconnecting')
  const late = a.change('count', n => n + 1)
  await fetch(`${cluster.servers[0]}/v1/rooms/${encodeURIComponent(a.name)}`, { method: 'DELETE' })
  network.down = false
  await expect(late).rejects.toMatchObject({ code: 'session_ended' })
  await until(() => a.status === 'connected' && a.get('count') === 0)
  await a.leave()
})

test('the wait for a lock ends in time without a connection, and its late grant is released', async () => {
  const network = new Network()
  const [a, b] = [await join(newRoom()), await join(`room-${rooms}`, { network })]
  let free!: () => void
  const held = a.lock('stage', () => new Promise<void>(done => (free = done)))
  await until(() => b.lockOf('stage'))
  let ran = false
  const stop = new AbortController()
  const waits = b.lock(
    'stage',
    () => {
      ran = true
    },
    { signal: stop.signal },
  )
  await until(() => a.lockOf('stage')?.waiting)
  network.down = true
  network.cut()
  stop.abort()
  await expect(waits).rejects.toMatchObject({ code: 'lock_timeout' })
  network.down = false
  await until(() => b.status === 'connected')
  free()
  await held
  await a.lock('stage', () => undefined) // b was granted it in between, and does not keep it
  expect(ran).toBe(false)
  await Promise.all([a.leave(), b.leave()])
})

test('a token is asked for to join, and not for each reconnect', async () => {
  const network = new Network()
  let asked = 0
  const a = await join(newRoom(), { network, token: async () => `token ${++asked}` })
  // The reconnect may be over between two polls of the status.
  const lost = new Promise<void>(done => a.onStatus(status => void (status === 'reconnecting' && done())))
  network.cut()
  await lost
  await a.set('count', 1)
  expect(network.sent.filter(f => f.do === 'hello').map(f => f.token)).toEqual(['token 1', undefined])
  await a.leave()
})

// A program of its own ends by itself only if nothing is left, and fails if a promise is rejected that nobody awaits.
const program = `
import { request } from 'node:http'
import { joinRoom, openRoom } from './dist/index.js'
import WebSocket from 'ws'

const [servers, ...names] = process.argv.slice(1)
const join = name => joinRoom(name, { servers, WebSocket })
const forever = () => new Promise(() => {})

const busy = await join(names[0])
busy.onError(() => {})
busy.setPresence(1)
await new Promise(granted => void busy.lock('held', () => (granted(), forever())))
void busy.lock('held', forever)
void busy.set('a', 1)
void busy.setSelf({ name: 'x' })
await busy.leave()

const ended = await join(names[1])
ended.onError(() => {})
const closed = new Promise(done => ended.onStatus(s => s === 'closed' && done()))
void ended.lock('held', forever)
request(servers + '/v1/rooms/' + names[1], { method: 'DELETE', agent: false }).end()
await closed
void ended.set('a', 1)
await ended.leave()

const nobody = '${deadServer}'
await joinRoom('x', { servers: nobody, WebSocket, timeout: 300 }).catch(e => e)
const early = openRoom('x', { servers: nobody, WebSocket })
early.onError(() => {})
void early.set('a', 1)
await early.leave()

const open = what => process.getActiveResourcesInfo().filter(r => r === what).length
// The ends of the connections are under way, and errors are reported a moment later, by timers without a delay.
for (let i = 0; i < 5 || open('TCPSocketWrap'); i++) await new Promise(done => setTimeout(done))
console.log(open('Timeout'), 'timers')
`

test('after leave, nothing is left', async () => {
  const { stdout, stderr } = await promisify(execFile)(
    process.execPath,
    ['--input-type=module', '-e', program, cluster.servers[0]!, newRoom(), newRoom()],
    { cwd: dirname(import.meta.dirname) },
  )
  expect([stdout, stderr]).toEqual(['0 timers\n', ''])
})

test('a room needs no crypto, which React Native does not have', async () => {
  vi.stubGlobal('crypto', undefined)
  const [a, b] = [await join(newRoom()), await join(`room-${rooms}`)]
  vi.unstubAllGlobals()
  await Promise.all([a.change('count', n => n + 1), b.change('count', n => n + 1)])
  await until(() => a.get('count') === 2)
  await Promise.all([a.leave(), b.leave()])
})

test('what is wrong is said at once', async () => {
  await expect(joinRoom('x', { servers: 'localhost:7400', WebSocket: new Network().WebSocket })).rejects.toMatchObject({
    message: expect.stringContaining('http://'),
  })
  await expect(join('a*')).rejects.toMatchObject({ code: 'bad_request' })
  await expect(
    joinRoom('x', { servers: deadServer, WebSocket: new Network().WebSocket, timeout: 300 }),
  ).rejects.toMatchObject({ code: 'unavailable' })
  const a = await join(newRoom())
  await expect(a.set('count', NaN)).rejects.toMatchObject({
    code: 'bad_request',
    message: expect.stringContaining('count is NaN'),
  })
  const errors: unknown[] = []
  a.onError(e => errors.push(e.code))
  void a.set('x'.repeat(300) as 'count', 1) // nobody waits for it
  await until(() => errors.length)
  expect(errors).toEqual(['bad_request'])
  await a.leave()
})

test('an observer gets each event with the entry before it, and the digits of large numbers', async () => {
  const name = newRoom()
  const network = new Network()
  const observer = await join(name, { observe: true, network })
  expect(observer.session).toBeNull()
  let snapshots = 0
  observer.onSnapshot(() => snapshots++)
  network.cut() // it has no session to resume
  await until(() => snapshots === 1 || observer.status === 'closed')
  expect(observer.status).toBe('connected')

  const seen: string[] = []
  observer.onEvent((e, before) => seen.push(`${e.type} ${before ? exactNumber(before, 'value') : ''}`))
  const key = `${cluster.servers[0]}/v1/rooms/${name}/stores/other/keys/big`
  await fetch(`${key}?open_ms=60000`, { method: 'PUT', body: '[12345678901234567891]' })
  await fetch(key, { method: 'PUT', body: '[12345678901234567000]' }) // the same, when it is rounded
  await until(() => seen.length === 3)
  const [entry] = observer.allEntries()
  expect(entry).toMatchObject({ store: 'other', key: 'big', version: 2, by: { kind: 'server' } })
  expect(exactNumber(entry!.value as object, '0')).toBeUndefined()
  await fetch(key, { method: 'PUT', body: '12345678901234567891' })
  await fetch(key, { method: 'DELETE' })
  await until(() => seen.length === 5)
  expect(seen).toEqual(['session ', 'put ', 'put undefined', 'put undefined', 'delete 12345678901234567891'])
  expect(observer.session).toMatch(/^s/)
  await observer.leave()
})
