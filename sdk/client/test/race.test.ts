import { expect, test, vi } from 'vitest'
import type { WebSocketLike } from '../src/connection.js'
import { race } from '../src/race.js'

test.each([[['onerror']], [['onclose']], [['onerror', 'onclose']]] as const)('an attempt fails once with %j', events => {
  const socket = { close: () => undefined } as unknown as WebSocketLike
  const [won, failed] = [vi.fn(), vi.fn()]
  const cancel = race(1, () => socket, won, failed)
  for (const event of events) socket[event]?.({} as never)
  cancel()
  expect(failed).toHaveBeenCalledOnce()
  expect(won).not.toHaveBeenCalled()
})
