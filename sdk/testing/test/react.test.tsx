// @vitest-environment jsdom
import { joinRoom } from '@conclave/client'
import { createRoomHooks, type RoomType } from '@conclave/react'
import { cleanup, fireEvent, render, screen, waitFor } from '@testing-library/react'
import { afterEach, expect, onTestFinished, test, vi } from 'vitest'
import { binary } from '../../test/cluster.js'
import { fixedRoom } from '../src/fixed.js'
import { startConclave } from '../src/index.js'
import { createFixedProvider } from '../src/react.js'

type Table = RoomType<{
  state: { topic?: string; [seat: `seat/${number}`]: unknown; [vote: `vote/${string}`]: number }
  presence: { x: number }
  messages: { chat: string }
  roles: 'host' | 'guest'
}>
const hooks = createRoomHooks<Table>()
const { RoomProvider, useClaim, useEntries, useOthers, usePresence, useRoom, useSelf, useValue } = hooks
const FixedRoom = createFixedProvider(hooks)
afterEach(cleanup)

function View() {
  const [topic, setTopic] = useValue('topic')
  const [self] = useSelf()
  const seat = useClaim('seat/1')
  const [cursors] = usePresence()
  return (
    <>
      <h1>{`${self?.name} (${self?.role}) and ${useOthers().length} more: ${topic}`}</h1>
      <p>{`votes ${useEntries('vote/').map(vote => vote.value)}`}</p>
      <p>{`seat ${seat.mine ? 'mine' : (seat.holder?.name ?? 'free')}`}</p>
      <p>{`cursors ${[...cursors.values()].map(cursor => cursor.x)}`}</p>
      <button type="button" onClick={() => setTopic('Search')}>
        Next
      </button>
      <button type="button" onClick={() => seat.take()}>
        Sit
      </button>
    </>
  )
}

test('components use a real node under jsdom', async () => {
  const { servers, tokenFor, stop } = await startConclave({ binary: binary() })
  let leave: (() => Promise<unknown>) | undefined
  function Leaver() {
    const room = useRoom()
    leave = () => room.leave()
    return null
  }
  // A client whose node has stopped first would still reconnect after jsdom is gone.
  onTestFinished(async () => {
    await leave?.()
    await stop()
  })
  render(
    <RoomProvider room="table" servers={servers} token={tokenFor('ada', 'host', { name: 'Ada' })}>
      <View />
      <Leaver />
    </RoomProvider>,
  )
  const patience = { timeout: 60_000 }
  fireEvent.click(await screen.findByText('Sit', {}, patience))
  fireEvent.click(screen.getByText('Next'))
  await screen.findByText('seat mine', {}, patience)
  await screen.findByText('Ada (host) and 0 more: Search', {}, patience)
})

test('a fixed room shows its fixture, and follows its props', async () => {
  const story = (topic: string, holder: string) => (
    <FixedRoom
      state={{ topic, 'vote/bob': 8, 'vote/ada': 3 }}
      self={{ user: 'ada', name: 'Ada', role: 'host' }}
      others={[{ user: 'bob', name: 'Bob', presence: { x: 7 } }]}
      claims={{ 'seat/1': holder }}
    >
      <View />
    </FixedRoom>
  )
  const { rerender } = render(story('Login', 'bob'))
  for (const text of ['Ada (host) and 1 more: Login', 'votes 8,3', 'seat Bob', 'cursors 7']) {
    await screen.findByText(text, {}, { timeout: 60_000 })
  }
  rerender(story('Logout', 'ada'))
  for (const text of ['Ada (host) and 1 more: Logout', 'seat mine']) {
    await screen.findByText(text, {}, { timeout: 60_000 })
  }
})

test('a fixed room reports writes, and stays as it is', async () => {
  const onWrite = vi.fn()
  render(
    <FixedRoom state={{ topic: 'Login' }} onWrite={onWrite}>
      <View />
    </FixedRoom>,
  )
  const patience = { timeout: 60_000 }
  fireEvent.click(await screen.findByText('Next', {}, patience))
  fireEvent.click(screen.getByText('Sit'))
  await waitFor(() => expect(onWrite.mock.calls.map(([op]) => op.key).sort()).toEqual(['seat/1', 'topic']), patience)
  expect(onWrite).toHaveBeenCalledWith(expect.objectContaining({ do: 'put', key: 'topic', value: 'Search' }))
  await screen.findByText('me (guest) and 0 more: Login', {}, patience)
  await screen.findByText('seat free', {}, patience)
})

// These only have to fail to compile.
void [
  // @ts-expect-error the state has no such key
  <FixedRoom key={1} state={{ tpoic: 'Login' }} />,
  // @ts-expect-error the room has no such role
  <FixedRoom key={2} self={{ user: 'ada', role: 'hots' }} />,
  // @ts-expect-error a chat message is a string
  <FixedRoom key={3} messages={{ chat: [{ from: 'ada', data: 1 }] }} />,
]

test('a fixed room does not report a tally as a write', async () => {
  const onWrite = vi.fn()
  const room = await joinRoom('table', fixedRoom({ onWrite }))
  room.onTally('vote/', () => undefined)()
  await room.set('topic', 'Search')
  await room.leave()
  expect(onWrite.mock.calls.map(([op]) => op.do)).toEqual(['put'])
})

test('a fixed room counts tallies, and pages its messages', async () => {
  const options = fixedRoom({
    state: { 'vote/a': 'soup', 'vote/b': 'soup', 'vote/c': 3, 'vote/d': [], voter: 'soup' },
    stores: { qa: { 'up/ada/q1': true, 'up/ada/q7': true, 'up/bob/q7': true } },
    messages: { chat: [1, 2, 3, 4, 5].map(data => ({ from: 'me', data })) },
  })
  const room = await joinRoom('table', { ...options, watch: { messages: 2 } })
  const votes = await new Promise(done => room.onTally('vote/', done))
  expect(votes).toMatchObject({ counts: { soup: 2, 3: 1 }, other: 1, total: 4 })
  const ups = await new Promise(done => room.store('qa').onTally('up/', done, { by: 'item' }))
  expect(ups).toMatchObject({ counts: { q7: 2, q1: 1 }, total: 3, users: 2 })
  for (const want of ['45', '2345', '12345']) {
    expect(room.messages('chat').map(m => m.data).join('')).toBe(want)
    expect(room.hasOlder('chat')).toBe(want.length < 5)
    await room.loadOlder('chat')
  }
  await room.leave()
})
