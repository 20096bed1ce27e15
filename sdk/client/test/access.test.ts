// Tokens and roles, against real servers that check them. LiveKit's own SDK signs the tokens.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { createHmac } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { AccessToken, type VideoGrant } from 'livekit-server-sdk'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { binary, Cluster, freePorts, sleep } from '../../test/cluster.js'
import { FaultProxy } from '../../test/proxy.js'
import { ConclaveError, joinRoom, type Token, type WebSocketClass } from '../src/index.js'

const apiKey = 'APIconclave'
const secret = 'a secret of the test, 32 bytes or more'
const dir = mkdtempSync(join(tmpdir(), 'conclave-access-'))
const keys = join(dir, 'keys.yaml')

let cluster: Cluster
beforeAll(async () => {
  writeFileSync(join(dir, 'livekit.secret'), secret)
  writeFileSync(
    keys,
    `keys:
  - {id: ${apiKey}, secret_file: livekit.secret, format: livekit}
  - {id: ops, secret_file: livekit.secret, roles: [operator]}`,
  )
  cluster = await Cluster.start(['--auth', 'jwt', '--keys', keys])
})
afterAll(async () => {
  await cluster?.stop()
  rmSync(dir, { recursive: true, force: true })
})

/** Signs a token as the backend of a LiveKit app does. */
function sign(identity: string, grant: VideoGrant, options: { ttl?: number; key?: string; secret?: string } = {}) {
  const token = new AccessToken(options.key ?? apiKey, options.secret ?? secret, { identity, ttl: options.ttl ?? 600 })
  token.addGrant({ roomJoin: true, ...grant })
  return token.toJwt()
}

/** Signs a token of Conclave's own for an operator. */
function operator() {
  const text = [
    { alg: 'HS256', kid: 'ops' },
    { sub: 'eve', role: 'operator', exp: Math.floor(Date.now() / 1000) + 600 },
  ]
    .map(part => Buffer.from(JSON.stringify(part)).toString('base64url'))
    .join('.')
  return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
}

const enter = (room: string, token: Token, servers = cluster.servers) =>
  joinRoom(room, { servers, token, WebSocket: WebSocket as unknown as WebSocketClass })

test('a guest reads and writes, and the servers say who that is', async () => {
  const room = 'Team Standup'
  const ada = await enter(room, await sign('ada', { room }))
  await ada.set('pinned', 'hello')
  expect(ada.self).toMatchObject({ user: 'ada', ref: 'ada', role: 'guest' })
  await ada.leave()
})

test('forbidden presence is reported once, and a lock on a key that may not be read stays held', async () => {
  const room = 'strict'
  const set = await fetch(`${cluster.servers[0]}/v1/policy?rooms=${room}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${operator()}` },
    body: JSON.stringify({ roles: { guest: { join: true, lock: true } } }),
  })
  expect(set.status).toBe(200)
  const proxy = new FaultProxy()
  const token = await sign('ada', { room })
  const ada = await joinRoom(room, { servers: cluster.servers, token, WebSocket: proxy.WebSocket })
  const errors: ConclaveError[] = []
  ada.onError(e => errors.push(e))
  for (let i = 1; i <= 3; i++) {
    ada.setPresence(i)
    await vi.waitUntil(() => errors.length && proxy.sent.some(f => f.data === i), 60_000)
  }
  const aborted = await ada.lock('hidden', async ({ signal }) => {
    proxy.compacted = true
    proxy.cut()
    await new Promise<void>(done => ada.onSnapshot(done))
    return signal.aborted
  })
  expect(aborted).toBe(false)
  expect(errors).toMatchObject([{ code: 'forbidden', details: { topic: '~presence' } }])
  await ada.leave()
})

test('with the right claim, guests race for a seat, and cannot take it from each other', async () => {
  const room = 'seats'
  const set = await fetch(`${cluster.servers[0]}/v1/policy?rooms=${room}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${operator()}` },
    body: JSON.stringify({ roles: { guest: { join: true, read: true, claim: { key: 'seat/*', value: '$user' } } } }),
  })
  expect(set.status).toBe(200)
  const both = await Promise.all(['ada', 'bob'].map(async user => enter(room, await sign(user, { room }))))
  const taken = await Promise.all(both.map(r => r.claim('seat/1').take()))
  const [winner, loser] = taken[0]!.mine ? both : both.reverse()
  const user = winner!.self!.user!
  expect(taken.map(t => t.holder?.user)).toEqual([user, user])
  await expect(loser!.delete('seat/1')).rejects.toMatchObject({ code: 'forbidden' })
  await expect(loser!.set('seat/1', loser!.self!.user, { bind: true })).rejects.toMatchObject({ code: 'forbidden' })
  await expect(loser!.claim('seat/2').take(user)).rejects.toMatchObject({ details: { reason: 'value' } })

  const again = await enter(room, await sign(user, { room }))
  expect((await again.claim('seat/1').take()).mine).toBe(true)
  await again.claim('seat/1').release()
  expect((await loser!.claim('seat/1').take()).mine).toBe(true)
  await Promise.all([...both, again].map(r => r.leave()))
})

test('a function is asked again after a token that has expired', async () => {
  const room = 'fresh'
  const all = [await sign('ada', { room }, { ttl: -600 }), await sign('ada', { room })]
  const token = vi.fn(async () => all[Math.min(token.mock.calls.length, all.length) - 1]!)
  const ada = await enter(room, token)
  expect(token).toHaveBeenCalledTimes(2)
  await ada.leave()
  await expect(enter(room, all[0]!)).rejects.toMatchObject({ code: 'unauthenticated', details: { reason: 'expired' } })
})

