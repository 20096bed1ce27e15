// @vitest-environment jsdom
// The samples follow 100ms's page "Session Store" for JavaScript and React, with the real `@100mslive/react-sdk`. Its
// server is played by `connect100ms`. The icons and boxes of 100ms's design are left out.
import {
  HMSReactiveStore,
  HMSRoomProvider,
  selectIsConnectedToRoom,
  selectPeerNameByID,
  selectSessionMetadata,
  selectSessionStore,
  useHMSActions,
  useHMSStore,
  useHMSVanillaStore,
} from '@100mslive/react-sdk'
import { roomOf, withSessionStore } from '@conclave/compat/100ms'
import { act, cleanup, fireEvent, render, screen } from '@testing-library/react'
import { useCallback, useEffect } from 'react'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { sleep } from '../../test/cluster.js'
import { connect100ms } from './vendors.js'

let call: string
beforeEach(({ task }) => {
  call = task.name
})
const all: HMSReactiveStore[] = []
afterEach(async () => {
  cleanup()
  for (const hms of all.splice(0)) connect100ms(hms, call, '', false)
})

function join(name: string) {
  const hms = withSessionStore(new HMSReactiveStore())
  all.push(hms)
  connect100ms(hms, call, name)
  return { hms, hmsStore: hms.getStore(), hmsActions: hms.getActions() }
}

/** Waits until something is true, in steps that React sees. */
async function until(what: () => unknown) {
  while (!what()) await act(() => sleep(5))
}

test('set, observe, select and subscribe', async () => {
  const { hmsActions, hmsStore } = join('Jatin')
  const { hmsActions: others } = join('Ada')
  await hmsActions.sessionStore.observe(['key1'])
  const seen: unknown[] = []
  const unsub = hmsStore.subscribe(val => seen.push(val), selectSessionStore('key1'))

  await others.sessionStore.set('key1', 'value1')
  await until(() => hmsStore.getState(selectSessionStore('key1')) === 'value1')
  await hmsActions.sessionStore.set('key1')
  await until(() => hmsStore.getState(selectSessionStore('key1')) === undefined)
  expect(seen).toEqual(['value1', undefined])

  await hmsActions.sessionStore.set('key2', 'not observed')
  expect(hmsStore.getState(selectSessionStore('key2'))).toBe('not observed')

  unsub()
  await hmsActions.sessionStore.unobserve('key1')
  await others.sessionStore.set('key1', 'unseen')
  await others.sessionStore.set('key3', 'last')
  await hmsActions.sessionStore.observe(['key3'])
  await until(() => hmsStore.getState(selectSessionStore('key3')) === 'last')
  expect(hmsStore.getState(selectSessionStore('key1'))).toBeUndefined()
})

// The hook and the component of the page.

const useSetPinnedMessage = () => {
  const hmsActions = useHMSActions()
  const vanillaStore = useHMSVanillaStore()
  const pinnedMessage = useHMSStore(selectSessionStore('pinnedMessage'))

  const setPinnedMessage = useCallback(
    async (message?: { sender?: string; senderName?: string; message: string }) => {
      const peerName = vanillaStore.getState(selectPeerNameByID(message?.sender)) || message?.senderName
      const newPinnedMessage = message ? (peerName ? `${peerName}: ${message.message}` : message.message) : null
      if (newPinnedMessage !== pinnedMessage) {
        await hmsActions.sessionStore.set('pinnedMessage', newPinnedMessage)
      }
    },
    [hmsActions, vanillaStore, pinnedMessage],
  )

  return { setPinnedMessage }
}

const PinnedMessage = () => {
  const pinnedMessage = useHMSStore(selectSessionStore('pinnedMessage'))
  const { setPinnedMessage } = useSetPinnedMessage()

  return pinnedMessage ? (
    <div>
      <span data-testid="pinned">{pinnedMessage}</span>
      <button type="button" onClick={() => setPinnedMessage()}>unpin</button>
    </div>
  ) : (
    <button type="button" onClick={() => setPinnedMessage({ sender: 'Jatin', message: 'hello world' })}>pin</button>
  )
}

const Conference = () => {
  const hmsActions = useHMSActions()
  const isConnected = useHMSStore(selectIsConnectedToRoom)

  useEffect(() => {
    if (isConnected) {
      hmsActions.sessionStore.observe(['pinnedMessage', 'spotlight'])
    }
  }, [hmsActions, isConnected])

  return <PinnedMessage />
}

const SpotlightActions = ({ videoTrackID }: { videoTrackID: string }) => {
  const hmsActions = useHMSActions()
  const spotlightTrackId = useHMSStore(selectSessionStore('spotlight'))
  const isTileSpotlighted = spotlightTrackId === videoTrackID

  const setSpotlightTrackId = (trackId?: string) => hmsActions.sessionStore.set('spotlight', trackId)

  return (
    <button
      type="button"
      onClick={() => (isTileSpotlighted ? setSpotlightTrackId() : setSpotlightTrackId(videoTrackID))}
    >
      {isTileSpotlighted ? 'Remove from Spotlight' : 'Spotlight Tile for everyone'}
    </button>
  )
}

