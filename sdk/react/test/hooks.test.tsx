// @vitest-environment jsdom
import { act, cleanup, fireEvent, render, screen } from '@testing-library/react'
import { StrictMode } from 'react'
import { renderToString } from 'react-dom/server'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest'
import { Cluster, sleep } from '../../test/cluster.js'
import { Network } from '../../test/flaky.js'
import { NativeAbortController } from '../../test/react-native.js'
import { createRoomHooks } from '../src/index.js'

interface State {
  pinned?: string
  votes: Record<string, number>
  title?: string
  [hand: `hands/${string}`]: true
}

const { RoomProvider, useRoom, useValue, useSelect, useOthers, useQueue, useEditLock, useStatus, useLock, useClaim } =
  createRoomHooks<State>()

let cluster: Cluster
beforeAll(async () => {
  cluster = await Cluster.startLagging()
})
afterAll(() => cluster.stop())

const warnings = vi.spyOn(console, 'error')
beforeEach(() => warnings.mockClear())
afterEach(() => {
  cleanup()
  expect(warnings.mock.calls).toEqual([])
})

/** Waits until something holds, in steps that React sees. */
async function until(what: () => unknown) {
  while (!what()) await act(() => sleep(10))
}
const text = (id: string) => screen.queryByTestId(id)?.textContent

function Person({
  as,
  room,
  network = new Network(),
  children,
}: {
  as: string
  room: string
  network?: Network
  children: React.ReactNode
}) {
  return (
    <RoomProvider
      room={room}
      name={as}
      servers={cluster.servers}
      WebSocket={network.WebSocket}
      defaults={{ votes: {} }}
      fallback={<i data-testid={`${as}-waits`} />}
    >
      {children}
    </RoomProvider>
  )
}

test('two people add at once: each sees the own click at once, and then both', async () => {
  function Vote({ id }: { id: string }) {
    const room = useRoom()
    const [votes] = useValue('votes')
    return (
      <button type="button" data-testid={id} onClick={() => room.add('votes', 1, { path: ['pizza'] })}>
        {votes.pizza ?? 0}
      </button>
    )
  }
  const people = ['ada', 'bob']
  render(
    people.map(id => (
      <Person key={id} as={id} room="clicks">
        <Vote id={id} />
      </Person>
    )),
  )
  await until(() => people.every(id => text(id) === '0'))
  for (const id of people) fireEvent.click(screen.getByTestId(id))
  expect(people.map(text)).toEqual(['1', '1'])
  await until(() => people.every(id => text(id) === '2'))
})

test('two people click on one seat: both see who has it, until it is given back', async () => {
  function Seat({ id }: { id: string }) {
    const { mine, holder, take, release } = useClaim('seat/1')
    return (
      <button type="button" data-testid={id} onClick={mine ? release : take}>
        {mine ? 'mine' : (holder?.name ?? 'free')}
      </button>
    )
  }
  const people = ['ada', 'bob']
  render(
    <StrictMode>
      {people.map(id => (
        <Person key={id} as={id} room="seats">
          <Seat id={id} />
        </Person>
      ))}
    </StrictMode>,
  )
  await until(() => people.every(id => text(id) === 'free'))
  for (const id of people) fireEvent.click(screen.getByTestId(id))
  await until(() => people.every(id => text(id) !== 'free'))
  expect(['mine,ada', 'bob,mine']).toContain(people.map(text).join())
  const winner = people.find(id => text(id) === 'mine')!
  fireEvent.click(screen.getByTestId(winner))
  await until(() => text(winner) !== 'mine')
})

function Votes({ id }: { id: string }) {
  const [pinned, setPinned] = useValue('pinned')
  const [, setVotes] = useValue('votes')
  const total = useSelect(s => Object.values(s.votes).reduce((a, b) => a + b, 0))
  const others = useOthers()
  return (
    <div>
      <b
        data-testid={`${id}-state`}
      >{`${pinned ?? 'nothing'} ${total} ${others.map(o => o.name).join()} ${useStatus()}`}</b>
      <button
        type="button"
        data-testid={`${id}-vote`}
        onClick={() =>
          void setVotes(v => {
            v.yes = (v.yes ?? 0) + 1
          })
        }
      />
      <button type="button" data-testid={`${id}-pin`} onClick={() => void setPinned(pinned ? undefined : id)} />
    </div>
  )
}

