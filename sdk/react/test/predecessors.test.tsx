// @vitest-environment jsdom
// A room is joined anew while the old one still has waiting writes.
import { act, fireEvent, render } from '@testing-library/react'
import { Activity, startTransition, useEffect, useLayoutEffect } from 'react'
import { expect, test } from 'vitest'
import { Network } from '../../test/flaky.js'
import {
  addOffline,
  app,
  cluster,
  goOnline,
  host,
  Notes,
  network,
  outcomeOf,
  outlastLeaveDelay,
  page,
  room,
  useRoom,
  warns,
} from './list-app.js'
import { read, until } from './support.js'

test('a new optional provider renders its children offline, and its writes follow the waiting ones', async () => {
  const token = () => (network.down ? Promise.reject(new Error('offline')) : host('ada'))
  const props = { room: 'remount-optional', token, optional: true }
  const { rerender, old, outcomes } = await addOffline(props)
  rerender(null)
  rerender(app(props))
  await until(() => room !== old)
  expect([page(), warns()]).toEqual(['connecting: ', true])
  act(() => void room.set('item/milk', 'oat milk'))
  await goOnline(room)
  expect(await outcomes).toBe('fulfilled,fulfilled')
  await until(() => page() === 'connected: oat milk,tea' && old.status === 'closed')
})

test.each([
  ['ada', 'fulfilled,fulfilled'],
  ['bob', 'rejected,rejected'],
])("a kept room whose token function stays broken does not block %s's next one", async (user, want) => {
  let isBroken = false
  const props = { room: `broken-${user}`, token: () => (isBroken ? Promise.reject(new Error('gone')) : host('ada')) }
  const { rerender, outcomes } = await addOffline(props)
  isBroken = true
  rerender(null)
  rerender(app({ room: props.room, token: host(user), grace: 400 })) // other settings, so that it is another peer
  network.down = false
  await until(() => page()!.startsWith('connected'))
  expect(await outcomes).toBe(want)
})

test('offline writes keep their order through changes of watch', async () => {
  const props = { room: 'watch-order', token: host('ada'), optional: true }
  const { rerender } = await addOffline(props)
  const writes = [{ keys: ['item/*'] }, undefined].map((watch, i) => {
    rerender(app({ ...props, watch }))
    return outcomeOf(room.set('item/milk', i))
  })
  await goOnline(room)
  expect(await Promise.all(writes)).toEqual(['saved', 'saved'])
  await until(() => page() === 'connected: 1,tea')
})

test('endless writes to a replaced room do not keep its successor from connecting', async () => {
  const props = { room: 'endless', token: host('ada') }
  const { rerender, old, outcomes } = await addOffline(props)
  const write = (): Promise<void> => old.add('count', 1).then(write)
  const writing = outcomeOf(write())
  rerender(app({ ...props, watch: { keys: ['item/*'] } }))
  network.down = false
  await until(() => page() === 'connected: milk,tea')
  expect([await outcomes, await writing]).toEqual(['fulfilled,fulfilled', 'unavailable'])
})

test.each(['busy', 'silent'])('writes keep their order if watch changes while the socket is %s', async state => {
  const props = { room: `order-${state}`, token: host('ada') }
  const { rerender } = render(app(props))
  await until(() => page() === 'connected: ')
  const old = room
  if (state === 'silent') network.goSilent()
  // Keys in descending order take one round trip each.
  for (let i = 300; i > 100; i--) void outcomeOf(old.set(`backlog/${i}`, i))
  const first = outcomeOf(old.set('item/milk', 'old'))
  rerender(app({ ...props, optional: true, watch: { keys: ['item/*'] } }))
  const second = outcomeOf(room.set('item/milk', 'new'))
  expect(await act(() => Promise.all([first, second]))).toEqual(['saved', 'saved'])
  expect((await read(cluster, props.room, 'stores/default/keys/item%2Fmilk')).value).toBe('new')
})