test("pin a message and set the spotlight with 100ms's own hooks", async () => {
  const { hms, hmsActions, hmsStore } = join('Jatin')
  const { hmsActions: others, hmsStore: othersStore } = join('Ada')
  await others.sessionStore.observe(['pinnedMessage', 'spotlight'])
  render(
    <HMSRoomProvider actions={hmsActions} store={hmsStore} notifications={hms.getNotifications()}>
      <Conference />
      <SpotlightActions videoTrackID="track-1" />
    </HMSRoomProvider>,
  )
  fireEvent.click(screen.getByText('pin'))
  await until(() => screen.queryByTestId('pinned')?.textContent === 'Jatin: hello world')
  await until(() => othersStore.getState(selectSessionStore('pinnedMessage')) === 'Jatin: hello world')
  fireEvent.click(screen.getByText('unpin'))
  await until(() => screen.queryByText('pin') && !othersStore.getState(selectSessionStore('pinnedMessage')))

  fireEvent.click(screen.getByText('Spotlight Tile for everyone'))
  await until(() => othersStore.getState(selectSessionStore('spotlight')) === 'track-1')
  fireEvent.click(await screen.findByText('Remove from Spotlight'))
  await until(() => !othersStore.getState(selectSessionStore('spotlight')))
})

test('session metadata is pushed, and the store ends with the call', async () => {
  const { hms, hmsActions, hmsStore } = join('Jatin')
  const { hmsActions: others } = join('Ada')
  await hmsActions.populateSessionMetadata()
  await others.setSessionMetadata({ hello: 'world' })
  await until(() => (hmsStore.getState(selectSessionMetadata) as any)?.hello === 'world')

  const room = roomOf(others)
  connect100ms(hms, call, 'Jatin', false)
  await until(() => room.peers.length === 1)
  await expect(hmsActions.sessionStore.set('key1', 'late')).rejects.toThrow('before the call is joined')
  connect100ms(hms, call, 'Jatin')
  await until(() => room.peers.length === 2)
})

test('the room is left when leave() is called, and joined again if 100ms cannot leave', async () => {
  const { hmsActions, hmsStore } = join('Jatin')
  await hmsActions.sessionStore.observe('pins')
  const others = await roomOf(join('Ada').hmsActions).ready
  let refuse!: (why: string) => void
  ;(hmsActions as any).sdk.leave = () => new Promise((_, reject) => (refuse = reject))
  void hmsActions.leave()
  await until(() => others.peers.length === 1)
  refuse('the test refuses')
  await others.set('pins', 'new')
  await until(() => hmsStore.getState(selectSessionStore('pins')) === 'new')
})

test('a prefix is observed', async () => {
  const others = join('Ada').hmsActions.sessionStore
  await others.set('board.a', 1)
  await others.set('boards', 0)
  const { hmsActions, hmsStore } = join('Jatin')
  const all = () => hmsStore.getState(selectSessionStore()) as Record<string, unknown>
  await hmsActions.sessionStore.observe(['board.*', 'last'])
  expect(all()).toEqual({ 'board.a': 1 })
  await others.set('board.a')
  await others.set('board.b', 2)
  await until(() => all()['board.b'])
  await hmsActions.sessionStore.unobserve('board.*')
  await others.set('board.c', 3)
  await others.set('last', 4)
  await until(() => all().last)
  expect(all()).toEqual({ 'board.b': 2, last: 4 })
})

test('an error has the fields that room kits show', async () => {
  await expect(join('Ada').hmsActions.sessionStore.set('pins', 'x'.repeat(2_000))).rejects.toMatchObject({
    code: 'limit_exceeded',
    description: expect.stringContaining('2002 is more than 1024'),
    isTerminal: false,
  })
})

// docs/migrating-100ms.md shows these two.

async function pinBefore({ hmsStore, hmsActions }: ReturnType<typeof join>, message: string) {
  const pins = hmsStore.getState(selectSessionStore('pins')) ?? []
  await hmsActions.sessionStore.set('pins', [...pins, message])
}

async function pinAfter({ hmsActions }: ReturnType<typeof join>, message: string) {
  await roomOf(hmsActions).append('pins', [message])
}

test('two people pin at once: read, change, write loses one pin, and change keeps both', async () => {
  const people = [join('Jatin'), join('Ada')]
  for (const p of people) await p.hmsActions.sessionStore.observe(['pins'])
  const eachHas = (n: number) =>
    until(() => people.every(p => (p.hmsStore.getState(selectSessionStore('pins')) ?? []).length === n))

  await Promise.all(people.map((p, i) => pinBefore(p, `message ${i}`)))
  await eachHas(1)
  await people[0]!.hmsActions.sessionStore.set('pins')
  await eachHas(0)
  await Promise.all(people.map((p, i) => pinAfter(p, `message ${i}`)))
  await eachHas(2)
})
