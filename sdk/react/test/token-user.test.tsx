// @vitest-environment jsdom
// With the prop `tokenUser`, writes are saved as that user, or not at all.
import { act, fireEvent, render } from '@testing-library/react'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import {
  addOffline,
  app,
  cluster,
  goOnline,
  host,
  Notes,
  network,
  outcomeOf,
  page,
  room,
  useConnectionError,
} from './list-app.js'
import { read, sign, until } from './support.js'

const mismatch = 'the token is for the user "bob", but tokenUser is "ada"'
/** The user of the browser's login cookie. */
let cookie: string
let logged: string
const token = async (): Promise<string> => (network.down ? Promise.reject(new Error('offline')) : host(cookie))

beforeEach(() => {
  cookie = 'ada'
  logged = ''
  vi.spyOn(console, 'error').mockImplementation((...args) => void (logged += args.join()))
})
afterEach(() => {
  vi.restoreAllMocks()
  expect(window.localStorage.length).toBe(0)
})

async function authors(name: string): Promise<string[]> {
  const { entries } = await read(cluster, name, 'stores/default')
  return entries.map((entry: { by: { user: string } }) => entry.by.user)
}

test('a tab does not rejoin as the user who has logged in in another tab', async () => {
  const { old } = await addOffline({ room: 'other-tab', token, tokenUser: 'ada', tokenKey: 'ada host' })
  cookie = 'bob'
  network.down = false
  await until(() => logged.includes(mismatch))
  act(() => void room.set('item/later', 'later'))
  expect(room.status).toBe('reconnecting')
  cookie = 'ada'
  await goOnline(old)
  expect(await authors('other-tab')).toEqual(['ada', 'ada', 'ada'])
})

test("the writes of a page that starts offline are not saved with a stranger's first token", async () => {
  const props = { room: 'stranger', token, optional: true }
  network.down = true
  const { rerender } = render(app({ ...props, tokenUser: 'ada' }))
  const write = outcomeOf(room.set('item/milk', 'milk'))
  cookie = 'bob'
  network.down = false
  await until(() => room.error?.message.includes(mismatch))
  rerender(app({ ...props, tokenUser: 'bob' }))
  await until(() => page() === 'connected: ')
  expect([await write, await authors('stranger')]).toEqual(['unauthenticated', []])
})

test('the fallback names both ids until a string token fits', async () => {
  const props = { room: 'string', tokenUser: 'ada', fallback: (error?: Error) => error?.message }
  const { rerender } = render(app({ ...props, token: host('bob') }))
  await until(() => page()!.includes(mismatch))
  rerender(app({ ...props, token: host('ada') }))
  await until(() => page() === 'connected: ')
  rerender(app({ ...props, token: host('bob') }))
  await act(() => room.set('item/milk', 'milk'))
  expect(await authors('string')).toEqual(['ada'])
})

test.each(['bob', null])('waiting writes and drafts fail visibly when the user becomes %s', async tokenUser => {
  const props = { room: `change-${tokenUser}`, token, children: <Notes /> }
  const { rerender, outcomes } = await addOffline({ ...props, tokenUser: 'ada' })
  act(() => void room.set('item/unawaited', 1))
  fireEvent.change(document.querySelector('textarea')!, { target: { value: 'typed' } })
  rerender(app({ ...props, tokenUser }))
  expect(await outcomes).toBe('rejected,rejected')
  await until(() => logged.includes('the user has changed') && logged.includes('could not be saved'))
})

test.each([null, undefined])('while the user is %s, no token is fetched and writes fail', async tokenUser => {
  const props = { room: `nobody-${tokenUser}`, token: vi.fn(token), optional: true }
  const { rerender } = render(app({ ...props, tokenUser }))
  rerender(app({ ...props, tokenUser, tokenKey: 'changed' }))
  expect(await outcomeOf(room.set('item/milk', 'milk'))).toBe('unauthenticated')
  void room.set('item/unawaited', 1)
  await until(() => logged.includes('nobody is logged in'))
  expect([props.token.mock.calls.length, network.connections]).toEqual([0, 0])
  rerender(app({ ...props, tokenUser: 'ada' }))
  await until(() => page() === 'connected: ')
})

test.each([
  ['nobody is logged in: tokenUser is empty', { token, tokenUser: null }],
  ['the token prop is still empty', { token: undefined, tokenUser: 'ada' }],
  ["the app's token function has not returned", { token: () => new Promise<string>(() => undefined), tokenUser: 'ada' }],
])('without a token, the connection error is: %s', async (message, props) => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  const Reason = () => <output>{useConnectionError()?.message}</output>
  render(app({ room: 'reason', optional: true, children: <Reason />, ...props }))
  expect(document.querySelector('output')!.textContent).toBe('')
  await act(() => vi.advanceTimersByTimeAsync(10_001))
  expect(document.querySelector('output')!.textContent).toBe(message)
})

