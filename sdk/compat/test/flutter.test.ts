import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { joinRoom } from '@conclave/client'
import { expect, inject, test, vi } from 'vitest'
import WebSocket from 'ws'
import { deadServer } from '../../test/cluster.js'
import { HMSException, HMSSDK, type HMSSessionStore, type Socket } from '../flutter/session_store.js'
import { until } from './until.js'

/** Somebody who joins, with all frames of the connection as the page writes them. */
async function participant(room: string, userName: string) {
  const frames: string[] = []
  const sockets: WebSocket[] = []
  const network = { down: false }
  let store: HMSSessionStore | undefined
  const sdk = new HMSSDK(
    inject('servers'),
    { onSessionStoreAvailable: ({ hmsSessionStore }) => (store = hmsSessionStore) },
    url => {
      const socket = new WebSocket(network.down ? deadServer.replace('http', 'ws') : url)
      sockets.push(socket)
      const send = socket.send.bind(socket)
      socket.send = (text: any) => {
        frames.push(`> ${text}`)
        send(text)
      }
      socket.on('message', text => frames.push(`< ${text}`))
      return socket as any
    },
  )
  sdk.join({ room, userName })
  await until(() => store)
  return { sdk, store: store!, frames, network, cut: () => sockets.at(-1)!.terminate() }
}

test("each method of 100ms's Dart API, with the frames that the page shows", async () => {
  const room = `flutter ${Date.now()}`
  const { sdk, store, frames, cut } = await participant(room, 'Ada')
  const changes: string[] = []
  const results: unknown[] = []
  const meeting = {
    onKeyChanged: ({ key, value }: { key: string; value: string | null }) => changes.push(`${key}: ${value}`),
    onSuccess: (e: any) => results.push(e.arguments),
    onException: (e: any) => results.push(e.hmsException),
  }
  await store.addKeyChangeListener({ keys: ['spotlight', 'pins'], hmsKeyChangeListener: meeting })
  expect(changes.splice(0)).toEqual(['spotlight: null', 'pins: null'])

  await store.setSessionMetadataForKey({ key: 'spotlight', data: 'track-1', hmsActionResultListener: meeting })
  await store.setSessionMetadataForKey({ key: '', data: 'track-1', hmsActionResultListener: meeting })
  expect(results).toEqual([{ key: 'spotlight', data: 'track-1' }, expect.any(HMSException)])
  await store.setSessionMetadataForKey({ key: 'spotlight', data: null })
  expect(await store.getSessionMetadataForKey({ key: 'spotlight' })).toBeNull()
  await store.append({ key: 'pins', item: 'hello' })
  expect(changes.splice(0)).toEqual(['spotlight: track-1', 'spotlight: null', 'pins: ["hello"]'])

  const other = await joinRoom(room, { servers: inject('servers'), WebSocket: WebSocket as any })
  cut()
  await other.set('spotlight', 'track-2')
  await until(() => changes.length)
  expect(changes.splice(0)).toEqual(['spotlight: track-2'])
  expect(other.peers).toHaveLength(2)
  sdk.wake()
  await until(() => frames.some(f => /"ok":\{(?!.*"session").*"now"/.test(f)))
  await store.removeKeyChangeListener({ hmsKeyChangeListener: meeting })
  await sdk.leave()
  await until(() => other.peers.length === 1)
  await other.leave()
  expect(changes).toEqual([])

  const page = readFileSync(join(import.meta.dirname, '../../../docs/migrating-flutter.md'), 'utf8')
  const shown = page.split('\n').filter(l => /^[<>] \{/.test(l))
  expect(shown.length).toBeGreaterThan(15)
  let at = 0
  for (const line of shown) {
    // A slow answer makes the model ping, which takes an id.
    const anyId = line.replace(/"id":\d+/, '"id":…')
    const form = new RegExp(`^${anyId.replace(/[^\w\s…]/g, '\\$&').replaceAll('…', '.*')}$`)
    const found = frames.findIndex((f, i) => i >= at && form.test(f))
    expect(found, `${line}\nis not among\n${frames.slice(at).join('\n')}`).toBeGreaterThanOrEqual(0)
    at = found + 1
  }
})

test('if the session ends while the app is away, it joins the next one', async () => {
  const { sdk, store, network, cut } = await participant('flutter ends', 'Ada')
  await store.setSessionMetadataForKey({ key: 'spotlight', data: 'track-1' })
  const changes: unknown[] = []
  const listener = { onKeyChanged: (e: { value: string | null }) => changes.push(e.value) }
  await store.addKeyChangeListener({ keys: ['spotlight'], hmsKeyChangeListener: listener })
  network.down = true
  cut()
  await fetch(`${inject('servers')[0]}/v1/rooms/flutter%20ends`, { method: 'DELETE' })
  network.down = false
  await until(() => changes.at(-1) === null)
  await store.setSessionMetadataForKey({ key: 'spotlight', data: 'track-2' })
  expect(await store.getSessionMetadataForKey({ key: 'spotlight' })).toBe('track-2')
  await sdk.leave()
})

test('people pin at once: read, change, write loses pins, and append keeps all', async () => {
  const room = `flutter pins ${Date.now()}`
  const people = await Promise.all(['Ada', 'Bob', 'Eve'].map(name => participant(room, name)))
  const get = (store: HMSSessionStore) => store.getSessionMetadataForKey({ key: 'pins' }) as Promise<string | null>
  const pinAll = async (pin: (store: HMSSessionStore, item: string) => Promise<unknown>) => {
    await people[0]!.store.setSessionMetadataForKey({ key: 'pins', data: null })
    await Promise.all(people.map(({ store }, i) => pin(store, `message ${i}`)))
    return JSON.parse((await get(people[0]!.store))!).length
  }
  const before = async (store: HMSSessionStore, item: string) => {
    const pins = JSON.parse((await get(store)) ?? '[]')
    await store.setSessionMetadataForKey({ key: 'pins', data: JSON.stringify([...pins, item]) })
  }
  await until(async () => (await pinAll(before)) < 3)
  for (let i = 0; i < 10; i++) expect(await pinAll((store, item) => store.append({ key: 'pins', item }))).toBe(3)
  await Promise.all(people.map(p => p.sdk.leave()))
})

test('a silent network is noticed, and nothing waits for ever', async ({ onTestFinished }) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const done: unknown[] = []
  let socket!: Socket
  const sdk = new HMSSDK(['http://n1'], { onSessionStoreAvailable() {} }, () => {
    done.push('connect')
    const listeners = { onopen: null, onmessage: null, onclose: null, onerror: null }
    return (socket = { ...listeners, send: text => done.push(JSON.parse(text).do), close: code => done.push(code) })
  })
  sdk.join({ room: 'r', userName: 'Ada' })
  socket.onopen!({})
  socket.onmessage!({ data: '{"id":1,"ok":{"session":"s","ping_ms":20000}}' })
  vi.advanceTimersByTime(26_000)
  expect(done.splice(0)).toEqual(['connect', 'hello', 'ping', 4000, 'connect'])
  const answer = sdk.request({ do: 'get', key: 'k' })
  vi.advanceTimersByTime(10_000)
  expect([done, (await answer).error.code]).toEqual([[4000, 'connect'], 'unknown_outcome'])
  await sdk.leave()
  expect(vi.getTimerCount()).toBe(0)
})