test('the token of another room is forbidden, and nobody knocks again', async () => {
  const token = vi.fn(() => sign('ada', { room: 'one' }))
  await expect(enter('other', token)).rejects.toMatchObject({ code: 'forbidden' })
  await sleep(300)
  expect(token).toHaveBeenCalledTimes(1)
})

test('a write that is forbidden disappears; a new token gives the right in place', async () => {
  const room = 'lesson'
  const roles = { host: { all: true }, guest: { join: true, read: true, write: 'hand/$user' } }
  const answer = await fetch(`${cluster.servers[0]}/v1/policy?rooms=${room}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${operator()}` },
    body: JSON.stringify({ roles }),
  })
  expect(answer.status).toBe(200)
  const ada = await enter(room, await sign('ada', { room }))
  await ada.set('hand/ada', true)
  const write = ada.set('board', 'mine')
  expect(ada.get('board')).toBe('mine')
  await expect(write).rejects.toMatchObject({ code: 'forbidden', details: { key: 'board' } })
  expect(ada.get('board')).toBeUndefined()
  const { peer } = ada.self!
  await expect(ada.auth(await sign('eve', { room, roomAdmin: true }))).rejects.toBeInstanceOf(ConclaveError)
  expect(await ada.auth(await sign('ada', { room, roomAdmin: true }))).toBe('host')
  await ada.set('board', 'mine')
  expect(ada.self!.peer).toBe(peer)
  await ada.leave()
})

test('who was removed cannot come back with the same token', async () => {
  const room = 'barred'
  const eve = await sign('eve', { room, roomAdmin: true })
  const token = vi.fn(() => sign('bob', { room }))
  const [host, bob] = [await enter(room, eve), await enter(room, token)]
  const closed = new Promise(done => bob.onStatus((s, { error }) => s === 'closed' && done(error?.code)))
  const answer = await fetch(`${cluster.servers[0]}/v1/rooms/${room}/peers/${bob.self!.peer}`, {
    method: 'DELETE',
    headers: { Authorization: `Bearer ${eve}` },
  })
  expect(answer.status).toBe(200)
  expect(await closed).toBe('forbidden')
  await expect(enter(room, token)).rejects.toMatchObject({ code: 'forbidden', details: { reason: 'barred' } })
  expect(token).toHaveBeenCalledTimes(2)
  await host.leave()
})

test('the README starts a server with the .env file of a LiveKit app, and its tokens and policy work', async () => {
  const readme = readFileSync(join(import.meta.dirname, '../../livekit/README.md'), 'utf8')
  const [http, peer, admin] = await freePorts(3)
  const block = (has: RegExp) => has.exec(readme)![1]!.replaceAll('127.0.0.1:7600', `127.0.0.1:${admin}`)
  const commands = block(/```\n([^`]*\.env[^`]*--auth jwt[^`]*)```/)
  const policy = block(/```\n([^`]*policy set [^`]*)```/)
  const app = mkdtempSync(join(dir, 'app-'))
  const env = { LIVEKIT_URL: 'ws://localhost:7880', LIVEKIT_API_KEY: 'devkey', LIVEKIT_API_SECRET: 's'.repeat(32) }
  writeFileSync(
    join(app, '.env'),
    Object.entries(env)
      .map(([k, v]) => `${k}=${v}\n`)
      .join(''),
  )
  const PATH = dirname(binary()) + delimiter + process.env.PATH
  const shell: ChildProcess = spawn('sh', ['-ec', commands], {
    cwd: app,
    detached: true, // a process group of its own, to end the server with it
    stdio: 'ignore',
    env: { ...process.env, PATH, CONCLAVE_HTTP: `127.0.0.1:${http}`, CONCLAVE_PEER: `127.0.0.1:${peer}` },
  })
  try {
    const room = 'Team Standup'
    const token = await sign('ada', { room }, { key: env.LIVEKIT_API_KEY, secret: env.LIVEKIT_API_SECRET })
    const isReady = async () => (await fetch(`http://127.0.0.1:${http}/readyz`)).ok
    await expect.poll(isReady, { timeout: 50_000 }).toBe(true)
    execFileSync('sh', ['-ec', policy], { cwd: app, env: { ...process.env, PATH }, timeout: 30_000 })
    const ada = await joinRoom(room, {
      servers: `http://127.0.0.1:${http}`,
      token,
      timeout: 50_000,
      WebSocket: WebSocket as unknown as WebSocketClass,
    })
    expect(ada.self!.user).toBe('ada')
    await expect(ada.set('pinned', 'mine')).rejects.toMatchObject({ code: 'forbidden' })
    await ada.set('votes', { ada: 'pizza' })
    await ada.leave()
  } finally {
    process.kill(-shell.pid!, 'SIGKILL')
  }
})

test('a double click takes from the stock once if the policy allows one ticket', async () => {
  const room = 'sale'
  const set = await fetch(`${cluster.servers[0]}/v1/policy?rooms=${room}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${operator()}` },
    body: JSON.stringify({ roles: { guest: { join: true, read: true, write: 'sold', create: 'ticket/$user' } } }),
  })
  expect(set.status).toBe(200)
  const ada = await enter(room, await sign('ada', { room }))
  const buy = () =>
    ada.transact((state, tx) => {
      tx.add('sold', 1, { max: 100 })
      state['ticket/ada'] = true
    })
  expect(await Promise.all([buy(), buy().catch(e => e.code)])).toEqual([undefined, 'forbidden'])
  expect(await ada.read('sold')).toBe(1)
  await ada.leave()
})
