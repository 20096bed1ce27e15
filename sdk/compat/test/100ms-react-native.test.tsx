// @vitest-environment jsdom
// The samples follow 100ms's pages "Session Store" and "Session Metadata" for React Native. What these leave out, `…`
// and `dispatch`, is filled in.
import { roomOf } from '@conclave/compat/100ms-react-native'
import {
  HMSSDK,
  type HMSMessage,
  type HMSSessionStore,
  HMSUpdateListenerActions,
} from '@conclave/compat/100ms-react-native'
import { renderHook } from '@testing-library/react'
import React from 'react'
import { DeviceEventEmitter, NativeModules } from 'react-native'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { until } from './until.js'

const people: HMSSDK[] = []
afterEach(() => Promise.all(people.splice(0).map(p => p.leave())))

let authToken: string
beforeEach(({ task }) => (authToken = task.name))

/** Builds the SDK, joins the call, and gives the session store that 100ms's event has. */
async function join(username: string) {
  const hmsInstance = await HMSSDK.build()
  people.push(hmsInstance)
  const available = new Promise<HMSSessionStore>(done => {
    const onSessionStoreAvailableListener = (data: { sessionStore: HMSSessionStore }) => done(data.sessionStore)
    hmsInstance.addEventListener(HMSUpdateListenerActions.ON_SESSION_STORE_AVAILABLE, onSessionStoreAvailableListener)
  })
  await hmsInstance.join({ authToken, username })
  return { hmsInstance, hmsSessionStore: await available }
}

test('pin a message, clear it with null, and store a serialised object', async () => {
  const { hmsSessionStore } = await join('Jatin')
  const { hmsSessionStore: others } = await join('Ada')

  const messageToPin = 'Jatin Nagar: hello world'
  await hmsSessionStore.set(
    messageToPin, // Value for `pinnedMessage` key
    'pinnedMessage', // key
  )
  expect(await others.get('pinnedMessage')).toBe(messageToPin)

  await hmsSessionStore.set(
    null, // Value for `pinnedMessage` key
    'pinnedMessage', // key
  )
  const pinnedMessage = (await others.get('pinnedMessage')) as string | null | undefined
  expect(pinnedMessage).toBeNull()

  const config = { adminName: 'Jatin Nagar' }
  const serializedConfig = JSON.stringify(config)
  expect(await hmsSessionStore.set(serializedConfig, 'pinnedMessage')).toEqual({ success: true })
  expect(await others.get('pinnedMessage')).toBe(serializedConfig)
})

test('listen to several keys, with their initial values, until an effect is cleaned up', async () => {
  const { hmsSessionStore } = await join('Jatin')
  const { hmsSessionStore: others } = await join('Ada')
  await others.set('track-1', 'spotlight')

  const seen: [string, unknown][] = []
  const { unmount } = renderHook(() => {
    // biome-ignore lint/correctness/useExhaustiveDependencies: in an app, the store is a value of the component
    React.useEffect(() => {
      // `subscription` for this particular key change listener
      const subscription = hmsSessionStore.addKeyChangeListener(['spotlight', 'pinnedMessage'], (error, data) => {
        if (error !== null) {
          throw new Error(error)
        }
        if (data !== null) seen.push([data.key, data.value])
      })

      return () => {
        // call `remove` method on above `subscription` to remove key change listener
        subscription.remove()
        subscription.remove()
      }
    }, [hmsSessionStore])
  })
  const last = (key: string) => seen.findLast(([k]) => k === key)?.[1]
  await until(() => last('spotlight') === 'track-1' && last('pinnedMessage') === null)

  await others.set(null, 'spotlight') // off
  await hmsSessionStore.set('mine', 'pinnedMessage')
  await until(() => last('spotlight') === null && last('pinnedMessage') === 'mine')

  unmount()
  await others.set('track-2', 'spotlight')
  expect(await hmsSessionStore.get('spotlight')).toBe('track-2')
  expect(last('spotlight')).toBeNull()
})

test('what cannot be listened to or written is said', async () => {
  const { hmsInstance, hmsSessionStore } = await join('Jatin')
  const errors: unknown[] = []
  hmsSessionStore.addKeyChangeListener(['ok', '*'], (error, data) => error && errors.push(error, data))
  await until(() => errors.length)
  expect(errors).toEqual(['"*" is not the name of a key', null])
  await expect(hmsSessionStore.set('x', '')).rejects.toMatchObject({ code: 'bad_request' })
  await hmsInstance.leave()
  await expect(hmsSessionStore.set('x', 'key')).rejects.toThrow()
  expect(() => roomOf(hmsInstance)).toThrow('before the call is joined')
})

