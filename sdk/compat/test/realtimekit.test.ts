// The samples follow Cloudflare's page "Collaborative Stores". A meeting needs their servers, so `join` makes an object
// with the members of a `RealtimeKitClient` that are used here.
import { EventEmitter } from 'node:events'
import { configure, type Meeting, roomOf, type Store, type StoreManager, withStores } from '@conclave/compat/realtimekit'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { until } from './until.js'

let meetingId: string
beforeEach(({ task }) => {
  meetingId = task.name
})
const meetings: Meeting[] = []
const leave = (m: Meeting, state = 'left') => (m.self as unknown as EventEmitter).emit('roomLeft', { state })
afterEach(() => meetings.splice(0).forEach(m => leave(m)))

function join(name: string): Meeting & { stores: StoreManager } {
  const self = Object.assign(new EventEmitter(), { id: name, name })
  meetings.push(withStores({ self, meta: { meetingId } }))
  return meetings.at(-1) as Meeting & { stores: StoreManager }
}

test('create, set, update and delete', async () => {
  const meeting = join('Ada')
  const others = await join('Bob').stores.create('myStore')

  meeting.stores.create('myStore')
  const { stores } = meeting.stores
  const store = stores.get('myStore')!

  await store.set('user', { name: 'John Doe' })
  await store.update('user', { age: 34 }) // { name: 'John Doe', age: 34 }
  await until(() => others.get('user')?.age)
  expect(others.get('user')).toEqual({ name: 'John Doe', age: 34 })

  await store.set('letters', ['a', 'b'])
  await store.update('letters', ['c'])
  await until(() => others.get('letters')?.length === 3)
  expect(others.getAll()).toEqual({ user: { name: 'John Doe', age: 34 }, letters: ['a', 'b', 'c'] })
  const more = ['d']
  const updated = store.update('letters', more)
  more.push('not in the call')
  await updated
  expect(store.get('letters')).toEqual(['a', 'b', 'c', 'd'])
  await store.update('letters', 'text')
  expect(store.get('letters')).toBe('text')

  await store.delete('user')
  await until(() => !('user' in others.getAll()))
  expect(store.getAll()).toEqual({ letters: 'text' })
})

test('subscribe to a key and to all', async () => {
  const [ada, bob] = [await join('Ada').stores.create('myStore'), await join('Bob').stores.create('myStore')]
  ada.updateRateLimits(10, 1)
  await ada.set('before', 1)
  const late = await join('Eve').stores.create('myStore')
  expect(late.get('before')).toBe(1)

  const key: unknown[] = []
  const all: unknown[] = []
  late.subscribe('key', data => key.push(data))
  late.subscribe('*', data => all.push(data))
  for (const value of [1, 0, false, '', null]) {
    await ada.set('key', value)
    await until(() => late.get('key') === value)
  }
  await ada.delete('key')
  await until(() => key.length === 6)
  expect(key).toEqual([{ key: 1 }, { key: 0 }, { key: false }, { key: '' }, { key: null }, { key: undefined }])
  expect(all).toEqual(key)

  late.unsubscribe('key')
  await late.set('mine', 1)
  await late.set('mine', 2, true, true) // tells the own subscribers, too
  await bob.bulkSet([
    { key: 'key', payload: 7 },
    { key: 'x', payload: 8 },
  ])
  await until(() => all.length === 9)
  expect(all.slice(6)).toEqual([{ mine: 2 }, { key: 7 }, { x: 8 }])
  expect(key).toHaveLength(6)
  await bob.bulkDelete([{ key: 'key' }, { key: 'x' }])
  await until(() => all.length === 11)
})

test('the local copy can be changed alone', async () => {
  const meeting = join('Ada')
  const store = await meeting.stores.create('myStore')
  await store.set('list', [1])
  const told: unknown[] = []
  store.subscribe('*', data => told.push(data))
  await store.set('list', [1, 2], false, true)
  await store.update('list', [3], false)
  expect(store.get('list')).toEqual([1, 2, 3])
  await store.delete('list', false)
  expect(store.getAll()).toEqual({})
  expect(told).toEqual([{ list: [1, 2] }])
  expect((await meeting.stores.refresh('myStore')).getAll()).toEqual({ list: [1] })
  store.clear()
  expect(store.get('list')).toBeUndefined()
  store.populate({ a: 1 })
  expect(store.getAll()).toEqual({ a: 1 })
  await expect(meeting.stores.refresh('other')).rejects.toThrow("Store 'other' does not exist")
})