test('two people share values, in strict mode', async () => {
  render(
    <StrictMode>
      <Person as="ada" room="r1">
        <Votes id="ada" />
      </Person>
      <Person as="bob" room="r1">
        <Votes id="bob" />
      </Person>
    </StrictMode>,
  )
  expect(text('ada-waits')).toBe('')
  await until(() => text('ada-state') === 'nothing 0 bob connected' && text('bob-state') === 'nothing 0 ada connected')
  for (let i = 0; i < 10; i++) {
    fireEvent.click(screen.getByTestId('ada-vote'))
    fireEvent.click(screen.getByTestId('bob-vote'))
  }
  expect(text('ada-state')).toBe('nothing 10 bob connected') // one's own votes show at once
  await until(() => text('ada-state') === 'nothing 20 bob connected')
  fireEvent.click(screen.getByTestId('ada-pin'))
  await until(() => text('bob-state') === 'ada 20 ada connected')
  fireEvent.click(screen.getByTestId('bob-pin'))
  await until(() => text('ada-state') === 'nothing 20 bob connected')
})

function Table({ id }: { id: string }) {
  const rows = useSelect(s => Object.entries(s.votes).map(([who, votes]) => ({ who, votes }))) // new objects each time
  const others = useOthers()
  return <b data-testid={`${id}-table`}>{`${JSON.stringify(rows)} ${others.map(o => o.name).join()}`}</b>
}

test('a function that picks new objects renders no endless loop, and a new name reaches the others', async () => {
  const people = (name: string) => (
    <>
      <Person as="ada" room="r9">
        <Votes id="ada" />
        <Table id="ada" />
      </Person>
      <RoomProvider
        room="r9"
        name={name}
        servers={cluster.servers}
        WebSocket={network.WebSocket}
        defaults={{ votes: {} }}
      >
        <Table id="bob" />
      </RoomProvider>
    </>
  )
  const network = new Network()
  const { rerender } = render(people('Bob'))
  await until(() => text('ada-table') === '[] Bob' && text('bob-table') === '[] ada')
  fireEvent.click(screen.getByTestId('ada-vote'))
  await until(() => text('bob-table') === '[{"who":"yes","votes":1}] ada')
  rerender(people('Robert'))
  await until(() => text('ada-table') === '[{"who":"yes","votes":1}] Robert')
})

test('a room is joined with the token that the app has now', async () => {
  const network = new Network()
  network.down = true
  const app = (token: string) => (
    <RoomProvider
      room="token"
      token={token}
      servers={cluster.servers}
      WebSocket={network.WebSocket}
      defaults={{ votes: {} }}
    >
      <b data-testid="in" />
    </RoomProvider>
  )
  const { rerender } = render(app('old'))
  await until(() => network.connections)
  rerender(app('new'))
  network.down = false
  await until(() => screen.queryByTestId('in'))
  expect(network.sent[0]).toMatchObject({ do: 'hello', token: 'new' })
})

test('on the server there is only the fallback', () => {
  expect(
    renderToString(
      <Person as="ada" room="r2">
        <Votes id="ada" />
      </Person>,
    ),
  ).toContain('ada-waits')
})

function Hands({ id }: { id: string }) {
  const hands = useQueue('hands')
  return (
    <div>
      <b data-testid={`${id}-hands`}>{`${hands.list.map(h => h.person?.name).join()} ${hands.place}`}</b>
      <button type="button" data-testid={`${id}-raise`} onClick={() => void hands.join()} />
      <button type="button" data-testid={`${id}-lower`} onClick={() => void hands.leave()} />
    </div>
  )
}

