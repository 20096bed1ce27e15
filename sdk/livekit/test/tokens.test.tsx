// @vitest-environment jsdom
import { createHmac } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ConclaveError } from '@conclave/client'
import { RoomContext, useSession } from '@livekit/components-react'
import { act, cleanup, render, screen } from '@testing-library/react'
import { ConnectionState, Room, TokenSource } from 'livekit-client'
import type { VideoGrant } from 'livekit-server-sdk'
import { Component, type ReactNode, StrictMode } from 'react'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { createLiveKitHooks } from '../src/index.js'

const { ConclaveRoom, useLiveKit, useOthers, useRoom, useSelf } = createLiveKitHooks<{ pinned?: string }>()

const dir = mkdtempSync(join(tmpdir(), 'conclave-tokens-'))
const secret = 'a secret of the test, 32 bytes or more'

let cluster: Cluster
beforeAll(async () => {
  writeFileSync(join(dir, 'secret'), secret)
  writeFileSync(join(dir, 'keys.yaml'), 'keys: [{id: APIconclave, secret_file: secret, format: livekit}]')
  cluster = await Cluster.start(['--auth', 'jwt', '--keys', join(dir, 'keys.yaml')])
})
afterAll(async () => {
  await sleep(1_100) // a RoomProvider leaves its room one second after it was unmounted, and needs the page for it
  await cluster?.stop()
  rmSync(dir, { recursive: true, force: true })
})

const warnings = vi.spyOn(console, 'error')
beforeEach(() => warnings.mockClear())
afterEach(cleanup)

/** Makes an access token as LiveKit's SDK does, but at once. */
function sign(sub: string, video: VideoGrant, name?: string) {
  const claims = { iss: 'APIconclave', sub, video, name, exp: Math.floor(Date.now() / 1000) + 600 }
  const text = [{ alg: 'HS256' }, claims].map(p => Buffer.from(JSON.stringify(p)).toString('base64url')).join('.')
  return `${text}.${createHmac('sha256', secret).update(text).digest('base64url')}`
}

const inOffice: VideoGrant = { roomJoin: true, room: 'Büro 1' }

/** Waits until something holds, in steps that React sees. */
async function until(what: () => unknown) {
  while (!what()) await act(() => sleep(10))
}
const text = () => screen.queryByTestId('state')?.textContent

function State() {
  const [self] = useSelf()
  return <b data-testid="state">{`${useRoom().name}: ${self?.name} ${self?.ref} and ${useOthers().length}`}</b>
}

class Boundary extends Component<{ children: ReactNode }, { error?: Error }> {
  override state: { error?: Error } = {}
  static getDerivedStateFromError = (error: Error) => ({ error })
  override render = () =>
    this.state.error ? <b data-testid="state">{String(this.state.error)}</b> : this.props.children
}

type Props = Parameters<typeof ConclaveRoom>[0]
const show = (props: Pick<Props, 'token' | 'tokenOptions' | 'tokenKey'>) => (
  <StrictMode>
    <Boundary>
      <ConclaveRoom {...props} servers={cluster.servers} WebSocket={new Network().WebSocket} fallback="Joining…">
        <State />
      </ConclaveRoom>
    </Boundary>
  </StrictMode>
)

test('the token says which room to join, and as whom', async () => {
  const ada = sign('ada', inOffice, 'Ada Lovelace')
  const { rerender, container } = render(show({ token: undefined }))
  expect(container.textContent).toBe('Joining…')
  rerender(show({ token: ada }))
  await until(() => text() === 'Büro 1: Ada Lovelace ada and 0')
  rerender(show({ token: sign('ada', { ...inOffice, room: 'Büro 2' }, 'Ada Lovelace') }))
  await until(() => text() === 'Büro 2: Ada Lovelace ada and 0')
  expect(warnings.mock.calls).toEqual([])
})

