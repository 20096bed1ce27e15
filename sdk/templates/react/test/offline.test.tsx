// @vitest-environment jsdom
// This test renders the page of somebody with a bad connection to a real node.
import { joinRoom } from '@conclave/client'
import { startConclave } from '@conclave/testing'
import { cleanup, configure, fireEvent, render, screen, waitFor } from '@testing-library/react'
import { afterAll, afterEach, expect, test, vi } from 'vitest'
import { App } from '../src/App'
import { RoomProvider } from '../src/room'

const conclave = await startConclave({ root: `${import.meta.dirname}/..`, policy: 'policy.yaml' })
const { servers, tokenFor } = conclave
afterAll(conclave.stop)
afterEach(cleanup)
configure({ asyncUtilTimeout: 30_000 })
const warnsBeforeClosing = () => !window.dispatchEvent(new Event('beforeunload', { cancelable: true }))

test('somebody who is offline loses the race for a seat, but their vote is saved', { timeout: 60_000 }, async () => {
  const ada = await joinRoom('lobby', { servers, token: tokenFor('ada', 'host') })
  const link = await conclave.link({ delay: 150 })
  render(<RoomProvider room="lobby" servers={link.servers} token={tokenFor('bob', 'guest')}><App /></RoomProvider>)
  const seat = await screen.findByText('Seat 1')

  link.cut()
  await ada.claim('seat/1').take()
  fireEvent.click(seat)
  fireEvent.click(screen.getByText('Soup'))
  await screen.findByText('Saving…')
  await waitFor(() => expect(warnsBeforeClosing()).toBe(true))
  expect(screen.queryByText('Yours')).toBeNull()

  link.restore()
  await screen.findByText('ada was faster.')
  await waitFor(() => expect(warnsBeforeClosing()).toBe(false))
  expect(await ada.read('vote/bob')).toBe('Soup')

  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {}) // the page logs the error behind its notice
  await ada.end()
  await screen.findByText(/connection is closed/)
  fireEvent.click(screen.getByText('Pizza'))
  await screen.findByText(/Not saved: the room has ended/)
  expect(warn).toHaveBeenCalledWith(expect.objectContaining({ code: 'session_ended' }))
})
