// `can` against real servers.
import { readFileSync } from 'node:fs'
import { startConclave } from '@conclave/testing'
import { afterAll, expect, onTestFinished, test, vi } from 'vitest'
import { WebSocket } from 'ws'
import { binary } from '../../test/cluster.js'
import { Random, seeds } from '../../test/random.js'
import { type Action, type ConclaveError, joinRoom, type Room, type WatchOptions } from '../src/index.js'

const guide = readFileSync(new URL('../../../docs/guides/crowd.md', import.meta.url), 'utf8')
const printed: string[] = []
const conclave = await startConclave({
  binary: binary(),
  policy: /```yaml.*\n([^`]*)/.exec(guide)![1]!,
  log: line => printed.push(line),
})
const { servers, tokenFor } = conclave
afterAll(conclave.stop)

async function setRoles(room: string, roles: object) {
  const response = await fetch(`${servers[0]}/v1/policy?rooms=${room}`, {
    method: 'PUT',
    headers: { Authorization: `Bearer ${tokenFor('ops', 'operator')}` },
    body: JSON.stringify({ roles: { host: { all: true }, ...roles } }),
  })
  expect(response.status, await response.text()).toBe(200)
}

async function join(name: string, user: string, role: string, watch?: WatchOptions) {
  const room = await joinRoom(name, { servers, WebSocket, token: tokenFor(user, role), watch })
  onTestFinished(() => room.leave())
  return room
}

const soon = { timeout: 10_000 }

test.each([undefined, { peers: 'count', interval: 50 } as const])('can follows every change (watch: %j)', async watch => {
  const name = watch ? 'throttled' : 'plain'
  const guest = { join: true, peers: true, read: true, create: ['team/$group', { key: 'buzzer', while: { open: true } }] }
  await setRoles(name, { guest })
  const [host, ada] = [await join(name, 'eve', 'host'), await join(name, 'ada', 'guest', watch)]
  const ask = () => [ada.can('write', 'buzzer'), ada.can('create', 'team/red'), ada.can('send', 'chat'), ada.can('end')]
  let shown = ask()
  ada.onRights(() => (shown = ask()))
  const steps: [() => unknown, boolean[]][] = [
    [() => undefined, [false, false, false, false]],
    [() => host.set('open', true), [true, false, false, false]],
    [() => host.set('buzzer', 'eve'), [false, false, false, false]],
    [() => ada.auth(tokenFor('ada', 'guest', { vars: { group: 'red' } })), [false, true, false, false]],
    [() => setRoles(name, { guest: { ...guest, send: 'chat' } }), [false, true, true, false]],
    [() => host.setRole(ada.self!.peer, 'host'), [true, true, true, true]],
  ]
  for (const [step, want] of steps) {
    await step()
    await expect.poll(() => shown, soon).toEqual(want)
  }
})

test('a hidden key warns once, and dev explains each refusal once', async () => {
  const create = [{ key: 'buzzer', while: { 'out/$usr': null } }, { key: 'q', value: { fields: { by: '$user' } } }]
  await setRoles('hidden', { guest: { join: true, read: 'open', create, delete: { while: { open: true } } } })
  const ada = await join('hidden', 'ada', 'guest')
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  onTestFinished(() => warn.mockRestore())
  expect(['answer', 'answer', 'open'].map(key => ada.get(key))).toEqual([undefined, undefined, undefined])
  expect(warn.mock.calls).toEqual([['conclave: the policy hides the key "answer" from the role guest']])
  warn.mockClear()
  for (const prefix of ['answer/', 'answer/', 'op', '']) ada.entries(prefix)
  expect(warn.mock.calls).toEqual([['conclave: the policy hides the prefix "answer/" from the role guest']])

  await Promise.allSettled([ada.read('answer'), ada.read('answer'), ada.set('buzzer', 1)])
  await expect(ada.set('q', { by: 'bob' })).rejects.toMatchObject({ details: { field: 'by', constraint: 'one_of' } })
  await expect(ada.delete('q')).rejects.toThrow('the condition is on the key "open"')
  await expect.poll(() => printed.filter(line => line.includes('room=hidden')).sort(), soon).toEqual([
    expect.stringMatching(/delete q.*user=ada role=guest.*open is not true/),
    expect.stringMatching(/read answer.*roles.guest.read, but it matches only 'open'/),
    expect.stringMatching(/write buzzer.*roles.guest.create\[0], but it uses \$usr/),
    expect.stringMatching(/write q.*create\[1].*the field 'by' is not one of the allowed values/),
  ])
})

