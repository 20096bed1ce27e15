// @vitest-environment jsdom
import { joinRoom, type Room } from '@conclave/client'
import { act, cleanup, fireEvent, render, screen } from '@testing-library/react'
import { type ReactNode, StrictMode } from 'react'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { createRoomHooks, DELETE } from '../src/index.js'
import { until } from './support.js'

const { RoomProvider, useEditLock, useLock, useRoom, useSaving, useSelect, useValue } = createRoomHooks()

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster?.stop())
afterEach(cleanup)

let room: Room
let edit: ReturnType<typeof useEditLock>

function Note() {
  edit = useEditLock('note')
  return <input {...edit.field} />
}

function Joined({ children }: { children: ReactNode }) {
  room = useRoom()
  return <main>{children}</main>
}

/** Renders Ada's page, and joins Bob without one. */
async function start(name: string, children: ReactNode = <Note />, grace = 60_000) {
  const network = new Network()
  const bob = await joinRoom(name, { servers: cluster.servers, WebSocket: new Network().WebSocket, grace })
  onTestFinished(() => bob.leave())
  const page = (content: ReactNode) => (
    <StrictMode>
      <RoomProvider room={name} servers={cluster.servers} WebSocket={network.WebSocket} token={undefined}>
        <Joined>{content}</Joined>
      </RoomProvider>
    </StrictMode>
  )
  const { rerender } = render(page(children))
  await until(() => screen.queryByRole('main')) // these servers need no token, so the provider waits for none
  const disconnect = async () => {
    network.down = true
    network.cut()
    await until(() => room.status === 'reconnecting')
  }
  return { bob, network, disconnect, show: (content: ReactNode) => rerender(page(content)) }
}

const input = () => screen.getByRole<HTMLInputElement>('textbox')
const type = (value: string) => fireEvent.change(input(), { target: { value } })

test.each(['blur', 'unmount'])('pasted text is saved after a %s that comes before the lock', async how => {
  const { bob, show } = await start(`paste-${how}`)
  fireEvent.focus(input())
  type('pasted')
  if (how === 'blur') fireEvent.blur(input())
  else show(null)
  await until(() => bob.get('note') === 'pasted' && !bob.lockOf('note'))
  expect(edit.rejected).toBeUndefined()
})

test('text typed during an outage that outlasts the wait for the lock is saved', async () => {
  const { bob, network, disconnect } = await start('outage')
  await disconnect()
  fireEvent.focus(input())
  type('offline')
  await act(() => sleep(2_700)) // longer than a wait for the lock without a connection
  fireEvent.blur(input())
  expect([input().value, edit.rejected]).toEqual(['offline', undefined])
  network.down = false
  await until(() => bob.get('note') === 'offline' && !bob.lockOf('note'))
})

test.each([
  { name: 'is saved if nobody else has edited', bobs: undefined, saved: 'first, second', rejected: undefined },
  { name: "does not overwrite another's text", bobs: 'by Bob', saved: 'by Bob', rejected: 'first, second' },
])('after the lock was lost in an outage, the draft $name', async ({ bobs, saved, rejected }) => {
  const { bob, network, disconnect } = await start(`lost-${!bobs}`, <Note />, 1_500)
  fireEvent.focus(input())
  type('first')
  await until(() => bob.get('note') === 'first')
  await disconnect()
  type('first, second')
  await until(() => !bob.lockOf('note') && !edit.mine)
  if (bobs) await bob.set('note', bobs)
  expect(input().value).toBe('first, second')
  network.down = false
  await until(() => bob.get('note') === saved && input().value === saved && edit.rejected === rejected)
  fireEvent.blur(input())
  await until(() => !bob.lockOf('note'))
  expect(bob.get('note')).toBe(saved)
})

test('text that is typed while another holds the lock is rejected', async () => {
  const { bob } = await start('held')
  await bob.lock('note', async () => {
    fireEvent.focus(input())
    type('too late')
    await until(() => edit.rejected === 'too late' && input().value === '' && input().readOnly)
  })
})

test('an updater that returns DELETE deletes the key', async () => {
  function Pin() {
    const [pin, setPin] = useValue('pin')
    return <input type="checkbox" checked={!!pin} onChange={() => setPin((p: string) => (p === 'a' ? DELETE : 'a'))} />
  }
  const { bob } = await start('toggle', <Pin />)
  fireEvent.click(screen.getByRole('checkbox'))
  await until(() => bob.get('pin') === 'a')
  fireEvent.click(screen.getByRole('checkbox'))
  await until(() => !bob.allEntries().length)
})