test('too many calls, reserved names and bad values are refused, and change nothing', async () => {
  const meeting = join('Ada')
  const store = await meeting.stores.create('Hände hoch ✋')
  for (let i = 0; i < 5; i++) void store.set('n', i)
  await expect(store.set('n', 5)).rejects.toMatchObject({
    code: '0013',
    message: 'Method rate limit 5 invocations/1sec exceeded',
  })
  expect(store.get('n')).toBe(4)
  await store.update('n', 6) // each method counts for itself
  store.updateRateLimits(100, 1)
  expect(store.rateLimits).toEqual({ maxInvocations: 100, period: 1 })
  await expect(store.update('n', new Map())).rejects.toMatchObject({ code: 'bad_request' })
  await expect(store.set('n', new Map())).rejects.toMatchObject({ code: 'bad_request' })
  expect(store.get('n')).toBe(6)
  await expect(meeting.stores.create('__rtk_plugins__')).rejects.toMatchObject({ code: '0601' })

  const room = roomOf(meeting)
  leave(meeting, 'disconnected')
  expect(roomOf(meeting)).toBe(room)
  leave(meeting)
  await until(() => room.status === 'closed')
  await expect(store.set('n', 7)).rejects.toMatchObject({ code: 'unavailable' })
  const again = await meeting.stores.create('myStore')
  await again.set('n', 8)
})

// docs/migrating-realtimekit.md shows these three.

async function muteBefore(store: Store, participantId: string) {
  await store.set('overrides', { ...store.get('overrides'), [participantId]: { muted: true } })
}

async function muteAfter(store: Store, participantId: string) {
  await store.update('overrides', { [participantId]: { muted: true } })
}

// prettier-ignore
async function unmute(meeting: Meeting, participantId: string) {
  await roomOf(meeting).store('myStore').change('overrides', overrides => {
    delete overrides[participantId]
  })
}

test('two moderators mute at once: read, change, write loses one, and update keeps both', async () => {
  const meetings = [join('Ada'), join('Bob')]
  const stores = await Promise.all(meetings.map(m => m.stores.create('myStore')))
  const eachHas = (...muted: string[]) =>
    until(() =>
      stores.every(
        s =>
          Object.keys(s.get('overrides') ?? {})
            .sort()
            .join() === muted.join(),
      ),
    )

  await Promise.all(stores.map((s, i) => muteBefore(s, `p${i}`)))
  await until(() => stores.every(s => Object.keys(s.get('overrides') ?? {}).length === 1))
  await stores[0]!.set('overrides', {})
  await eachHas()
  await Promise.all(stores.map((s, i) => muteAfter(s, `p${i}`)))
  await eachHas('p0', 'p1')
  await Promise.all([unmute(meetings[0]!, 'p1'), muteAfter(stores[1]!, 'p2')])
  await eachHas('p0', 'p2')
})

test("two updates at once: Cloudflare's way loses one, here both stay", async () => {
  const stores = await Promise.all([join('Ada'), join('Bob')].map(m => m.stores.create('myStore')))
  const eachHas = (key: string, n: number) => until(() => stores.every(s => s.get(key)?.length === n))
  await stores[0]!.bulkSet([
    { key: 'theirs', payload: [] },
    { key: 'ours', payload: [] },
  ])
  await eachHas('ours', 0)

  // Their `update` reads the local copy, adds to it, and writes all of it.
  await Promise.all(stores.map((s, i) => s.set('theirs', [...s.get('theirs'), i])))
  await eachHas('theirs', 1)
  await Promise.all(stores.map((s, i) => s.update('ours', [i])))
  await eachHas('ours', 2)
})

test('a store with any name can be written as JSON', async () => {
  const meeting = join('Ada')
  const store = await meeting.stores.create('a\t(ä🎉\ud83c')
  await store.set('bid', 5)
  expect(JSON.stringify(store)).toBe('{"bid":5}')
  expect(JSON.stringify(roomOf(meeting).store('a~9~28~c3~a4~f0~9f~8e~89~ef~bf~bd'))).toBe('{"bid":5}')
})

test('configure refuses an option that it does not have', () => {
  expect(() => configure({ servers: 'http://n1', roomName: 'r' } as never)).toThrow('there is no option "roomName"')
})
