import { execFileSync } from 'node:child_process'
import { expect, test, vi } from 'vitest'
import { patient, stage, until } from './people.js'

const { enter, http } = stage()
const stale = { code: 'stale_fence' }

test('only the handle carries the fence, and only while its function runs', async () => {
  const [room] = await enter()
  const leaked = await room.fenced('order', async ({ store, storeNamed }) => {
    // These wait together, and the one past the handle must not borrow the fence.
    const writes = [store.set('order', 1, patient), room.set('order', 2, patient), store.set('stock', 5, patient)]
    expect((await Promise.allSettled(writes)).map(w => w.status)).toEqual(['fulfilled', 'rejected', 'fulfilled'])
    await storeNamed('shop').change('sold', (n = 0) => n + 1, patient)
    await store.fenced('stock', inner =>
      inner.store.transact(state => {
        state.stock -= state.order++
      }, patient),
    )
    await expect(store.fenced('order', () => 0)).rejects.toMatchObject({ code: 'bad_request' })
    void store.set('unawaited', true, patient)
    return store
  })
  await expect(leaked.set('stock', 0)).rejects.toMatchObject(stale)
  expect(room.getState()).toEqual({ order: 2, stock: 4, unawaited: true })
  expect(room.store('shop').get('sold')).toBe(1)
})

test.each(['session', 'peer'])('the end of the %s just before the release fails the call', async what => {
  const [room] = await enter()
  const { url } = await http('GET', what === 'peer' ? `/peers/${room.self!.peer}` : '')
  // This blocks the event loop, so the client cannot learn of the end before it sends the release.
  const end = () => execFileSync(process.execPath, ['-e', `fetch('${url}', { method: 'DELETE' })`])
  await expect(room.fenced('order', end)).rejects.toMatchObject(stale)
})

test('a function may end by leaving the room, but work that goes on afterwards fails', async () => {
  const [[first], [second]] = [await enter(), await enter()]
  const done = await first.fenced('order', async ({ store }) => {
    await store.set('order', 1, patient)
    void store.set('unawaited', true, patient)
    void first.leave()
    return 'done'
  })
  await until(() => second.get('unawaited'))
  expect([done, second.get('order')]).toEqual(['done', 1])
  await expect(second.fenced('order', () => second.leave())).rejects.toMatchObject(stale)
})

test('a lost lock fails the call, and the writes of its handle to any key', async () => {
  const [room] = await enter()
  let outcomes: PromiseSettledResult<void>[] = []
  const call = room.fenced('order', async ({ store, storeNamed, signal }) => {
    await http('DELETE', '/locks/default/order?break=true')
    outcomes = await Promise.allSettled([
      store.change('stock', (n = 2) => n - 1, patient),
      storeNamed('shop').set('sold', 1, patient),
      room.set('unrelated', 1, patient),
    ])
    await until(() => signal.aborted)
  })
  await expect(call).rejects.toMatchObject(stale)
  expect(outcomes).toMatchObject([{ reason: stale }, { reason: stale }, { status: 'fulfilled' }])
  expect([room.getState(), room.store('shop').getState()]).toEqual([{ unrelated: 1 }, {}])
})

test('a long wait for a lock that the room itself holds causes a warning, and keeps its place', async () => {
  const [room] = await enter()
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => undefined)
  const { inner } = await room.fenced('order', () => {
    vi.useFakeTimers({ toFake: ['setTimeout'] })
    const inner = room.fenced('order', () => 'granted')
    vi.advanceTimersByTime(5000).useRealTimers()
    return { inner }
  })
  expect(await inner).toBe('granted')
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/"order".*not reentrant/)]])
  warn.mockRestore()
})

test('a generator, which would run without the lock, is refused', async () => {
  const [room] = await enter()
  const refused = { code: 'bad_request', message: expect.stringContaining('generator') }
  for (const work of [function* () {}, async function* () {}, async function* () {}.bind(null)] as (() => unknown)[]) {
    await expect(room.fenced('order', work)).rejects.toMatchObject(refused)
    await expect(room.lock('order', work)).rejects.toMatchObject(refused)
    await expect(room.transact(work)).rejects.toMatchObject(refused)
  }
  function* items() {
    yield 1
  }
  await expect(room.fenced('order', () => items())).rejects.toMatchObject(refused)
  await expect(room.lock('order', async () => items())).rejects.toMatchObject(refused)
})
