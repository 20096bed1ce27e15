// @vitest-environment jsdom
// Hooks before the room has loaded, and on a bad connection.
import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { act, cleanup, renderHook } from '@testing-library/react'
import { type ReactNode, StrictMode } from 'react'
import { afterAll, afterEach, expect, onTestFinished, test } from 'vitest'
import WebSocket from 'ws'
import { binary, sleep } from '../../test/cluster.js'
import { createRoomHooks } from '../src/index.js'
import { until } from './support.js'

const { RoomProvider, useMessage, useQueue, useSaving, useStatus, useValue } = createRoomHooks()
const conclave = await startConclave({ binary: binary(), auth: false })
afterAll(conclave.stop)
afterEach(cleanup)

/** Joins a host, and renders a hook of somebody on a slow link. */
async function start<T>(name: string, hook: () => T, optional = false) {
  const host = await joinRoom(name, { servers: conclave.servers, WebSocket })
  onTestFinished(() => host.leave())
  const link = await conclave.link({ delay: 150 })
  const wrapper = ({ children }: { children: ReactNode }) => (
    <StrictMode>
      <RoomProvider room={name} servers={link.servers} WebSocket={WebSocket} optional={optional}>
        {children}
      </RoomProvider>
    </StrictMode>
  )
  return { host, link, ...renderHook(hook, { wrapper }) }
}

test.each([false, true])('the first render gets the messages since the join (optional: %s)', async optional => {
  const heard: number[] = []
  const { host } = await start(`greet-${optional}`, () => useMessage('hello', n => heard.push(n)), optional)
  // React renders only when `act` ends, which is long after the messages have arrived.
  await act(async () => {
    while (!host.others.length) await sleep(5)
    await Promise.all([host.send('hello', 1), host.send('hello', 2)])
    await sleep(300)
  })
  await host.send('hello', 3)
  await until(() => heard.includes(3))
  expect(heard).toEqual([1, 2, 3])
})

test('a queue is joined and left in order before the room has loaded', async () => {
  const { host, result } = await start('queue', () => [useQueue<number>('a'), useQueue<number>('b')] as const, true)
  const [a, b] = result.current
  await act(() => Promise.all([a.join(1), a.leave(), a.join(2), a.join(3), b.join(1), b.leave()]))
  expect(result.current.map(queue => queue.list.map(item => item.data))).toEqual([[2], []])
  await until(() => host.allEntries().some(entry => entry.value === 2 && entry.bound_to))
})

test('a setter writes only while the values of its render hold, and useSaving shows the wait', async () => {
  const { host, link, result } = await start('while', () => {
    const [round] = useValue('round')
    const [vote, setVote] = useValue('vote', { while: { round }, optimistic: false })
    return { round, vote, setVote, saving: useSaving(), status: useStatus() }
  })
  await until(() => result.current)
  const { setVote } = result.current
  link.cut()
  await until(() => result.current.status === 'reconnecting')
  await host.set('round', 2)
  const late = Promise.allSettled([setVote(21), setVote(() => 21), setVote(undefined)])
  await until(() => result.current.saving)
  expect(result.current).toMatchObject({ vote: undefined, setVote })
  link.restore()
  await until(() => !result.current.saving)
  for (const outcome of await late) expect(outcome).toMatchObject({ reason: { details: { key: 'round' } } })
  await act(() => result.current.setVote(5))
  expect(await host.read('vote')).toBe(5)
})