test('a room is shown while its writes wait for a predecessor, and sends them when the page goes', async () => {
  const props = { room: 'held', token: host('ada') }
  const { rerender } = render(app(props))
  await until(() => page() === 'connected: ')
  const old = room
  network.goSilent()
  network.down = true
  const overtaken = outcomeOf(old.set('item/milk', 'old'))
  const working = new Network()
  rerender(app({ ...props, watch: { keys: ['item/*'] }, WebSocket: working.WebSocket }))
  await until(() => room !== old)
  const held = outcomeOf(room.set('item/milk', 'new'))
  await until(() => page() === 'connected: new')
  expect([working.sent.filter(frame => frame.do === 'txn'), warns()]).toEqual([[], true])
  window.dispatchEvent(new Event('pagehide'))
  expect(await act(() => held)).toBe('saved')
  window.dispatchEvent(new Event('pageshow'))
  await goOnline(old)
  expect([await overtaken, page()]).toEqual(['unavailable', 'connected: new'])
})

test('a late write to a released room goes before the writes of its successor', async () => {
  const props = { room: 'debounced', token: host('ada'), optional: true }
  const { rerender } = render(app(props))
  await until(() => page() === 'connected: ')
  const old = room
  network.down = true
  network.cut()
  await until(() => old.status === 'reconnecting')
  rerender(app({ ...props, watch: { keys: ['item/*'] }, WebSocket: new Network().WebSocket }))
  const writes = [old.set('item/milk', 'old'), room.set('item/milk', 'new')].map(outcomeOf)
  await until(() => room.error || !room.saving)
  await goOnline(old)
  expect(await act(() => Promise.all(writes))).toEqual(['saved', 'saved'])
  expect((await read(cluster, props.room, 'stores/default/keys/item%2Fmilk')).value).toBe('new')
})

test('a draft that waits for its lock survives a change of watch, and the focus in the new field', async () => {
  const props = { room: 'draft-watch', token: host('ada'), children: <Notes /> }
  const { rerender } = render(app(props))
  await until(() => page() === 'connected: ')
  const old = room
  network.goSilent()
  network.down = true
  fireEvent.change(document.querySelector('textarea')!, { target: { value: 'typed' } })
  rerender(app({ ...props, watch: { keys: ['item/*', 'notes'] }, WebSocket: new Network().WebSocket }))
  await until(() => room !== old)
  fireEvent.focus(document.querySelector('textarea')!)
  await outlastLeaveDelay()
  network.cut()
  await goOnline(old)
  expect((await read(cluster, props.room, 'stores/default/keys/notes')).value).toBe('typed')
})

function View(props: { name: string; useWrite: typeof useEffect; writes: Promise<string>[] }): null {
  const { name, useWrite, writes } = props
  const shown = useRoom()
  useWrite(() => void writes.push(outcomeOf(shown.set('item/view', name))), [shown, name, writes])
  return null
}

test.each(['effect', 'transition', 'activity'])('the last view is stored if watch changes and returns: %s', async how => {
  const props = { room: `return-${how}`, token: host('ada'), optional: true }
  const writes: Promise<string>[] = []
  const useWrite = how === 'effect' ? useEffect : useLayoutEffect
  const [a, b] = ['a', 'b'].map(name =>
    app({ ...props, watch: { keys: ['item/*', name] }, children: <View {...{ name, useWrite, writes }} /> }),
  )
  const { rerender, unmount } = render(null)
  const show = (view: typeof a) => {
    if (how === 'effect') return rerender(view)
    if (how === 'transition') return act(() => startTransition(() => rerender(view)))
    rerender(
      <>
        <Activity mode={view === a ? 'visible' : 'hidden'}>{a}</Activity>
        {view === b && b}
      </>,
    )
  }
  show(a)
  await until(() => page() === 'connected: a' && !room.saving)
  network.delay = 150
  for (const view of [b, a]) await act(async () => show(view))
  await until(() => !room.saving && !warns())
  expect(new Set(await act(() => Promise.all(writes)))).toEqual(new Set(['saved']))
  expect((await read(cluster, props.room, 'stores/default/keys/item%2Fview')).value).toBe('a')
  unmount()
  await until(() => !network.openSockets)
})

test("a predecessor's long list does not make a claim miss its deadline", async () => {
  const props = { room: 'list-then-claim', token: host('ada') }
  const { rerender } = render(app(props))
  await until(() => page() === 'connected: ')
  const old = room
  network.delay = 150
  const creates = Array.from({ length: 150 }, (_, i) => old.set(`backlog/${999 - i}`, i))
  rerender(app({ ...props, watch: { keys: ['item/*', 'seat'] } }))
  await until(() => room !== old)
  expect(await act(() => room.claim('seat').take())).toMatchObject({ mine: true })
  await Promise.all(creates)
})
