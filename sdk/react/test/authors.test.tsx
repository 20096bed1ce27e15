// @vitest-environment jsdom
// People take turns on one device while it is offline, and the provider has no React `key`.
import type { Room } from '@conclave/client'
import { act, cleanup, fireEvent, render } from '@testing-library/react'
import { StrictMode, useLayoutEffect } from 'react'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import type { Cluster } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { clusterWithTokens, sign, until } from './support.js'

let cluster: Cluster
let rooms = 0
beforeAll(async () => {
  cluster = await clusterWithTokens()
})
afterAll(() => cluster?.stop())
beforeEach(() => {
  window.localStorage.clear()
  vi.spyOn(console, 'warn').mockImplementation(() => undefined)
})
afterEach(() => {
  cleanup()
  vi.restoreAllMocks()
})

/** Loads the package anew, as a page does. The app adds an item in each turn, as soon as it renders. */
async function loadPage(options: object = { deadline: Infinity, optional: true }) {
  cleanup()
  vi.resetModules()
  const { RoomProvider, useRoom, useEditLock } = (await import('../src/index.js')).createRoomHooks()
  const network = new Network()
  const props = { ...options, room: `turns-${rooms++}`, servers: cluster.servers, WebSocket: network.WebSocket }
  const outcomes: string[] = []
  const { rerender } = render(null)
  let room: Room
  let user: string
  const token = () => (network.down ? Promise.reject(new Error('offline')) : sign(user, 'host'))

  function Turn({ index }: { index: number }) {
    const shown = (room = useRoom())
    const { field, mine, rejected } = useEditLock('notes')
    useLayoutEffect(() => {
      if (outcomes[index]) return
      outcomes[index] = 'waiting'
      shown.set(`item/${index}`, index).then(
        () => (outcomes[index] = `saved as ${shown.self?.user}`),
        e => (outcomes[index] = e.code),
      )
    }, [shown, index])
    return <textarea {...field} name={mine ? 'mine' : ''} title={rejected} />
  }

  return {
    get: (key: string) => room.get(key),
    logIn(tokenKey: string | null, as = tokenKey?.split(' ')[0] ?? '') {
      user = as
      rerender(
        <StrictMode>
          <RoomProvider {...props} token={token} tokenKey={tokenKey}>
            <Turn index={outcomes.length} />
          </RoomProvider>
        </StrictMode>,
      )
    },
    async goOffline() {
      network.down = true
      network.cut()
      await until(() => room?.status !== 'connected')
    },
    async save() {
      network.down = false
      await act(async () => room.wake())
      await until(() => !room.saving && !outcomes.includes('waiting'))
      return outcomes
    },
  }
}

async function visit(tokenKey: string, user?: string) {
  const page = await loadPage()
  page.logIn(tokenKey, user)
  await page.save()
  return page
}

test.each([
  ['bob host', 'unauthenticated', 0],
  ['ada guest', 'saved as ada', 0],
  [null, 'saved as ada', 0],
  ['loading', 'saved as ada', 1],
])("a write under the key %s, between two of ada's turns: %s", async (between, want, warnings) => {
  await visit('bob host')
  const page = await visit('ada host')
  await page.goOffline()
  for (const key of ['ada host', between, 'ada host']) page.logIn(key)
  expect(await page.save()).toEqual(['saved as ada', 'saved as ada', want, 'saved as ada'])
  expect(page.get('item/2')).toBe(want === 'unauthenticated' ? undefined : 2)
  expect(console.warn).toHaveBeenCalledTimes(warnings)
})

test.each([
  ['ada host', 'unauthenticated'],
  ['loading', 'saved as bob'],
])("a page starts offline under ada's key %s, and its first token is bob's: %s", async (key, want) => {
  await visit(key, 'ada')
  const page = await loadPage()
  await page.goOffline()
  page.logIn(key)
  page.logIn('bob host')
  expect(await page.save()).toEqual([want, 'saved as bob'])
})

test('a user may have an alias in another room', async () => {
  await visit('ada host')
  const page = await loadPage()
  await page.goOffline()
  for (const key of ['ada host', 'ada guest']) page.logIn(key, 'voter-7')
  expect(await page.save()).toEqual(['saved as voter-7', 'saved as voter-7'])
  expect(console.warn).toHaveBeenCalled()
  await page.goOffline()
  for (const key of ['ada guest', 'loading']) page.logIn(key, 'voter-7')
  expect(await page.save()).toEqual(Array(4).fill('saved as voter-7'))
})

test("an id that begins with another user's id is not that user", async () => {
  await visit('ann lee', 'ann lee')
  const page = await visit('ann')
  await page.goOffline()
  for (const user of ['ann lee', 'ann']) page.logIn(user, user)
  expect(await page.save()).toEqual(['saved as ann', 'unauthenticated', 'saved as ann'])
})

test("another user's draft is rejected", async () => {
  await visit('bob')
  const page = await visit('ada')
  await page.goOffline()
  page.logIn('bob')
  const field = document.querySelector('textarea')!
  fireEvent.change(field, { target: { value: 'by bob' } })
  page.logIn('ada')
  await page.save()
  expect([page.get('notes'), field.title]).toEqual([undefined, 'by bob'])
})

test.each([false, true])('a draft that two users have typed is rejected (lock held: %s)', async holdsLock => {
  await visit('bob')
  const page = await visit('ada')
  const field = document.querySelector('textarea')!
  if (holdsLock) {
    fireEvent.focus(field)
    await until(() => field.name === 'mine')
  }
  await page.goOffline()
  for (const user of ['bob', 'ada']) {
    page.logIn(user)
    fireEvent.change(field, { target: { value: field.value + user } })
  }
  await page.save()
  expect([page.get('notes'), field.title]).toEqual([undefined, 'bobada'])
})

test('without deadline and optional, nothing is stored', async () => {
  const page = await loadPage({})
  page.logIn('ada')
  await until(() => document.querySelector('textarea'))
  expect([await page.save(), window.localStorage.length]).toEqual([['saved as ada'], 0])
})

test('with blocked storage, a page knows its own users', async () => {
  vi.spyOn(window, 'localStorage', 'get').mockImplementation(() => {
    throw new Error('blocked')
  })
  const page = await loadPage()
  page.logIn('ada')
  await page.save()
  const { knownUserOf } = await import('../src/known-users.js')
  expect(['ada host', 'adam'].map(knownUserOf)).toEqual(['ada', undefined])
})
