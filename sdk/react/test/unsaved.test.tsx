// @vitest-environment jsdom
// What happens to waiting writes when the provider moves on, and to a room whose token has expired meanwhile.
import { act, fireEvent, render } from '@testing-library/react'
import { useLayoutEffect } from 'react'
import { expect, onTestFinished, test, vi } from 'vitest'
import { sleep } from '../../test/cluster.js'
import { expiring } from '../../test/tokens.js'
import {
  addOffline,
  app,
  goOnline,
  host,
  Notes,
  network,
  outcomeOf,
  outlastLeaveDelay,
  page,
  type Props,
  room,
  useRoom,
  warns,
} from './list-app.js'
import { until } from './support.js'

test.each(['another room', 'a room whose token is loading', 'no provider'])('writes wait after %s', async next => {
  const token = host('ada')
  const { rerender, old, outcomes } = await addOffline({ room: next, token })
  rerender(next === 'no provider' ? null : app({ room: 'next', token: next === 'another room' ? token : undefined }))
  await outlastLeaveDelay()
  expect([old.status, warns()]).toEqual(['reconnecting', true])
  await goOnline(old)
  expect(await outcomes).toBe('fulfilled,fulfilled')
  await until(() => old.status === 'closed')
  expect(warns()).toBe(false)
})

test.each([false, true])('going back offline shows the waiting items (optional: %s)', async optional => {
  const token = () => (network.down ? Promise.reject(new Error('offline')) : host('ada'))
  const props = { room: `back-${optional}`, token, optional }
  const { rerender, old, outcomes } = await addOffline(props)
  rerender(app({ ...props, room: 'next' }))
  await outlastLeaveDelay()
  rerender(app(props))
  expect([page(), room === old, warns()]).toEqual(['reconnecting: milk,tea', true, true])
  await goOnline(old)
  expect(await outcomes).toBe('fulfilled,fulfilled')
})

test('a new provider whose token function fails offline does not drop the waiting writes', async () => {
  const props = { room: 'remount', token: () => (network.down ? Promise.reject(new Error('offline')) : host('ada')) }
  const { rerender, old, outcomes } = await addOffline(props)
  rerender(null)
  rerender(app(props))
  await act(() => sleep(10))
  await goOnline(old)
  expect(await outcomes).toBe('fulfilled,fulfilled')
  await until(() => page() === 'connected: milk,tea')
})

test.each(['logout', 'another user'])('%s also leaves a room that was kept for its writes', async what => {
  const token = host('ada')
  const { rerender, outcomes } = await addOffline({ room: what, token })
  rerender(app({ room: 'next', token }))
  rerender(app({ room: 'next', token: what === 'logout' ? undefined : host('bob') }))
  expect(await act(() => outcomes)).toBe('rejected,rejected')
  expect(warns()).toBe(false)
})

test('a kept room leaves after a test environment has removed its window', async () => {
  const { unmount } = render(app({ room: 'torn-down', token: host('ada') }))
  await until(() => page() === 'connected: ')
  unmount()
  onTestFinished(() => void vi.unstubAllGlobals())
  for (const name of ['addEventListener', 'removeEventListener']) vi.stubGlobal(name, undefined)
  await vi.waitFor(() => expect(room.status).toBe('closed'), 30_000)
})

test("a kept room refuses another user's token", async () => {
  let user = 'ada'
  const { unmount, old, outcomes } = await addOffline({ room: 'refuses', token: () => host(user) })
  unmount()
  user = 'bob'
  network.sent.length = 0
  await goOnline(old)
  expect([await outcomes, old.status]).toEqual(['rejected,rejected', 'closed'])
  expect(network.sent.filter(frame => frame.token)).toEqual([])
})

/** Adds an item as soon as it is rendered with a new name, before the provider's own effects have run. */
function Adder({ item, outcomes }: { item: string; outcomes: Record<string, string> }) {
  const shown = useRoom()
  useLayoutEffect(() => {
    if (item in outcomes) return
    outcomes[item] = 'waiting'
    shown.set(`item/${item}`, item).then(
      () => (outcomes[item] = 'saved'),
      e => (outcomes[item] = e.code),
    )
  }, [shown, item, outcomes])
  return null
}

/** An app that adds an item for each `tokenKey`, which is a user and a word. The test decides when tokens arrive. */
function appWithLogin(name: string, options: Partial<Props> = {}) {
  const outcomes: Record<string, string> = {}
  const login = { delay: Promise.resolve() }
  const as = (key: string) => {
    const token = async () => {
      if (network.down) throw new Error('offline')
      await login.delay
      return host(key.split(' ')[0]!)
    }
    return app({ ...options, room: name, token, tokenKey: key, children: <Adder item={key} outcomes={outcomes} /> })
  }
  const delayTokens = () => {
    let respond!: () => void
    login.delay = new Promise(resolve => (respond = resolve))
    return respond
  }
  const settled = () => until(() => !Object.values(outcomes).includes('waiting'))
  return { as, outcomes, delayTokens, settled }
}