test('a function and the token sources of LiveKit give the token', async () => {
  const bob = sign('bob', inOffice, 'Bob')
  const { unmount } = render(show({ token: async () => bob }))
  await until(() => text()?.startsWith('Büro 1: Bob bob'))
  unmount()
  const fixed = TokenSource.literal({ serverUrl: 'ws://x', participantToken: bob })
  const second = render(show({ token: fixed }))
  await until(() => text()?.startsWith('Büro 1: Bob bob'))
  second.unmount()
  const custom = TokenSource.custom(({ roomName, participantIdentity }) => ({
    serverUrl: 'ws://x',
    participantToken: sign(participantIdentity!, { ...inOffice, room: roomName }),
  }))
  const { rerender } = render(show({ token: custom, tokenOptions: { roomName: 'r1', participantIdentity: 'eve' } }))
  await until(() => text() === 'r1: undefined eve and 0')
  rerender(show({ token: custom, tokenOptions: { roomName: 'r2', participantIdentity: 'eve' } }))
  await until(() => text() === 'r2: undefined eve and 0')
  expect(warnings.mock.calls).toEqual([])
})

test('somebody who may publish nothing watches', async () => {
  const hall = { ...inOffice, room: 'hall' }
  render(show({ token: sign('ada', { ...hall, canPublish: false, canPublishData: true }) }))
  await until(() => text() === 'hall: undefined ada and 0')
  cleanup()
  render(show({ token: sign('tom', { ...hall, canPublish: false }) }))
  await until(() => text()?.startsWith('hall: undefined undefined'))
  expect(warnings.mock.calls).toEqual([])
})

test('a token that is for no room is an error that says so', async () => {
  warnings.mockImplementation(() => undefined) // React reports the errors, too
  const { unmount } = render(show({ token: 'abc' }))
  expect(text()).toContain('this is not an access token of LiveKit')
  unmount()
  const second = render(show({ token: sign('ada', { roomJoin: true }) }))
  expect(text()).toContain('it is for no room')
  second.unmount()
  render(show({ token: () => Promise.reject(new Error('the backend is away')) }))
  await until(() => text()?.includes('the backend is away'))
  warnings.mockReset()
})

test('peers and participants find each other', async () => {
  const room = new Room()
  Object.assign(room.localParticipant, { identity: 'ada' })
  let match!: ReturnType<typeof useLiveKit>
  let me: string | undefined
  function Match() {
    match = useLiveKit()
    me = useSelf()[0]?.peer
    return null
  }
  render(
    <RoomContext.Provider value={room}>
      <ConclaveRoom token={sign('ada', inOffice)} servers={cluster.servers} WebSocket={new Network().WebSocket}>
        <Match />
      </ConclaveRoom>
    </RoomContext.Provider>,
  )
  await until(() => me)
  expect(match.participantOf(me)).toBe(room.localParticipant)
  expect(match.participantOf(match.peerOf(room.localParticipant))).toBe(room.localParticipant)
  expect(match.peerOf(room.localParticipant)?.peer).toBe(me)
  expect([match.participantOf(undefined), match.participantOf('p0'), match.peerOf(undefined)]).toEqual([
    undefined,
    undefined,
    undefined,
  ])
  expect(warnings.mock.calls).toEqual([])
})

test.each(['inside', 'outside'])('%s of its context, the room follows useSession to the next call', async where => {
  let calls = 0
  const source = TokenSource.custom(() => ({
    serverUrl: 'ws://127.0.0.1:1',
    participantToken: sign('ada', { ...inOffice, room: `${where} ${++calls}` }),
  }))
  const room = new Room()
  room.prepareConnection = async () => undefined
  const content = <RoomContext.Provider value={room}>{show({ token: source })}</RoomContext.Provider>
  let session!: ReturnType<typeof useSession>
  function App() {
    session = useSession(source, { room })
    return where === 'inside' ? content : show({ token: source })
  }
  render(<App />)
  await until(() => text()?.startsWith(`${where} 1:`))
  await act(() => session.end())
  await act(async () => {
    await source.fetch({}) // as `start` does, before LiveKit's server lets it in
    room.state = ConnectionState.Connected
    room.emit('connectionStateChanged', room.state)
    room.emit('connected')
  })
  await until(() => text()?.startsWith(`${where} 2:`))
  expect(calls).toBe(2)
})