test('raised hands have one order, and go with their owner', async () => {
  await fetch(`${cluster.servers[0]}/v1/rooms/r3`, { method: 'PUT', body: '{"grace_ms":300}' })
  const network = new Network()
  render(
    <>
      <Person as="ada" room="r3">
        <Hands id="ada" />
      </Person>
      <Person as="bob" room="r3" network={network}>
        <Hands id="bob" />
      </Person>
    </>,
  )
  await until(() => text('ada-hands') === ' 0' && text('bob-hands') === ' 0')
  fireEvent.click(screen.getByTestId('bob-raise'))
  await until(() => text('ada-hands') === 'bob 0')
  fireEvent.click(screen.getByTestId('ada-raise'))
  fireEvent.click(screen.getByTestId('ada-raise'))
  await until(() => text('bob-hands') === 'bob,ada 1' && text('ada-hands') === 'bob,ada 2')
  network.down = true
  network.cut()
  await until(() => text('ada-hands') === 'ada 1')
  fireEvent.click(screen.getByTestId('ada-lower'))
  await until(() => text('ada-hands') === ' 0')
  network.down = false
})

function Title({ id }: { id: string }) {
  const edit = useEditLock('title')
  return (
    <div>
      <input data-testid={`${id}-title`} {...edit.field} />
      <b data-testid={`${id}-edit`}>
        {edit.mine ? 'mine' : (edit.editor?.name ?? 'free')}
        {edit.rejected && ` lost ${edit.rejected}`}
      </b>
    </div>
  )
}

test('one person edits a field at a time, and a dead tab does not keep it', async () => {
  await fetch(`${cluster.servers[0]}/v1/rooms/r4`, { method: 'PUT', body: '{"grace_ms":300}' })
  const network = new Network()
  render(
    <>
      <Person as="ada" room="r4" network={network}>
        <Title id="ada" />
      </Person>
      <Person as="bob" room="r4">
        <Title id="bob" />
      </Person>
    </>,
  )
  await until(() => text('ada-edit') === 'free' && text('bob-edit') === 'free')
  const ada = screen.getByTestId<HTMLInputElement>('ada-title')
  const bob = screen.getByTestId<HTMLInputElement>('bob-title')
  fireEvent.focus(ada)
  fireEvent.change(ada, { target: { value: 'Quarterly' } }) // before the lock is granted
  expect(ada.value).toBe('Quarterly')
  await until(() => text('bob-edit') === 'ada' && bob.value === 'Quarterly' && text('ada-edit') === 'mine')
  expect(bob.readOnly).toBe(true)
  fireEvent.change(ada, { target: { value: 'Quarterly review' } })
  await until(() => bob.value === 'Quarterly review')
  network.down = true
  network.cut()
  await until(() => text('bob-edit') === 'free')
  fireEvent.focus(bob)
  await until(() => text('bob-edit') === 'mine')
  fireEvent.change(bob, { target: { value: 'Yearly review' } })
  network.down = false
  await until(() => ada.value === 'Yearly review' && text('ada-edit') === 'bob')
  fireEvent.blur(bob)
  await until(() => text('ada-edit') === 'free')
})

function Stage({ id }: { id: string }) {
  const stage = useLock('stage')
  return (
    <button
      type="button"
      data-testid={`${id}-stage`}
      onClick={() => (stage.mine || stage.waiting ? stage.release() : void stage.take())}
    >
      {stage.mine ? 'mine' : stage.waiting ? 'waiting' : (stage.holder?.name ?? 'free')}
    </button>
  )
}

test('a lock passes from one to the next, also when its component goes', async () => {
  const view = (ada: boolean) => (
    <>
      {ada && (
        <Person as="ada" room="r5">
          <Stage id="ada" />
        </Person>
      )}
      <Person as="bob" room="r5">
        <Stage id="bob" />
      </Person>
    </>
  )
  const { rerender } = render(view(true))
  await until(() => text('ada-stage') === 'free' && text('bob-stage') === 'free')
  fireEvent.click(screen.getByTestId('ada-stage'))
  await until(() => text('bob-stage') === 'ada')
  fireEvent.click(screen.getByTestId('bob-stage'))
  await until(() => text('bob-stage') === 'waiting')
  rerender(view(false))
  await until(() => text('bob-stage') === 'mine')
})