test('session metadata is there for others when the broadcast message comes', async () => {
  const { hmsInstance: peerA } = await join('Jatin')
  const { hmsInstance } = await join('Ada')

  const got = new Promise<string | null>(done => {
    const onMessageListener = async (message: HMSMessage) => {
      if (message.type === 'metadata') {
        const metadata: string | null = await hmsInstance.getSessionMetaData()
        done(metadata)
      }
    }
    hmsInstance.addEventListener(HMSUpdateListenerActions.ON_MESSAGE, onMessageListener)
  })

  const metadata = '{"pinned":"hello"}'
  await peerA.setSessionMetaData(metadata)
  await peerA.sendBroadcastMessage('refresh', 'metadata') // 'metadata' is the message type
  expect(await got).toBe(metadata)
})

test('the rest of the SDK is that of 100ms, and the store ends with the call', async () => {
  const { hmsInstance } = await join('Jatin')
  const { hmsInstance: other } = await join('Ada')
  await hmsInstance.changeName('Jay')
  expect(NativeModules.HMSManager.calls).toContainEqual(['changeName', expect.objectContaining({ name: 'Jay' })])

  const room = roomOf(other)
  await until(() => room.peers.length === 2)
  const removed = new Promise(done => hmsInstance.addEventListener(HMSUpdateListenerActions.ON_REMOVED_FROM_ROOM, done))
  DeviceEventEmitter.emit('ON_REMOVED_FROM_ROOM', { id: hmsInstance.id, reason: 'late', roomEnded: false })
  expect(await removed).toMatchObject({ reason: 'late' })
  await until(() => room.peers.length === 1)

  // The connection dies while the app is in the background.
  const awake = vi.spyOn(room, 'wake')
  DeviceEventEmitter.emit('AppState change', 'background')
  expect(awake).not.toHaveBeenCalled()
  DeviceEventEmitter.emit('AppState change', 'active')
  expect(awake).toHaveBeenCalled()

  let again = 0
  hmsInstance.removeAllListeners()
  hmsInstance.addEventListener(HMSUpdateListenerActions.ON_SESSION_STORE_AVAILABLE, () => again++)
  await hmsInstance.join({ authToken, username: 'Jatin' })
  await until(() => again && room.peers.length === 2)
  await hmsInstance.destroy()
  await until(() => room.peers.length === 1)
})

test('a room kit keeps the store in Redux, listens to a prefix, shows errors and leaves', async () => {
  const { hmsInstance, hmsSessionStore } = await join('Jatin')
  expect([JSON.stringify(Object.freeze(hmsSessionStore)), Object.keys(hmsSessionStore)]).toEqual(['{}', []])
  const seen: unknown[] = []
  hmsSessionStore.addKeyChangeListener(['board.*'], (error, data) => seen.push(error ?? data))
  await hmsSessionStore.set(1, 'board.a')
  await hmsSessionStore.set(null, 'board.a')
  expect(seen).toEqual([1, null].map(value => ({ key: 'board.a', value })))
  await expect(hmsSessionStore.set('x'.repeat(2_000), 'pins')).rejects.toHaveProperty('description')
  void hmsInstance.leave()
  expect(() => roomOf(hmsInstance)).toThrow('after it was left')
})

// docs/migrating-100ms.md shows these two.

async function pinBefore(hmsSessionStore: HMSSessionStore, message: string) {
  const pins = ((await hmsSessionStore.get('pins')) ?? []) as string[]
  await hmsSessionStore.set([...pins, message], 'pins')
}

async function pinAfter(hmsSessionStore: HMSSessionStore, message: string) {
  await roomOf(hmsSessionStore).append('pins', [message])
}

test('people pin at once: read, change, write loses pins, and change keeps all', async () => {
  const people = [await join('Jatin'), await join('Ada'), await join('Bob')]
  const pinAll = async (pin: typeof pinBefore) => {
    await people[0]!.hmsSessionStore.set(null, 'pins')
    await Promise.all(people.map(({ hmsSessionStore }, i) => pin(hmsSessionStore, `message ${i}`)))
    return ((await people[0]!.hmsSessionStore.get('pins')) as string[]).length
  }
  await until(async () => (await pinAll(pinBefore)) < 3)
  for (let i = 0; i < 10; i++) expect(await pinAll(pinAfter)).toBe(3)
})