test('a connected room writes without waiting for the token of a new tokenKey', async () => {
  const { as, outcomes, delayTokens } = appWithLogin('slow-role')
  const { rerender } = render(as('ada 1'))
  await until(() => outcomes['ada 1'] === 'saved')
  onTestFinished(delayTokens())
  rerender(as('ada 2'))
  await until(() => outcomes['ada 2'] === 'saved')
})

test.each([
  ['ada', 'saved'],
  ['bob', 'unavailable'],
])('after offline changes of tokenKey, the peer resumes only with a token of its user (%s)', async (user, want) => {
  const { as, outcomes, delayTokens, settled } = appWithLogin(`resume-${user}`, { grace: 60_000 })
  const { rerender } = render(as('ada 1'))
  await until(() => outcomes['ada 1'] === 'saved')
  network.down = true
  network.cut()
  await until(() => room.status === 'reconnecting')
  rerender(as(`${user} 2`))
  rerender(as(`${user} 3`))
  const respond = delayTokens()
  network.down = false
  await until(() => room.error?.message.includes('not yet confirmed'))
  respond()
  await settled()
  expect(Object.values(outcomes)).toEqual(['saved', want, want])
})

/** An app with one token function, which responds for whoever is logged in at that time. */
function appWithSession(options: Partial<Props> = {}) {
  const session = { user: 'ada' }
  const token = async () => {
    if (network.down) throw new Error('offline')
    return host(session.user)
  }
  const inRoom = (name: string, key?: string) => app({ ...options, key, room: name, token, tokenKey: session.user })
  return { session, inRoom }
}

test("a room that is kept and shown again does not send the next user's writes", async () => {
  const { session, inRoom } = appWithSession({ grace: 60_000 })
  const { rerender } = render(inRoom('left-and-back'))
  await until(() => page() === 'connected: ')
  network.down = true
  network.cut()
  void outcomeOf(room.set('item/ada', 'ada')) // this write keeps the room open
  session.user = 'bob'
  rerender(inRoom('left-and-back'))
  rerender(inRoom('elsewhere'))
  await act(() => sleep(2_200)) // the token function is called again
  rerender(inRoom('left-and-back'))
  const later = outcomeOf(room.set('item/bob', 'bob'))
  await goOnline(room)
  expect(await act(() => later)).toBe('unavailable')
})

test("with React's key, the writes of a user who has come and gone offline are not saved as another", async () => {
  const { session, inRoom } = appWithSession({ optional: true })
  const { rerender } = render(inRoom('come-and-gone', 'ada'))
  await until(() => page() === 'connected: ')
  network.down = true
  network.cut()
  await until(() => room.status === 'reconnecting')
  const outcomes = [outcomeOf(room.set('item/first', 'first'))]
  for (const user of ['bob', 'ada']) {
    const before = room
    session.user = user
    rerender(inRoom('come-and-gone', user))
    await until(() => room !== before)
    outcomes.push(outcomeOf(room.set(`item/${user}`, user)))
  }
  await goOnline(room)
  expect(await Promise.all(outcomes)).toEqual(['saved', 'unavailable', 'saved'])
})

test.each([
  ['ada host', 'ada', 'saved'],
  ['ada host', 'bob', 'unavailable'],
  ['adam', 'ada', 'unavailable'],
  ['host', 'bob', 'unavailable'],
])("writes under the tokenKey '%s' whose first token is %s's, after a remount: %s", async (tokenKey, user, want) => {
  const token = () => (network.down ? Promise.reject(new Error('offline')) : host(user))
  const props = { room: `first-${tokenKey}-${user}`, token, tokenKey, optional: true }
  network.down = true
  const { rerender } = render(app(props))
  await until(() => room.error)
  const first = room
  const outcome = outcomeOf(first.set('item/a', 'a'))
  rerender(app({ ...props, key: 'next page' }))
  await goOnline(first)
  expect(await outcome).toBe(want)
})

test("a remount shows the waiting writes offline if tokenKey names the room's user", async () => {
  const token = () => (network.down ? Promise.reject(new Error('offline')) : host('ada'))
  const props = { room: 'named', token, tokenKey: 'ada host' }
  const { rerender, old, outcomes } = await addOffline(props)
  rerender(app({ ...props, key: 'next page' }))
  expect(page()).toBe('reconnecting: milk,tea')
  await goOnline(old)
  expect(await outcomes).toBe('fulfilled,fulfilled')
})