test('a room that ends leaves no unhandled errors', async () => {
  const unhandled = vi.fn()
  process.on('unhandledRejection', unhandled)
  render(
    <>
      <Person as="ada" room="r6">
        <Stage id="ada" />
        <Title id="ada" />
      </Person>
      <Person as="bob" room="r6">
        <Stage id="bob" />
        <Title id="bob" />
        <Hands id="bob" />
      </Person>
    </>,
  )
  await until(() => text('ada-stage') === 'free' && text('bob-stage') === 'free')
  fireEvent.click(screen.getByTestId('ada-stage'))
  await until(() => text('bob-stage') === 'ada')
  fireEvent.click(screen.getByTestId('bob-stage'))
  await until(() => text('bob-stage') === 'waiting')
  await fetch(`${cluster.servers[0]}/v1/rooms/r6`, { method: 'DELETE' })
  await until(() => text('bob-stage') !== 'waiting')
  const title = screen.getByTestId('bob-title')
  fireEvent.focus(title)
  fireEvent.change(title, { target: { value: 'too late' } })
  await until(() => text('bob-edit')?.endsWith('lost too late'))
  fireEvent.click(screen.getByTestId('bob-raise'))
  await until(() => warnings.mock.calls.length) // the room reports what nobody waits for
  expect(warnings.mock.calls).toEqual([[expect.objectContaining({ code: 'session_ended' })]])
  warnings.mockClear()
  process.off('unhandledRejection', unhandled)
  expect(unhandled.mock.calls).toEqual([])
})

test('the fallback and the hooks are told why no server answers, until one does', async () => {
  const network = new Network()
  network.down = true
  const { RoomProvider, useConnectionError } = createRoomHooks()
  const Reason = () => <b data-testid="hook">{useConnectionError()?.code}</b>
  const props = { room: 'why', servers: cluster.servers, WebSocket: network.WebSocket }
  render(
    <StrictMode>
      <RoomProvider {...props} fallback={error => <b data-testid="fallback">{error?.code ?? 'Joining…'}</b>} />
      <RoomProvider {...props} optional>
        <Reason />
      </RoomProvider>
    </StrictMode>,
  )
  expect(text('fallback')).toBe('Joining…')
  await until(() => text('fallback') === 'unavailable' && text('hook') === 'unavailable')
  network.down = false
  await until(() => !text('fallback') && !text('hook'))
})

test('a refusal reaches the error boundary also for the second room', async () => {
  const { RoomProvider } = createRoomHooks()
  const show = (room: string, profile?: string) => (
    <RoomProvider room={room} profile={profile} servers={cluster.servers} WebSocket={new Network().WebSocket}>
      <b data-testid="in">in</b>
    </RoomProvider>
  )
  const { rerender } = render(show('first room'))
  await until(() => text('in'))
  rerender(show('second room', 'no-such-profile'))
  await expect(until(() => false)).rejects.toMatchObject({ code: 'bad_request' })
})

test("with React Native's AbortController, a wait for a lock that the app ends settles", async context => {
  vi.stubGlobal('AbortController', NativeAbortController)
  context.onTestFinished(() => void vi.unstubAllGlobals())
  vi.stubGlobal('addEventListener', undefined)
  const { RoomProvider, useLock, useRoom, useEditLock } = createRoomHooks()
  const people: { lock: ReturnType<typeof useLock>; room: ReturnType<typeof useRoom>; shown: string }[] = []
  function Inside({ i }: { i: number }) {
    people[i] = { lock: useLock('stage'), room: useRoom(), shown: useEditLock('note').field.value }
    return null
  }
  render(
    [0, 1].map(i => (
      <RoomProvider key={i} room="native" servers={cluster.servers} WebSocket={new Network().WebSocket}>
        <Inside i={i} />
      </RoomProvider>
    )),
  )
  await until(() => people[0] && people[1])
  await act(() => people[0]!.room.set('note', { toString: 1 }))
  expect(people[0]!.shown).toBe('{"toString":1}')
  await act(() => people[0]!.lock.take())
  let granted: boolean | undefined
  act(() => void people[1]!.lock.take().then(g => (granted = g)))
  await until(() => people[1]!.room.lockOf('stage')?.waiting)
  act(() => people[1]!.lock.release())
  await until(() => granted === false)
})
