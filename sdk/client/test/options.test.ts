import { expect, test } from 'vitest'
import { joinRoom } from '../src/index.js'
import { stage, until } from './people.js'

const { enter, address, http } = stage()

/** Each call has the room as plain JavaScript sees it. */
const mistakes: [message: string, call: (room: any) => unknown][] = [
  ['delete: there is no option "ifRev"; its options are: deadline, optimistic, while', r => r.delete('k', { ifRev: 1 })],
  ['delete: the options must be an object', r => r.delete('k', 5)],
  ['set: the options must be an object', r => r.set('k', 2, 60_000)],
  ['set: there is no option "ifRev"', r => r.set('k', 2, { ifRev: 1 })],
  ['change: there is no option "ttl"', r => r.change('k', () => 2, { ttl: 60_000 })],
  ['add: there is no option "maximum"', r => r.add('k', 1, { maximum: 1 })],
  ['transact: there is no option "when"', r => r.transact((s: any) => void (s.k = 2), { when: { k: 0 } })],
  ['tx.add: there is no option "while"', r => r.transact((_: any, tx: any) => tx.add('k', 1, { while: {} }))],
  ['tx.set: the options must be an object', r => r.transact((_: any, tx: any) => tx.set('k', 2, 60_000))],
  ['its options are: none', r => r.transact((_: any, tx: any) => tx.deletePrefix('k', { ifRev: 1 }))],
  ['send: there is no option "users"; its options are: to,', r => r.send('chat', 1, { users: ['ada'] })],
  ['breakLock: the options must be an object', r => r.breakLock('job', 7)],
  ['fenced: there is no option "timeout"', r => r.fenced('k', () => 1, { timeout: 100 })],
  ['lock: the options must be an object', r => r.lock('k', () => 1, 100)],
  ['take: the options must be an object', r => r.claim('seat').take(true, 60_000)],
  ['claim: there is no option "ttl"', r => r.claim('seat', { ttl: 60_000 }).take()],
  ['update would replace the value with null', r => r.update('k', null)],
  ['update would replace the value with null', r => r.transact((_: any, tx: any) => tx.update('k', null))],
  ['removePeer: the options must be an object', r => r.removePeer(r.self.peer, false)],
  ['end: there is no option "session"', r => r.end({ session: 's1' })],
  ['fence: it is undefined', r => r.breakLock('job', { fence: undefined })],
  ['while: it is undefined', r => r.set('k', 2, { while: undefined })],
  ['undefined is not the name of a store', r => r.store(undefined).set('k', 2)],
  ['a room: there is no option "persistent"', () => joinRoom('r', { ...address(), persistent: true } as never)],
]

test('an option that would be ignored is refused, and changes nothing', async () => {
  const [ada] = await enter()
  await ada.set('k', 1)
  await ada.lock('job', async () => {
    const { rev } = ada
    for (const [message, call] of mistakes) {
      const refusal = { code: 'bad_request', message: expect.stringContaining(message) }
      await expect(async () => call(ada), message).rejects.toMatchObject(refusal)
    }
    expect([await ada.read('k'), ada.rev]).toEqual([1, rev])
  })
})

test('an absent value may mean the default, and a click event is no option', async () => {
  const [ada] = await enter({ name: undefined, ref: undefined, timeout: undefined })
  await ada.set('k', 1, { ttl: undefined, deadline: undefined })
  await ada.send('chat', 1, { to: undefined })
  await ada.fenced('k', () => undefined, { wait: undefined, signal: undefined })
  const { take, release } = ada.claim('seat')
  expect(await (take as any)(new Event('change'), true)).toMatchObject({ mine: true })
  await (release as any)(new Event('click'))
  expect(ada.getState()).toEqual({ k: 1 })
})

test('lock rejects if its lock is broken while the function runs', async () => {
  const [ada] = await enter()
  const work = async ({ signal }: { signal: AbortSignal }) => {
    await http('DELETE', '/locks/default/job?break=true')
    await until(() => signal.aborted)
  }
  await expect(ada.lock('job', work)).rejects.toMatchObject({ code: 'stale_fence' })
})

test('the event of a React Aria button, which has no preventDefault, is neither a value nor options', async () => {
  const [ada] = await enter()
  const press = { type: 'press', continuePropagation() {} } as never
  expect(await ada.claim('seat').take(press)).toMatchObject({ mine: true })
  expect(await ada.lock('job', () => 1, press)).toBe(1)
})