class Counter {
  readonly unit = 'items'
  readonly #count: number
  constructor(count: number) {
    this.#count = count
  }
  get count() {
    return this.#count
  }
}

test.each<[string, (n: number) => any, (selected: any) => number, boolean]>([
  ['Set', n => new Set([n]), set => [...set][0], true],
  ['Map', n => new Map([['n', n]]), map => map.get('n'), true],
  ['Date', n => new Date(n), date => date.getTime(), true],
  ['class with private fields', n => new Counter(n), counter => counter.count, false],
])('useSelect follows a %s', async (kind, wrap, unwrap, comparable) => {
  const selected = new Set<unknown>()
  function Selection() {
    const value = useSelect(state => wrap(state.n ?? 0))
    selected.add(value)
    return unwrap(value)
  }
  const { bob } = await start(`select-${kind}`, <Selection />)
  await bob.set('n', 1)
  await until(() => document.body.textContent === '1')
  const before = selected.size
  await bob.set('other', true)
  await until(() => room.get('other'))
  if (comparable) expect(selected.size).toBe(before)
})

test('useLock reports a lost lock without waiting for the response to its release', async () => {
  let stage!: ReturnType<typeof useLock>
  function Stage() {
    stage = useLock('stage')
    return null
  }
  const { network } = await start('lost-lock', <Stage />)
  // The connection stays healthy, but the release never reaches the servers.
  const { send } = network.WebSocket.prototype
  network.WebSocket.prototype.send = function (text: string) {
    if (!text.includes('"release"')) send.call(this, text)
  }
  onTestFinished(() => {
    network.WebSocket.prototype.send = send
    network.cut()
  })
  await act(() => stage.take())
  await until(() => stage.mine)
  const url = `${cluster.servers[0]}/v1/rooms/lost-lock/locks/default/stage?break=true`
  expect((await act(() => fetch(url, { method: 'DELETE' }))).ok).toBe(true)
  await until(() => !stage.mine)
  expect(await act(() => stage.take({ wait: 0 }))).toBe(false)
})

test('an edited text keeps its deadline', async () => {
  const { bob } = await start('deadline')
  await act(() => bob.set('note', 'old', { ttl: 600_000 }))
  const { expires_at } = bob.entries('note')[0]!
  await until(() => input().value === 'old')
  type('new')
  await until(() => bob.get('note') === 'new')
  expect(bob.entries('note')).toMatchObject([{ expires_at }])
})

test('a draft counts as unsaved, also without its field, until it is saved or rejected', async () => {
  const Saving = () => <p>{useSaving() ? 'saving' : 'saved'}</p>
  const page = (withField: boolean) => [<Saving key="saving" />, withField && <Note key="note" />]
  const { bob, network, disconnect, show } = await start('draft-is-unsaved', page(true))
  for (const isOverwritten of [false, true]) {
    show(page(true))
    await disconnect()
    type(`draft ${isOverwritten}`)
    await until(() => screen.queryByText('saving'))
    show(page(false))
    if (isOverwritten) await bob.set('note', 'from Bob')
    expect(room.saving).toBe(true)
    network.down = false
    await until(() => screen.queryByText('saved'))
    expect(await bob.read('note')).toBe(isOverwritten ? 'from Bob' : 'draft false')
  }
})

test("the setter of useValue has its own deadline, or else the provider's", async () => {
  const network = new Network()
  const setters: ((value: number) => Promise<void>)[] = []
  function Values() {
    setters[0] = useValue('hasty')[1]
    setters[1] = useValue('patient', { deadline: Infinity })[1]
    return null
  }
  render(
    <RoomProvider room="deadlines" servers={cluster.servers} WebSocket={network.WebSocket} deadline={20}>
      <Joined><Values /></Joined>
    </RoomProvider>,
  )
  await until(() => screen.queryByRole('main'))
  network.down = true
  network.cut()
  await until(() => room.status === 'reconnecting')
  const outcomes: unknown[] = []
  act(() => {
    for (const set of setters) set(1).then(() => outcomes.push('saved'), e => outcomes.push(e.code))
  })
  await until(() => outcomes.length > 0)
  network.down = false
  await until(() => outcomes.length > 1)
  expect(outcomes).toEqual(['unavailable', 'saved'])
  expect(room.getState()).toEqual({ patient: 1 })
})
