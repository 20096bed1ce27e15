// @vitest-environment jsdom
import { act, cleanup, render, renderHook } from '@testing-library/react'
import { type ReactNode, StrictMode } from 'react'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { FaultProxy } from '../../test/proxy.js'
import { createRoomHooks, type RoomProviderProps } from '../src/index.js'
import { Boundary, until } from './support.js'

const { RoomProvider, useRoom, useValue, useMessages, useTally, usePeerCount, useEntries, useLock } = createRoomHooks()

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster?.stop())
afterEach(() => {
  cleanup()
  vi.restoreAllMocks()
})

/** Renders hooks in a provider of their own. */
async function enter<T>(props: RoomProviderProps<Record<string, any>>, useHooks: () => T) {
  const proxy = new FaultProxy()
  const wrapper = ({ children }: { children: ReactNode }) => (
    <StrictMode>
      <RoomProvider servers={cluster.servers} WebSocket={proxy.WebSocket} {...props}>
        {children}
      </RoomProvider>
    </StrictMode>
  )
  const { result, unmount } = renderHook(useHooks, { wrapper })
  await until(() => result.current)
  return { result, proxy, unmount }
}

test('useMessages shows a chat to a late joiner, and follows it', async () => {
  const props = { room: 'chat', keep: { chat: 10 } }
  const { result: ada } = await enter({ ...props, name: 'Ada' }, () => useMessages('chat'))
  await act(() => ada.current.send('first'))
  const { result: bob } = await enter({ ...props, name: 'Bob' }, () => useMessages('chat'))
  const lines = ({ current }: typeof ada) => current.messages.map(m => `${m.from.name}: ${m.data}`).join()
  expect(lines(bob)).toBe('Ada: first')
  await act(() => bob.current.send('second'))
  await act(() => bob.current.remove(bob.current.messages[0]!.id))
  await until(() => lines(ada) === 'Bob: second' && lines(bob) === 'Bob: second')
})

test('useMessages warns once if its topic keeps nothing', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  const { result } = await enter({ room: 'forgetful' }, () => useMessages('chat'))
  for (const n of [1, 2]) await act(() => result.current.send(n))
  expect(warn.mock.calls).toEqual([[expect.stringContaining('keep={{ "chat": 100 }}')]])
})

test('components share one tally, which ends with the last of them', async () => {
  const { result, proxy, unmount } = await enter({ room: 'tally', watch: { keys: [], peers: 'count' } }, () => ({
    room: useRoom(),
    people: usePeerCount(),
    tallies: [useTally('vote/'), useTally('vote/')],
  }))
  await act(() => result.current.room.set('vote/ada', 'soup'))
  await enter({ room: 'tally' }, useRoom)
  await until(() => result.current.people === 2 && result.current.tallies.every(tally => tally?.counts.soup === 1))
  const sent = (verb: string) => proxy.sent.filter(frame => frame.do === verb).length
  expect([sent('tally'), sent('unwatch')]).toEqual([1, 0])
  unmount()
  await until(() => sent('unwatch') === 1)
})

test('an unwatched key is an error, and a new watch joins anew', async () => {
  vi.spyOn(console, 'error').mockImplementation(() => undefined)
  const { WebSocket } = new FaultProxy()
  const Value = ({ name }: { name: string }) => `${name} is ${useValue(name)[0]}`
  const page = (watched: string, shown: string) => (
    <Boundary>
      <RoomProvider room="watch" servers={cluster.servers} WebSocket={WebSocket} watch={{ keys: [watched] }}>
        <Value name={shown} />
      </RoomProvider>
    </Boundary>
  )
  const { result } = await enter({ room: 'watch' }, useRoom)
  await act(() => Promise.all([result.current.set('a', 1), result.current.set('b', 2)]))
  const { rerender, container } = render(page('a', 'a'))
  await until(() => container.textContent === 'a is 1')
  rerender(page('b', 'b'))
  await until(() => container.textContent === 'b is 2')
  rerender(page('b', 'a'))
  expect(container.textContent).toContain('failed: "a" is not watched')
})

test('hooks use the store that they are given, and a tally by item is not shared with one by value', async () => {
  const store = 'qa'
  const { result } = await enter({ room: 'stores', defaults: { 'up/ada/q7': 'default' } }, () => ({
    values: [useValue('up/ada/q7', { store }), useValue('up/ada/q7')] as const,
    entries: useEntries('up/', { store }),
    lock: useLock('pen', { store }),
    room: useRoom(),
    tallies: [useTally('up/', { store, by: 'item' }), useTally('up/', { store }), useTally('up/')],
  }))
  await act(() => result.current.values[0][1](true))
  await until(() => result.current.tallies[0]?.total && result.current.tallies[1]?.total)
  expect(result.current.tallies.map(t => ({ ...t?.counts }))).toEqual([{ q7: 1 }, { true: 1 }, {}])
  expect(result.current.tallies[0]?.users).toBe(1)
  expect(result.current.values.map(([value]) => value)).toEqual([true, 'default'])
  expect(result.current.entries).toHaveLength(1)
  await act(() => result.current.lock.take())
  await until(() => result.current.lock.holder)
  expect(result.current.room.lockOf('pen')).toBeUndefined()
})

test('useMessages begins with the last messages, and loads older ones', async () => {
  const props = { room: 'pages', keep: { chat: 10 } }
  const { result: ada } = await enter(props, () => useMessages('chat'))
  for (const n of [1, 2, 3]) await act(() => ada.current.send(n))
  const { result: bob } = await enter({ ...props, watch: { messages: 2 } }, () => useMessages('chat'))
  expect([bob.current.messages.map(m => m.data), bob.current.hasOlder]).toEqual([[2, 3], true])
  await act(() => Promise.all([bob.current.loadOlder(), bob.current.loadOlder()]))
  expect([bob.current.messages.map(m => m.data), bob.current.hasOlder]).toEqual([[1, 2, 3], false])
})

test('a fenced useLock has a handle, which alone can write the key, and only while the lock is held', async () => {
  const { result } = await enter({ room: 'fenced' }, () => ({ ...useLock('pen', { fenced: true }), room: useRoom() }))
  await act(() => result.current.take())
  const { handle, room } = result.current
  await act(() => handle!.set('pen', 1))
  await act(() => expect(room.set('pen', 2, { deadline: 500 })).rejects.toMatchObject({ code: 'locked' }))
  act(() => result.current.release())
  await until(() => !result.current.holder)
  expect(result.current.handle).toBeUndefined()
  await expect(handle!.set('other', 1)).rejects.toMatchObject({ code: 'stale_fence' })
})

test('a handler writes under the lock that it has just taken, before the next render', async () => {
  const { result } = await enter({ room: 'taken' }, () => ({ lock: useLock('pen', { fenced: true }), room: useRoom() }))
  const { lock, room } = result.current
  const { take, held, handle } = lock
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  expect(held).toThrow('not held')
  await act(async () => {
    await take()
    await held().set('pen', 1)
    await lock.handle?.set('other', 2)
  })
  expect([room.get('pen'), room.get('other'), handle]).toEqual([1, 2, undefined])
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('write with held()'))
  warn.mockRestore()
  act(() => lock.release())
  expect(held).toThrow('not held')
})
