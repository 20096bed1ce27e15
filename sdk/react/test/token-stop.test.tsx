// @vitest-environment jsdom
// A token function ends the room by throwing `forbidden`.
import { ConclaveError } from '@conclave/client'
import { render } from '@testing-library/react'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { app, host, page, room } from './list-app.js'
import { Boundary, until } from './support.js'

const over = new ConclaveError('forbidden', 'The call is over.')
const token = vi.fn<() => Promise<string>>()

beforeEach(() => void token.mockReset().mockImplementation(async () => host('ada')))
afterEach(() => void vi.restoreAllMocks())

test('a join that the token function stops fails with its error', async () => {
  vi.spyOn(console, 'error').mockImplementation(() => undefined)
  token.mockRejectedValue(over)
  render(<Boundary>{app({ room: 'stopped-join', token, tokenUser: 'ada' })}</Boundary>)
  await until(() => page() === 'failed: The call is over.')
  expect(token).toHaveBeenCalledTimes(1)
})

test('a stop after a change of tokenKey closes the room, and the next change rejoins', async () => {
  const props = { room: 'stopped-check', token, tokenUser: 'ada' }
  const { rerender } = render(app({ ...props, tokenKey: 1 }))
  await until(() => page() === 'connected: ')
  token.mockRejectedValueOnce(over)
  rerender(app({ ...props, tokenKey: 2 }))
  await until(() => page() === 'closed: ')
  expect(room.error).toBe(over)
  expect(token).toHaveBeenCalledTimes(2)
  rerender(app({ ...props, tokenKey: 3 }))
  await until(() => page() === 'connected: ')
})

test('the stop of a call for an earlier tokenKey is ignored', async () => {
  const props = { room: 'stopped-late', token, tokenUser: 'ada' }
  const { rerender } = render(app({ ...props, tokenKey: 1 }))
  await until(() => page() === 'connected: ')
  let refuse = (_: Error) => {}
  token.mockReturnValueOnce(new Promise((_, reject) => (refuse = reject)))
  rerender(app({ ...props, tokenKey: 2 }))
  rerender(app({ ...props, tokenKey: 3 }))
  refuse(over)
  void room.set('item/milk', 'milk')
  await until(() => !room.saving)
  expect(page()).toBe('connected: milk')
})
