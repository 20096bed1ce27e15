// @vitest-environment jsdom
import type { Room } from '@conclave/client'
import { act, cleanup, render } from '@testing-library/react'
import { Activity, type ReactNode, StrictMode, useEffect, useState } from 'react'
import { renderToString } from 'react-dom/server'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { type Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { createRoomHooks, type RoomProviderProps } from '../src/index.js'
import { Boundary, clusterWithTokens, read, sign, until } from './support.js'

const { RoomProvider, useClaim, useOthers, useRoom, useSelf, useStatus, useValue } = createRoomHooks()

let cluster: Cluster
beforeAll(async () => {
  cluster = await clusterWithTokens()
})
afterAll(() => cluster?.stop())

let network: Network
let room: Room
const errors = vi.spyOn(console, 'error')
beforeEach(() => {
  network = new Network()
  errors.mockReset()
})
afterEach(() => {
  cleanup()
  expect(errors.mock.calls).toEqual([])
})

const page = () => document.body.textContent
const sent = (verb: string) => network.sent.filter(frame => frame.do === verb)
const withWrongSignature = (token: string) => token.replace(/[^.]+$/, 'A'.repeat(43))

function Who() {
  room = useRoom()
  const [self] = useSelf()
  return self ? `${self.user} ${self.role}` : 'nobody'
}

type Props = RoomProviderProps<Record<string, any>>
const provider = (props: Props, children: ReactNode = <Who />, key?: string) => (
  <RoomProvider key={key} servers={cluster.servers} WebSocket={network.WebSocket} fallback="loading" {...props}>
    {children}
  </RoomProvider>
)
const app = (...args: Parameters<typeof provider>) => (
  <StrictMode>
    <Boundary>{provider(...args)}</Boundary>
  </StrictMode>
)

test.each([false, true])('after a change of the room, children see only the new one (optional: %s)', async optional => {
  const renders: string[] = []
  let mounts = 0
  function Document({ name }: { name: string }) {
    const [owner, setOwner] = useValue('owner')
    const [mount] = useState(() => ++mounts)
    renders.push(`${name} in ${useRoom().name}`)
    useEffect(() => void setOwner(name), [name, setOwner])
    return `${owner} ${useStatus()}, mount ${mount}`
  }
  const [a, b] = [`a-${optional}`, `b-${optional}`]
  const token = sign('ada')
  const { rerender } = render(provider({ room: a, token, optional }, <Document name={a} />))
  await until(() => page() === `${a} connected, mount 1`)
  rerender(provider({ room: b, token, optional }, <Document name={b} />))
  await until(() => page() === `${b} connected, mount ${optional ? 1 : 2}`)
  await until(async () => !(await read(cluster, a, 'peers')).peers.length)
  expect((await read(cluster, a, 'stores/default/keys/owner')).value).toBe(a)
  expect(new Set(renders)).toEqual(new Set([`${a} in ${a}`, `${b} in ${b}`]))
})

test.each([false, true])('children of a hidden Activity come back to an open room (optional: %s)', async optional => {
  const statuses: string[] = []
  function Child() {
    const room = useRoom()
    useEffect(() => void statuses.push(room.status), [room])
    return <Who />
  }
  const content = provider({ room: `activity-${optional}`, token: sign('ada'), optional }, <Child />)
  const { rerender } = render(<Activity mode="visible">{content}</Activity>)
  await until(() => page() === 'ada guest')
  const first = room
  rerender(<Activity mode="hidden">{content}</Activity>)
  await until(() => first.status === 'closed')
  expect(network.connections).toBe(1)
  rerender(<Activity mode="visible">{content}</Activity>)
  await until(() => page() === 'ada guest' && room !== first)
  expect(statuses).not.toContain('closed')
})

test('the token of another user joins anew, and no token leaves', async () => {
  const { rerender } = render(app({ room: 'login', token: sign('ada', 'host') }))
  await until(() => page() === 'ada host')
  rerender(app({ room: 'login', token: sign('bob') }))
  expect(page()).toBe('loading')
  await until(() => page() === 'bob guest' && room.peers.length === 1)
  rerender(app({ room: 'login', token: undefined }))
  expect(page()).toBe('loading')
  await until(() => room.status === 'closed')
})

test('another role keeps the peer, and a refreshed token sends nothing', async () => {
  const { rerender } = render(app({ room: 'roles', token: sign('ada') }))
  await until(() => page() === 'ada guest')
  const { peer } = room.self!
  rerender(app({ room: 'roles', token: sign('ada') }))
  rerender(app({ room: 'roles', token: sign('ada', 'host') }))
  await until(() => page() === 'ada host')
  expect([room.self!.peer, sent('auth').length]).toEqual([peer, 1])
})

test('a role that may not join does not keep the rights of the old token', async () => {
  const { rerender } = render(app({ room: 'demoted', token: sign('ada', 'host') }))
  await until(() => page() === 'ada host')
  errors.mockImplementation(() => undefined) // React reports what a boundary has caught
  rerender(app({ room: 'demoted', token: sign('ada', 'viewer') }))
  await until(() => page()?.startsWith('failed') && room.status === 'closed')
  errors.mockClear()
})

test('a token function is called again when tokenKey changes, and not when it is only new', async () => {
  const backend = vi.fn(sign)
  const as = (user: string, role: string) =>
    app({ room: 'function', tokenKey: `${user} ${role}`, token: () => backend(user, role) })
  const { rerender } = render(as('ada', 'guest'))
  await until(() => page() === 'ada guest')
  const first = room
  rerender(as('ada', 'guest'))
  rerender(as('ada', 'host'))
  await until(() => page() === 'ada host')
  expect([room === first, backend.mock.calls.length]).toEqual([true, 2])
  rerender(as('bob', 'guest'))
  await until(() => page() === 'bob guest')
})

test('a demotion whose token is refused does not keep the rights of the old token', async () => {
  const { rerender } = render(app({ room: 'refused', token: sign('ada', 'host') }))
  await until(() => page() === 'ada host')
  errors.mockImplementation(() => undefined) // React reports what a boundary has caught
  rerender(app({ room: 'refused', token: withWrongSignature(sign('ada')) }))
  await until(() => page()?.startsWith('failed') && room.status === 'closed')
  errors.mockClear()
})

test('a token function is called again if the token for a new tokenKey is refused', async () => {
  const token = vi.fn(() => sign('ada', 'host'))
  const { rerender } = render(app({ room: 'refused-once', token, tokenKey: 'host' }))
  await until(() => page() === 'ada host')
  token.mockImplementation(() => sign('ada')).mockReturnValueOnce(withWrongSignature(sign('ada')))
  rerender(app({ room: 'refused-once', token, tokenKey: 'guest' }))
  await until(() => page() === 'ada guest')
})

test('the tokenKey of another user joins anew, also after the room has closed', async () => {
  const as = (user: string) => app({ room: 'ended', tokenKey: user, token: () => sign(user) })
  const { rerender } = render(as('ada'))
  await until(() => page() === 'ada guest')
  await act(() => read(cluster, 'ended', '', 'DELETE'))
  await until(() => room.status === 'closed')
  rerender(as('bob'))
  await until(() => page() === 'bob guest' && room.status === 'connected')
})

test('a token that arrives after a logout is not used', async () => {
  let respond: ((token: string) => void) | undefined
  const { rerender } = render(app({ room: 'logout', token: () => new Promise(resolve => (respond = resolve)) }))
  await until(() => respond)
  rerender(app({ room: 'logout', token: undefined }))
  const late = sign('ada')
  respond!(late)
  await until(() => sent('hello').length)
  rerender(app({ room: 'logout', token: sign('bob') }))
  await until(() => page() === 'bob guest')
  expect(sent('hello').map(hello => hello.token)).not.toContain(late)
})

test('name and data follow their props, also when they change during an outage', async () => {
  const token = sign('ada')
  const as = (name: string, data?: object) => app({ room: 'self', token, name, data })
  const { rerender } = render(as('Ada', { color: 'red' }))
  await until(() => page() === 'ada guest')
  rerender(as('Ada', { color: 'red' }))
  rerender(as('Ada', { color: 'blue' }))
  await until(() => JSON.stringify(room.self?.data) === '{"color":"blue"}')
  const numbers = { id: expect.any(Number), floor: expect.any(Number) }
  expect(sent('set_self')).toEqual([{ ...numbers, do: 'set_self', data: { color: 'blue' } }])
  network.down = true
  network.cut()
  rerender(as('Ada L.'))
  network.down = false
  await until(() => room.self?.name === 'Ada L.' && room.self.data == null)
})

test.each([false, true])('the provider waits while the token is loading (optional: %s)', async optional => {
  function Early() {
    const room = useRoom()
    useEffect(() => void room.set('early', true), [room])
    return <Who />
  }
  let refused = false
  network.breakAt = frame => {
    refused ||= frame.error?.code === 'unauthenticated'
    return false
  }
  const name = `loading-${optional}`
  const { rerender } = render(app({ room: name, token: undefined, optional }, <Early />))
  await until(() => refused)
  await act(() => sleep(200)) // a provider that gives up does so now
  expect(page()).toBe(optional ? 'nobody' : 'loading')
  rerender(app({ room: name, token: sign('ada'), optional }, <Early />))
  await until(() => page() === 'ada guest' && room.allEntries().length === 1)
})

test.each([{}, { token: 'no token' }])('with the props %j, the refusal reaches the error boundary', async props => {
  errors.mockImplementation(() => undefined)
  render(app({ room: 'anonymous', ...props }))
  await until(() => page()?.startsWith('failed'))
  errors.mockClear()
})

function Seat() {
  room = useRoom()
  return `${useSelf()[0]?.user} ${useClaim('seat').mine ? 'sits' : 'stands'}`
}

test.each([
  ['string', (user: string) => sign(user)],
  ['function', (user: string) => async () => sign(user)],
])("the next page's provider keeps the seat, but only for the same user (%s)", async (kind, tokenOf) => {
  const at = (path: string, user: string) => app({ room: `pages-${kind}`, token: tokenOf(user) }, <Seat />, path)
  const { rerender } = render(at('/lobby', 'ada'))
  await until(() => page() === 'ada stands')
  await act(() => room.claim('seat').take())
  rerender(at('/game', 'ada'))
  await until(() => page() !== 'loading')
  expect([page(), network.connections]).toEqual(['ada sits', 1])
  rerender(at('/lobby', 'bob'))
  await until(() => page() !== 'loading')
  expect(page()).toBe('bob stands')
})

test('after a tab was closed and opened again, useOthers does not show the person to herself', async () => {
  const closedTab = new Network()
  render(app({ room: 'reopened', token: sign('ada'), WebSocket: closedTab.WebSocket }))
  await until(() => page() === 'ada guest')
  closedTab.down = true
  closedTab.cut()
  function Others() {
    room = useRoom()
    return `, others: ${useOthers().length}`
  }
  render(app({ room: 'reopened', token: sign('ada') }, <Others />))
  await until(() => page()?.includes('others') && room.peers.some(peer => peer.state === 'detached'))
  expect(page()).toContain('others: 0')
})

test('the HTML of optional children is hydrated, and they keep their room', async () => {
  const rooms = new Set<Room>()
  function Title() {
    const room = useRoom()
    useEffect(() => void rooms.add(room), [room])
    return <h1>{`${useValue('title')[0]} ${useStatus()}`}</h1>
  }
  const content = app({ room: 'ssr', token: sign('ada'), optional: true, defaults: { title: 'Untitled' } }, <Title />)
  const container = document.body.appendChild(document.createElement('div'))
  vi.stubGlobal('document', undefined)
  const html = renderToString(content)
  vi.unstubAllGlobals()
  expect(html).toBe('<h1>Untitled connecting</h1>')
  container.innerHTML = html
  const heading = container.firstChild
  render(content, { container, hydrate: true })
  await until(() => page() === 'Untitled connected')
  expect([container.firstChild === heading, rooms.size, network.connections]).toEqual([true, 1, 1])
})