test.each([false, true])("a remount does not send the next user's writes (optional: %s)", async optional => {
  const { session, inRoom } = appWithSession({ optional, grace: 60_000 })
  const name = `remount-as-bob-${optional}`
  const { rerender } = render(inRoom(name))
  await until(() => page() === 'connected: ')
  network.down = true
  network.cut()
  await until(() => room.status === 'reconnecting')
  session.user = 'bob'
  rerender(inRoom(name))
  const old = room
  const outcome = outcomeOf(old.set('item/bob', 'bob'))
  rerender(inRoom(name, 'next page'))
  await act(() => sleep(10))
  await goOnline(old)
  expect(await outcome).toBe('unavailable')
})

test.each([
  ['ada', 'saved'],
  ['bob', 'unavailable'],
])("a first token that arrives on %s's next page: %s", async (user, want) => {
  let respond!: (token: string) => void
  const response = new Promise<string>(resolve => (respond = resolve))
  const props = { room: `late-${user}`, token: () => response, optional: true }
  const { rerender } = render(app({ ...props, tokenKey: 'login of ada' }))
  const outcome = outcomeOf(room.set('item/ada', 'ada'))
  const token = host(user)
  await act(() => sleep(0))
  rerender(app({ ...props, key: 'next page', room: 'next', tokenKey: `login of ${user}` }))
  respond(token)
  expect(await outcome).toBe(want)
})

test("a peer without waiting writes does not resume under a recognized user's tokenKey", async () => {
  const props = { room: 'no-resume', grace: 60_000 }
  const { rerender } = render(null)
  for (const user of ['bob', 'ada']) {
    rerender(app({ ...props, token: () => host(user), tokenKey: user }))
    await until(() => room?.name === props.room && room.self?.user === user)
  }
  rerender(app({ ...props, token: () => Promise.reject(new Error('offline')), tokenKey: 'bob' }))
  network.cut()
  await until(() => room.error?.message.includes('not yet confirmed'))
  expect(room.status).toBe('reconnecting')
})

test('an unmount after tokenKey was cleared leaves the room', async () => {
  const { rerender, unmount, outcomes } = await addOffline({ room: 'out', token: () => host('ada'), tokenKey: 'ada' })
  rerender(app({ room: 'out', token: () => Promise.reject(new Error('logged out')), tokenKey: null }))
  unmount()
  expect(await outcomes).toBe('rejected,rejected')
})

test.each(['unmount', 'another room and user'])('after %s, a room without a token takes no later one', async how => {
  const { session, inRoom } = appWithSession({ optional: true })
  network.down = true
  const { rerender, unmount } = render(inRoom('no-token-yet'))
  await until(() => room.error)
  const first = room
  const outcome = outcomeOf(first.set('item/ada', 'ada'))
  session.user = 'bob'
  if (how === 'unmount') unmount()
  else rerender(inRoom('elsewhere'))
  await goOnline(first)
  expect(await act(() => outcome)).toBe('unavailable')
})

test('a write at a logout is saved', async () => {
  const { rerender } = render(app({ room: 'last-write', token: () => host('ada'), tokenKey: 'ada' }))
  await until(() => page() === 'connected: ')
  const outcomes: Record<string, string> = {}
  const children = <Adder item="bye" outcomes={outcomes} />
  rerender(app({ room: 'last-write', token: () => Promise.reject(new Error('logged out')), tokenKey: null, children }))
  await until(() => outcomes.bye === 'saved')
})

test('writes from before the login has loaded belong to the first user', async () => {
  const { as, outcomes, settled } = appWithLogin('login-loads', { optional: true })
  network.down = true
  const { rerender } = render(as('loading'))
  await until(() => room.error)
  rerender(as('ada host'))
  await goOnline(room)
  await settled()
  expect(Object.values(outcomes)).toEqual(['saved', 'saved'])
})

test('text that another user has typed offline is not saved as the previous one', async () => {
  const { session, inRoom } = appWithSession({ children: <Notes />, grace: 60_000 })
  const errors = vi.spyOn(console, 'error').mockImplementation(() => undefined)
  onTestFinished(() => errors.mockRestore())
  const { rerender } = render(inRoom('typed-by-bob'))
  await until(() => page() === 'connected: ')
  const field = document.querySelector('textarea')!
  network.down = true
  network.cut()
  await until(() => room.status !== 'connected')
  session.user = 'bob'
  rerender(inRoom('typed-by-bob'))
  fireEvent.change(field, { target: { value: 'by bob' } })
  await goOnline(room)
  await until(() => room.self?.user === 'bob')
  expect(room.get('notes')).toBeUndefined()
  expect(errors).toHaveBeenCalledWith(expect.stringContaining('"notes" could not be saved'))
})

test('a fresh token opens a room again that an expired one has closed', async () => {
  const { WebSocket, expire } = expiring(network.WebSocket)
  const token = host('ada')
  const { rerender, old } = await addOffline({ room: 'expired', token, WebSocket })
  expire(token)
  await goOnline(old)
  expect([page(), old.error?.details.reason]).toEqual(['closed: ', 'expired'])
  rerender(app({ room: 'expired', token: host('ada'), WebSocket }))
  await until(() => page() === 'connected: ')
})