test('text that is typed without a user is rejected at once', async () => {
  const props = { room: 'nobody-types', token, optional: true, children: <Notes /> }
  const { rerender } = render(app({ ...props, tokenUser: null }))
  const field = (): HTMLTextAreaElement => document.querySelector('textarea')!
  fireEvent.change(field(), { target: { value: 'early' } })
  expect([field().value, field().dataset.rejected, room.saving]).toEqual(['', 'early', false])
  expect(logged).toContain('could not be saved: nobody is logged in')
  rerender(app({ ...props, tokenUser: 'ada' }))
  await until(() => page() === 'connected: ')
  expect(await authors(props.room)).toEqual([])
  fireEvent.change(field(), { target: { value: 'later' } })
  await until(async () => (await authors(props.room)).join() === 'ada')
})

test('ids are compared as strings, and tokenKey changes only the role', async () => {
  const { rerender } = render(app({ room: 'number', token: () => host('0'), tokenUser: 0 }))
  await until(() => page() === 'connected: ')
  const first = room
  const next = vi.fn(() => sign('0', 'guest')).mockReturnValueOnce(host('bob'))
  rerender(app({ room: 'number', token: next, tokenUser: '0', tokenKey: 'guest' }))
  await until(() => room.self?.role === 'guest')
  expect(room).toBe(first)
})

test('a provider that is mounted again offline shows the waiting writes of its user', async () => {
  const props = { room: 'remount', token, tokenUser: 'ada' }
  const { rerender, old, outcomes } = await addOffline(props)
  for (const next of [null, app({ ...props, tokenUser: null }), app(props)]) rerender(next)
  expect(page()).toBe('reconnecting: milk,tea')
  await goOnline(old)
  expect(await outcomes).toBe('fulfilled,fulfilled')
})

test("an unmounted provider's writes do not block the next user", async () => {
  const { rerender, outcomes } = await addOffline({ room: 'next', token, tokenUser: 'ada' })
  rerender(null)
  cookie = 'bob'
  network.down = false
  rerender(app({ room: 'next', token, tokenUser: 'bob' }))
  await until(() => page() === 'connected: ')
  expect(await outcomes).toBe('rejected,rejected')
})

/** Joins as ada, and leaves her peer behind as a page does that is reloaded. Returns the peer's id. */
async function reload(name: string): Promise<string> {
  const link = new Network()
  const { unmount } = render(app({ room: name, token, tokenUser: 'ada', grace: 60_000, WebSocket: link.WebSocket }))
  await until(() => page() === 'connected: ')
  window.dispatchEvent(new Event('pagehide'))
  link.down = true
  link.cut()
  unmount()
  return room.self!.peer
}

test('a reloaded page keeps its peer although its user is unknown at first', async () => {
  const peer = await reload('reload')
  const { rerender } = render(app({ room: 'reload', token, tokenUser: undefined }))
  rerender(app({ room: 'reload', token, tokenUser: 'ada' }))
  await until(() => page() === 'connected: ')
  expect(room.self?.peer).toBe(peer)
})

test.each([
  ['user', { token, tokenUser: undefined }],
  ['token', { token: () => new Promise<string>(() => undefined), tokenUser: 'ada' }],
])('a page keeps its peer if it is reloaded again while its %s is loading', async (what, loading) => {
  const name = `reload-twice-${what}`
  const peer = await reload(name)
  const item = `conclave ${name}`
  // The first page's room must be gone, or it would store its peer again. Its leave also clears the storage.
  const stored = sessionStorage.getItem(item)!
  await room.leave()
  sessionStorage.setItem(item, stored)
  const { unmount } = render(app({ room: name, ...loading }))
  expect(sessionStorage.getItem(item)).toBeNull() // a duplicate of the tab would be a new peer
  window.dispatchEvent(new Event('pagehide'))
  unmount()
  expect(sessionStorage.getItem(item)).toContain(`"peer":"${peer}"`)
  render(app({ room: name, token, tokenUser: 'ada' }))
  await until(() => page() === 'connected: ')
  expect(room.self?.peer).toBe(peer)
})

test("a reloaded page whose function returns no token does not resume another user's peer", async () => {
  await reload('reload-other')
  render(app({ room: 'reload-other', token: () => '', tokenUser: 'bob', optional: true }))
  await until(() => room.error || room.self)
  expect(room.error?.message).toContain('not a token')
})

test('servers without tokens work', async () => {
  const open = await Cluster.start()
  onTestFinished(() => open.stop())
  for (const [i, props] of [{}, { token: undefined }, { token: () => '' }, { token }].entries()) {
    const { unmount } = render(app({ ...props, room: `open-${i}`, servers: open.servers, tokenUser: 'ada' }))
    await until(() => page() === 'connected: ')
    await act(() => room.set('item/milk', 'milk'))
    unmount()
  }
})