test('another token source is another room', async () => {
  const source = (room: string) =>
    TokenSource.literal({ serverUrl: 'ws://x', participantToken: sign('ada', { ...inOffice, room }) })
  const { rerender } = render(show({ token: source('one') }))
  await until(() => text()?.startsWith('one:'))
  rerender(show({ token: source('two') }))
  await until(() => text()?.startsWith('two:'))
})

function Role() {
  const room = useRoom()
  const [self] = useSelf()
  return <b data-testid="state">{`${room.name}: ${self ? `${self.name} ${self.role}` : 'observer'}`}</b>
}

const inCall = (call: Room, props: Pick<Props, 'token' | 'tokenKey'>, WebSocket = new Network().WebSocket) => (
  <StrictMode>
    <RoomContext.Provider value={call}>
      <ConclaveRoom {...props} servers={cluster.servers} WebSocket={WebSocket} fallback={error => error?.message}>
        <Role />
      </ConclaveRoom>
    </RoomContext.Provider>
  </StrictMode>
)

test.each(['string', 'function'])('promotions, demotions and names follow the token (%s)', async kind => {
  const call = new Room()
  const room = `rights ${kind}`
  const as = (name: string, grant: VideoGrant) => {
    const token = sign('ada', { roomJoin: true, room, ...grant }, name)
    return inCall(call, kind === 'string' ? { token } : { token: () => token, tokenKey: token })
  }
  const { rerender } = render(as('Ada', { canPublish: false }))
  await until(() => text() === `${room}: observer`)
  rerender(as('Ada', {}))
  await until(() => text() === `${room}: Ada guest`)
  rerender(as('Ada L.', { roomAdmin: true }))
  await until(() => text() === `${room}: Ada L. host`)
  rerender(as('Ada L.', { canPublish: false }))
  await until(() => text() === `${room}: observer`)
  expect(warnings.mock.calls).toEqual([])
})

test('the token function is asked again when LiveKit changes the permissions', async () => {
  const call = new Room()
  let canPublish = false
  render(inCall(call, { token: () => sign('ada', { roomJoin: true, room: 'stage', canPublish }, 'Ada') }))
  await until(() => text() === 'stage: observer')
  canPublish = true
  act(() => void call.emit('participantPermissionsChanged', undefined, call.localParticipant))
  await until(() => text() === 'stage: Ada guest')
})

test("the room follows LiveKit's move of the participant", async () => {
  const call = new Room()
  const tokenFor = (room: string) => sign('ada', { roomJoin: true, room }, 'Ada')
  /** Passes a move to LiveKit's client as its signal connection does. */
  const move = (name: string, token: string) => {
    const { client } = (call as any).engine
    client.emit('tokenRefresh', token)
    client.emit('roomMoved', { room: { name }, otherParticipants: [] })
  }
  ;(call as any).engine.setupSignalClientCallbacks()
  const { rerender, container } = render(inCall(call, { token: tokenFor('plenary') }))
  await until(() => text() === 'plenary: Ada guest')
  act(() => move('breakout', tokenFor('breakout')))
  await until(() => text() === 'breakout: Ada guest')
  act(() => move('plenary', tokenFor('plenary')))
  await until(() => text() === 'plenary: Ada guest')
  act(() => move('nowhere', tokenFor('elsewhere')))
  await until(() => container.textContent?.includes('moved the participant to "nowhere"'))
  rerender(inCall(call, { token: tokenFor('next call') }))
  await until(() => text() === 'next call: Ada guest')
  expect(warnings.mock.calls).toEqual([])
})

test('an error page from the token route is retried', async () => {
  const responses = ['<h1>502 Bad Gateway</h1>', '<h1>502 Bad Gateway</h1>', '<h1>502 Bad Gateway</h1>']
  render(show({ token: () => responses.pop() ?? sign('ada', { ...inOffice, room: 'retried' }) }))
  await until(() => text())
  expect(text()).toBe('retried: undefined ada and 0')
})

test('a function that throws forbidden is not asked again', async () => {
  const token = vi.fn(() => Promise.reject(new ConclaveError('forbidden', 'The call is over.')))
  render(show({ token }))
  const callsOfMount = token.mock.calls.length // StrictMode mounts twice
  await until(() => text() === 'ConclaveError: The call is over.')
  expect(token).toHaveBeenCalledTimes(callsOfMount)
})