test("only a client that asks gets its rights, and the crowd guide's are small", async () => {
  const welcome = (rights: boolean) =>
    new Promise<{ rights?: object }>(resolve => {
      const socket = new WebSocket(`${servers[0]!.replace('http', 'ws')}/v1/rooms/crowd/socket`)
      onTestFinished(() => socket.close())
      socket.onopen = () => socket.send(JSON.stringify({ id: 1, do: 'hello', v: 1, token: tokenFor('ada', 'guest'), rights }))
      socket.onmessage = e => resolve(JSON.parse(String(e.data)).ok)
    })
  expect((await welcome(false)).rights).toBeUndefined()
  expect(JSON.stringify((await welcome(true)).rights).length).toBeLessThan(700)
})

const names = ['a/ada', 'a/bob', 'b', 'gate', 'out/ada']

function drawRole(random: Random) {
  const role: Record<string, unknown> = { join: true }
  for (const action of ['read', 'create', 'change', 'write', 'delete', 'claim', 'lock', 'send']) {
    const drawRule = () => ({
      [action === 'send' ? 'topic' : 'key']: random.pick(['a/$user', 'a/$group', 'a/*', 'b', 'gate', '*']),
      ...(action !== 'send' && random.chance(0.3) && { store: random.pick(['other', '*']) }),
      ...(action !== 'read' &&
        random.chance(0.6) && { while: { [random.pick(['gate', 'out/$user'])]: random.pick([1, null, '$user']) } }),
    })
    if (random.chance(0.6)) role[action] = random.chance(action === 'read' ? 0.6 : 0.1) || [drawRule(), drawRule()]
  }
  return role
}

/** Sends a request as the same peer, without any of the client's own checks. */
const request = (room: Room, body: object): Promise<any> => (room as any).core.connection.request(body)

test.each(seeds([1, 2, 3]))('can never says no to what the servers allow (seed %d)', async seed => {
  const random = new Random(seed)
  const outcomes = new Set<string>()
  for (let round = 0; round < 12; round++) {
    const name = `random-${seed}-${round}`
    const guest = drawRole(random)
    await setRoles(name, { guest })
    const host = await join(name, 'eve', 'host')
    const ada = await join(name, 'ada', 'guest', random.chance(0.3) ? { keys: ['a/*'] } : undefined)
    for (let step = 0; step < 25; step++) {
      const at = { store: random.pick(['default', 'default', 'other']), key: random.pick(names) }
      const changed = random.pick(['gate', 'out/ada', at.key])
      const value = random.pick([1, 'ada', null, undefined])
      await request(host, { do: value === undefined ? 'delete' : 'put', store: at.store, key: changed, value })
      const { entry } = await request(host, { do: 'get', ...at })
      await request(ada, { do: 'peers' }) // its response follows all earlier events
      const [action, body] = random.pick<[Action, object]>([
        [entry ? 'change' : 'create', { do: 'put', ...at, value: 1 }],
        ['write', { do: 'put', ...at, value: 1 }],
        ['claim', { do: 'put', ...at, value: 1, bind: true }],
        ['delete', { do: 'delete', ...at }],
        ['read', { do: 'get', ...at }],
        ['lock', { do: 'acquire', ...at }],
        ['send', { do: 'send', topic: at.key, data: 1 }],
      ])
      const hint = ada.store(at.store).can(action, at.key)
      const ok = await request(ada, body).catch((e: ConclaveError) => void expect(e.code, e.message).toBe('forbidden'))
      // The client may already have released this grant, because the app has not asked for it.
      if (ok?.fence) await request(ada, { do: 'release', ...at, fence: ok.fence }).catch(e => expect(e.code).toBe('not_holder'))
      expect(hint || !ok, JSON.stringify({ action, at, guest })).toBe(true)
      outcomes.add(`${hint} ${!!ok}`)
    }
  }
  expect([...outcomes]).toEqual(expect.arrayContaining(['true true', 'false false']))
})
